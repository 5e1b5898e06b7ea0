/** Programs tell refusals apart by their codes, also those of nodes that send none. */
import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { ReplicatedClient } from "@synod/synod"
import { ChangeRefused } from "../../src/model/Reconfiguration.ts"
import { CodedDefect } from "../../src/replicated/machine/run/CodedDefect.ts"
import { overrun } from "../../src/replicated/replica/turns/defects.ts"
import { codeOfDefect, codeOfRejection, withCodeOfChange } from "../../src/replicated/wire/codes.ts"
import { tooLongToKeep } from "../../src/replicated/wire/wording.ts"
import { inbox, inCluster } from "../actors/fixture.ts"

const put = { service: "Inbox", procedure: "Put", payload: { key: "ann", payload: { text: "hi" } } }

inCluster("each rejection has its code, and a client finds the usual ones in the words of an older node", function* () {
  const client = yield* ReplicatedClient
  const asked = {
    NoService: client.call({ ...put, service: "Nobody" }),
    NoProcedure: client.call({ ...put, procedure: "Take" }),
    BadPayload: client.call({ ...put, payload: { key: "ann", payload: { text: 1 } } }),
    Forbidden: client.call({ ...put, procedure: "Ring" }),
    NotReadOnly: client.query(put, "stale"),
  }
  for (const [code, request] of Object.entries<Effect.Effect<unknown, { readonly _tag: string }>>(asked)) {
    const error = yield* Effect.flip(request)
    expect(error).toMatchObject({ _tag: "Rejected", code })
    expect(codeOfRejection({ _tag: "Invalid", problem: Reflect.get(error, "problem") })).toBe(code)
  }
})

it.each([
  ['there is no protocol "zab". Choose from multi-paxos, raft', "NoProtocol"],
  ["b, c cannot run chain. First give all nodes the same program and settings", "NoProtocol"],
  ["b may not know chain. First start or remove what is away", undefined],
])("an older node's refusal of a change gets its code: %s", (problem, code) => {
  expect(withCodeOfChange(new ChangeRefused({ problem })).code).toBe(code)
})

it("a code of a later version counts as none", () => {
  expect(codeOfRejection({ _tag: "Invalid", problem: "no", code: "Later" })).toBe("BadRequest")
})

inCluster("a handler's own defect is not taken for one of Synod's, whatever it says", function* () {
  const client = yield* ReplicatedClient
  const exit = yield* client.call({ ...put, payload: { key: "ann", payload: { text: tooLongToKeep(9, 8) } } })
  expect(exit).toEqual({ _tag: "Died", code: "Thrown", defect: tooLongToKeep(9, 8) })
}, { services: [inbox((text) => Effect.die(new Error(text)))] })

it("a stopped run has its code, and a client finds the codes of defects in the words of an older node", () => {
  expect([overrun(5), new Error(overrun(5).message), null].map(CodedDefect.codeOf))
    .toEqual(["Overrun", "Thrown", "Thrown"])
  expect([overrun(5).message, tooLongToKeep(9, 8), "boom"].map((defect) => codeOfDefect({ _tag: "Died", defect })))
    .toEqual(["Overrun", "TooLarge", "Thrown"])
})
