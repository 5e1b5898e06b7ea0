/** The mistakes that people make when they pass protocols to `main`. */
import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { afterEach, describe, vi } from "vitest"
import {
  ConsensusProtocol,
  LogProtocol,
  Paxos,
  Pbft,
  Raft,
  RegisterProtocol,
  Viewstamped,
} from "@synod/synod/protocols"
import { Conformance, ofProtocol, standardWorlds } from "@synod/synod/testing"
import { epaxos } from "@synod/synod/variants"
import { problemWithProtocols } from "../../src/cli/checkProtocols.ts"
import { Extensions } from "../../src/cli/Extensions.ts"
import { protocolNamed } from "../../src/cli/protocols.ts"
import { typed } from "../../src/protocols/raft/layer.ts"
import { abd } from "../protocols/abd.ts"

const { rulesOf } = typed

const problemWith = (protocols: unknown) =>
  Effect.provideService(problemWithProtocols, Extensions, { services: [], subjects: [], protocols: protocols as never })

const mine = { ...Raft.raft, name: "mine" }

it.effect("a renamed protocol of each kind, with other claims, is taken", () =>
  Effect.gen(function* () {
    const claims = { sizes: { least: 5, most: 5 }, failOver: false, firstLeader: 0 }
    expect(yield* problemWith([{ ...mine, ...claims }, { ...Paxos.paxos, name: "paxos-2" }, abd])).toBeUndefined()
  }))

it.effect("a protocol of the program's own takes the place of a ready-made variant with its name", () =>
  Effect.gen(function* () {
    const own = { ...Paxos.paxos, name: "fast-paxos" }
    const program = { services: [], subjects: [], protocols: [own, Raft.raft] }
    expect(yield* problemWith(program.protocols)).toBeUndefined()
    expect(yield* Effect.provideService(protocolNamed("fast-paxos"), Extensions, program)).toBe(own)
  }))

it.effect.each(
  [
    ["one protocol in place of a list", mine, "protocols must be a list"],
    ["a module in place of its protocol", [mine, Raft], "entry 2 of protocols is not a protocol"],
    ["a name with a space", [{ ...mine, name: "My Raft" }], "use small letters, digits and hyphens"],
    ["the name of a built-in protocol", [{ ...Raft.raft, failOver: false }], 'two protocols are named "raft"'],
    ["the same name twice", [mine, { ...mine }], 'two protocols are named "mine"'],
    ["a misspelled claim", [{ ...mine, failover: false }], 'no tool reads its field "failover"'],
    ["a number for a function", [{ ...mine, nodesThatMayFail: 1 }], "nodesThatMayFail must be a function"],
    ["half a node", [{ ...mine, nodesThatMayFail: (n: number) => n / 2 }], "nodesThatMayFail must be a function"],
    ["a list of sizes", [{ ...mine, sizes: [3, 5] }], "sizes must be like"],
    ["an unknown fault", [{ ...mine, bears: ["byzantine"] }], "bears must be a list out of"],
    ["a name for the first leader", [{ ...mine, firstLeader: "a" }], "firstLeader must be the index"],
    ["a word for swaps", [{ ...abd, swaps: "no" }], "swaps must be true or false"],
    ["a misspelled claim of a register", [{ ...abd, swap: false }], "failOver, maxClockSkewMs, swaps"],
    ["reads as a flag", [{ ...mine, reads: true }], "reads must be"],
    ["a copy with new roles", [{ ...mine, makeReplica: Viewstamped.makeReplica }], "would run the old ones"],
    [
      "the wrong field for the round",
      [LogProtocol.make({ ...mine, makeReplica: Raft.makeReplica, rulesOf, latest: "term" })],
      "one of Raft.term/",
    ],
    [
      "no role for the clients",
      [ConsensusProtocol.make({ name: "deaf", makeRoles: () => [Paxos.Acceptor] })],
      "no role receives the clients' Propose",
    ],
  ] as const,
)(
  "%s is refused",
  ([, protocols, problem]) => Effect.map(problemWith(protocols), (said) => expect(said).toContain(problem)),
)

describe.each(Object.entries({
  "a log": (claims: object) => LogProtocol.make({ ...typed, name: "mine", ...claims }),
  "a consensus": (claims: object) => ConsensusProtocol.make({ ...Paxos.paxos, name: "mine", ...claims }),
  "a register": (claims: object) => RegisterProtocol.make({ ...abd, ...claims }),
  "a variant of Raft": (claims: object) => Raft.variant({ name: "mine", ...claims }),
  "a variant of PBFT": (claims: object) => Pbft.pbft.variant({ name: "mine", ...claims }),
  "a variant of EPaxos": (claims: object) => epaxos.variant({ name: "mine", ...claims }),
}))("a wrong claim of %s", (_, make) => {
  afterEach(() => void vi.restoreAllMocks())

  it.effect("gets one message from main", () =>
    Effect.gen(function* () {
      const warn = vi.spyOn(console, "warn")
      expect(yield* problemWith([make({ failover: false })])).toContain('Did you mean "failOver"?')
      expect(yield* problemWith([make({ failOver: "x" })])).toContain("failOver must be true or false")
      expect(warn).not.toHaveBeenCalled()
    }))

  it("is refused by the tools without main", () => {
    const protocol = make({ failOver: "x" })
    for (const tool of [ofProtocol, standardWorlds, Conformance.tests]) {
      expect(() => tool(protocol)).toThrow('"failOver" must be true or false')
    }
  })
})
