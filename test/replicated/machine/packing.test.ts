import { describe, expect, it } from "@effect/vitest"
import { Exit, Schema } from "effect"
import { Batch, Call, type Entry, KeepAlive } from "../../../src/replicated/machine/Batch.ts"
import { toBatch, toCommand } from "../../../src/replicated/machine/commands/packing.ts"

const head = { origin: "run", number: 3, seen: 2, nowMs: 1000, seed: -7, length: 20, rules: 2, unique: [] }
const batchOf = (...entries: ReadonlyArray<Entry>): Batch => ({ ...head, entries })
const put = (session: string, request: number) =>
  Call({ session, request, settled: 4, service: "KeyValue", procedure: "Put", payload: { key: `k${request}` } })

const Name = Schema.Literals(["a", "b"])
const AnyCall = Schema.Struct({
  session: Name,
  service: Name,
  procedure: Name,
  request: Schema.Natural,
  settled: Schema.Natural,
  payload: Schema.NullOr(Schema.String),
})

describe("packing", () => {
  it.prop("any calls come back from their text, in order", { calls: Schema.Array(AnyCall) }, ({ calls }) => {
    const batch = batchOf(...calls.map(Call))
    const text = JSON.stringify(toCommand(batch))
    expect(toBatch(JSON.parse(text))).toEqual(Exit.succeed(JSON.parse(JSON.stringify(batch))))
  })

  it("names the session and the procedure once per run", () => {
    expect(toCommand(batchOf(put("s", 5), put("s", 6), put("t", 0)))).toEqual({
      ...head,
      runs: [
        ["s", "KeyValue", "Put", [5, 6], [4, 4], [{ key: "k5" }, { key: "k6" }]],
        ["t", "KeyValue", "Put", [0], [4], [{ key: "k0" }]],
      ],
    })
  })

  it.each<[string, Batch]>([
    ["under the rules that older versions know", { ...batchOf(put("s", 5), put("s", 6)), rules: 1 }],
    ["with an entry that is no call", batchOf(put("s", 5), KeepAlive({ session: "t" }))],
    ["with what middleware provided", batchOf(put("s", 5), { ...put("s", 6), provided: { user: "Ada" } })],
    ["with a key", batchOf(put("s", 5), { ...put("s", 6), keys: [{ name: "once" }] })],
  ])("leaves a batch whole %s", (_, batch) => {
    expect(toCommand(batch)).toEqual(batch)
    expect(toBatch(toCommand(batch))).toEqual(Exit.succeed(batch))
  })

  it("a replica that knows only whole batches cannot take a packed one for a tick", () => {
    expect(Schema.is(Batch)(toCommand(batchOf(put("s", 5), put("s", 6))))).toBe(false)
  })

  it("refuses a run whose lists differ in length", () => {
    expect(String(toBatch({ ...head, runs: [["s", "KeyValue", "Put", [5, 6], [4], [1, 2]]] }))).toContain(
      "its lists differ in length",
    )
  })
})
