/** The check of options. */
import { Duration, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { afterEach, beforeEach, expect, it, vi } from "vitest"
import { type Forms, problemWithOptions, type Refuses } from "../../src/internal/options.ts"
import { KeyValue, ReplicatedService } from "../../src/mod.ts"
import { OrderedLog, Paxos, Raft } from "../../src/protocols/mod.ts"

interface Options {
  readonly id?: number
  readonly timeToLive?: Duration.Input
  readonly start?: "new" | "existing"
  readonly tls?: { readonly authority?: string }
}

const forms: Forms<Options> = {
  id: "number",
  timeToLive: "duration",
  start: ["new", "existing"],
  tls: { authority: "string" },
}

const problemWith = (options: unknown, refuses?: Refuses) => problemWithOptions("f", options as Options, forms, refuses)

beforeEach(() => void vi.spyOn(console, "warn").mockImplementation(() => {}))
afterEach(() => void vi.restoreAllMocks())

it("accepts every form of a duration, and options that are undefined", () => {
  for (const timeToLive of [5, 5n, "1 second", [1, 0], { seconds: 1 }, Duration.infinity, undefined]) {
    expect(problemWith({ timeToLive, start: "new", tls: {} })).toBeUndefined()
  }
  expect(console.warn).not.toHaveBeenCalled()
})

it.each<readonly [unknown, string]>([
  [5000, "f: the options must be an object such as { id, timeToLive, start, tls }, but got a number"],
  [Duration.seconds(5), "but got a duration"],
  [null, "but got null"],
  [{ timeToLive: "10s" }, `"timeToLive" must be a duration, such as "10 seconds" or "500 millis", but got "10s"`],
  [{ timeToLive: { second: 1 } }, `"timeToLive" must be a duration`],
  [{ start: "old" }, `"start" must be "new" or "existing", but got "old"`],
  [{ tls: "secret" }, `"tls" must be an object such as { authority }, but got a string`],
])("refuses %j", (options, words) => expect(problemWith(options)).toContain(words))

it.each<readonly [unknown, string]>([
  [{ tls: { autority: "" } }, `no option "tls.autority": use authority. Did you mean "tls.authority"?`],
  [{ time_to_live: 1 }, `Did you mean "timeToLive"?`],
  [{ strat: "new" }, `Did you mean "start"?`],
  [{ ttl: 1 }, `Did you mean "timeToLive"?`],
  [{ ip: 1 }, `no option "ip"`],
  [{ start: "new", starts: 2 }, `no option "starts"`],
  [{ constructor: 1 }, `no option "constructor"`],
  [{ "a\nb": 1 }, `no option "a\\nb"`],
])("warns once of %j, unless the function refuses all faults", (options, words) => {
  expect(problemWith(options, "all")).toContain(words)
  expect([problemWith(options), problemWith(options)]).toEqual([undefined, undefined])
  expect(console.warn).toHaveBeenCalledExactlyOnceWith(expect.stringContaining(words))
})

it("only warns if the function refuses no fault", () => {
  expect(problemWith({ id: "1" }, "none")).toBeUndefined()
  expect(console.warn).toHaveBeenCalledExactlyOnceWith(`f: the option "id" must be a number, but got a string`)
})

const service = (more: object) =>
  ReplicatedService.make(
    "Shop",
    { rpcs: RpcGroup.make(Rpc.make("Buy")), state: Schema.Null, handlers: {}, ...more } as never,
  )

it.each<readonly [string, () => unknown]>([
  ["deadlines.onDue", () => service({ deadlines: { ondue: () => {} } })],
  ["stamp.change", () => service({ stamp: { changes: () => {} } })],
  ["stamp.isProvisional.Buy", () => service({ stamp: { isProvisional: { buy: () => {} } } })],
  ["whenFull.Buy", () => service({ whenFull: { buy: () => {} } })],
  ["topics.prefix", () => KeyValue.watch({ topics: { prefx: "a" } as never })],
])("suggests the nested option %s", (meant, call) => {
  call()
  expect(console.warn).toHaveBeenCalledExactlyOnceWith(expect.stringContaining(`Did you mean "${meant}"?`))
})

it("a protocol does not warn of an option that it refuses when it is used", () => {
  const makers: ReadonlyArray<(definition: never) => object> = [Raft.variant, Paxos.variant, OrderedLog.make]
  for (const make of makers) make({ name: "mine", spare: 1 } as never)
  expect(console.warn).not.toHaveBeenCalled()
})
