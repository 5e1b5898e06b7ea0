/** Versions of an actor that do not fit what an earlier one has stored, sent or enqueued. */
import { expect, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { Actor, Job, Migration, type ReplicatedService, Table } from "@synod/synod"
import { TestCluster } from "@synod/synod/testing"
import { preflight } from "../../src/replicated/machine/deploy/preflight.ts"
import { compile } from "../../src/replicated/machine/service/Procedure.ts"
import { finish } from "../../src/replicated/machine/snapshot/Work.ts"
import { Queues } from "../../src/services/stores/queue/service.ts"
import { MemoryEngine } from "../../src/storage/rows/Engine.ts"
import { Stores } from "../../src/storage/rows/Store.ts"
import { Bench } from "../replicated/Bench.ts"
import { defectOf, hall, inbox, inCluster, Line, Lines, room, run, script } from "./fixture.ts"

inCluster("a version that lacks a table with rows deletes no actor, because they would return", function* () {
  const { deploy } = yield* TestCluster
  yield* run((room) => room.lines.set({ id: "a", by: "ann" }))
  yield* deploy([room([], { tables: {} }), inbox()])
  expect(yield* defectOf(run((room) => room.delete))).toMatch(/lacks the table state.lines.*Migration.state/)
  yield* deploy([room(), inbox()])
  yield* run((room) => room.delete)
  expect(yield* run((room) => room.lines.count())).toBe(0)
  yield* deploy([room([], { tables: { pins: Lines } }), inbox()])
  expect(yield* defectOf(run((room) => room.delete))).toBe("it did not die")
})

inCluster("a state that was a plain value is not read as an empty struct", function* () {
  const { deploy } = yield* TestCluster
  yield* run((room) => room.set(7 as never))
  const state = Schema.Struct({ count: Schema.optionalKey(Schema.Int) })
  yield* deploy([room([], { state, initial: {}, indexes: {} }), inbox()])
  expect(yield* defectOf(run((room) => room.state))).toContain("was stored as a plain value")
}, { services: [room([], { state: Schema.Int, initial: 0, indexes: {} }), inbox()] })

inCluster("a row that an index cannot place stops that index only for its own actor", function* () {
  const by = ({ by }: { by: string }) => by === "odd" ? NaN : by
  const lines = Table.schema(Schema.Struct({ id: Schema.String, by: Schema.String }), {
    key: ({ id }) => id,
    indexes: { by },
    unique: { once: by },
  })
  const use = (name: string) =>
    run(
      (room) => Effect.andThen(room.lines.set({ id: "b", by: "ann" }), room.lines.count({ index: "by" })),
      { ...hall, name },
    )
  for (const name of ["b", "d"]) yield* run((room) => room.lines.set({ id: "a", by: "odd" }), { ...hall, name })
  yield* (yield* TestCluster).deploy([room([], { tables: { lines } }), inbox()])
  expect(yield* Effect.forEach(["a", "c", "e"], use)).toEqual([1, 1, 1])
  for (const name of ["b", "d"]) expect(yield* defectOf(use(name))).toContain(`"${name}","a"`)
})

const findingsOf = (bench: Bench, ...services: ReadonlyArray<ReplicatedService.Any>) => {
  const source = { parts: bench.image, stores: new Stores(new MemoryEngine(Effect.void)) }
  return finish(preflight(services.map(compile), source, [])).findings.flatMap(({ fails, text }) => fails ? [text] : [])
}

const pay = (name: string, payload: Schema.Codec<unknown, unknown>) =>
  Job.make(name, { payload, run: () => Effect.void })
const bell = (rpc: string, text: Schema.Codec<unknown, unknown>) => {
  const Bell = Actor.make("Bell", { rpcs: RpcGroup.make(Rpc.make(rpc, { payload: { text } })) })
  return { Bell, server: Actor.implement(Bell, { handlers: { [rpc]: () => Effect.void } as never }) }
}

it("a migration rebuilds only those declared indexes of an actor whose fields it uses", () => {
  const lines = Table.schema(Line, { key: "id", indexes: { by: "by" }, unique: { id: "id" } })
  const By = Schema.Struct({ by: Schema.String })
  const step = Migration.rows("same", { table: "state.lines", from: By, to: By, convert: (same) => same })
  const program = (...migrations: Array<Migration.Migration>) => [room([], { tables: { lines }, migrations }), inbox()]
  const bench = new Bench(...program())
  const payload = script((room) => room.lines.set({ id: "a", by: "ann" }))
  bench.call(bench.open(), "Room.Run", { key: hall, payload })
  const source = { parts: bench.image, stores: new Stores(new MemoryEngine(Effect.void)) }
  const { findings } = finish(preflight(program(step).map(compile), source, []))
  expect(findings.filter(({ kind }) => kind === "index").map(({ text }) => text))
    .toEqual([expect.stringContaining('"by" of state.lines will be built')])
})

it("preflight tells a changed key from a state that a migration could convert", () => {
  const version = (
    key: Schema.Codec<string | number, unknown>,
    state: Schema.Codec<unknown, unknown>,
    initial: unknown,
  ) => {
    const Lamp = Actor.make("Lamp", { key, rpcs: RpcGroup.make(Rpc.make("Light")) })
    return Actor.implement(Lamp, { state, initial, handlers: { Light: (_, lamp) => lamp.set(1) } })
  }
  const bench = new Bench(version(Schema.String, Schema.Int, 0))
  bench.call(bench.open(), "Lamp.Light", { key: "a", payload: null })
  const source = { parts: bench.image, stores: new Stores(new MemoryEngine(Effect.void)) }
  const flagsOf = (service: ReplicatedService.Any) =>
    finish(preflight([compile(service)], source, [])).findings.flatMap((one) => one.fails ? [one.hasOtherKeys] : [])
  expect(flagsOf(version(Schema.Int, Schema.Int, 0))).toEqual([true])
  expect(flagsOf(version(Schema.String, Schema.String, ""))).toEqual([undefined])
})

it("preflight fails a version that cannot read a waiting message or job, and counts those of one fault", () => {
  const [job, old] = [pay("Pay", Schema.Int), bell("Ring", Schema.String)]
  const program = (
    job: Actor.Usable,
    { Bell, server } = old,
  ) => [room([job, Bell], { onResult: { [job.name]: () => Effect.void } }), inbox(), server, Queues]
  const bench = new Bench(...program(job))
  const payload = script(function* () {
    for (const text of ["a", "b"]) yield* old.Bell.send(undefined, { after: "1 day" }).Ring!({ text })
    yield* job.enqueue(5)
  })
  bench.call(bench.open(), "Room.Run", { key: hall, payload })
  expect(findingsOf(bench, ...program(job))).toEqual([])
  expect(findingsOf(bench, room([job, old.Bell]), ...program(job).slice(1))).toEqual([
    expect.stringMatching(/^1 waiting job of Pay would be stuck: .*"onResult"/),
  ])
  expect(findingsOf(bench, ...program(pay("Charge", Schema.Int), bell("Chime", Schema.String)))).toEqual([
    expect.stringMatching(/^1 waiting job of Pay would be stuck: .*option "uses"/),
    expect.stringMatching(/^2 waiting messages for Bell.Ring would be stuck: .*no such procedure/),
  ])
  expect(findingsOf(bench, ...program(pay("Pay", Schema.String), bell("Ring", Schema.Int)))).toEqual([
    expect.stringMatching(/^1 waiting job of Pay would be stuck: .*Expected string/),
    expect.stringMatching(/^2 waiting messages for Bell.Ring would be stuck: .*Expected number/),
  ])
})

it("preflight counts the jobs without a caller whose results are awaited, and passes", () => {
  const job = pay("Pay", Schema.Int)
  const program = (provided = {}) => [room([job], { provided, onResult: { Pay: () => Effect.void } }), inbox(), Queues]
  const bench = new Bench(...program())
  bench.call(bench.open(), "Room.Run", { key: hall, payload: script(() => job.enqueue(5)) })
  const source = { parts: bench.image, stores: new Stores(new MemoryEngine(Effect.void)) }
  const findings = (provided = {}) => finish(preflight(program(provided).map(compile), source, [])).findings
  const note = { fails: false, text: expect.stringMatching(/^no caller is stored with 1 waiting job/) }
  expect(findings()).not.toContainEqual(expect.objectContaining(note))
  expect(findings({ Caller: Schema.String })).toContainEqual(expect.objectContaining(note))
})

it("preflight also reads a message that is stuck on a bug", () => {
  const { Bell } = bell("Ring", Schema.String)
  let tries = 0
  const buggy = Actor.implement(Bell, { handlers: { Ring: () => Effect.die(++tries) } as never })
  const bench = new Bench(room([Bell]), inbox(), buggy)
  for (const act of [() => Bell.send().Ring!({ text: "a" }), () => Effect.void]) {
    bench.call(bench.open(), "Room.Run", { key: hall, payload: script(act) })
  }
  expect(tries).toBeGreaterThan(0)
  const findingsWith = ({ Bell, server }: ReturnType<typeof bell>) => findingsOf(bench, room([Bell]), inbox(), server)
  expect(findingsWith(bell("Ring", Schema.String))).toEqual([])
  expect(findingsWith(bell("Chime", Schema.String))).toEqual([expect.stringContaining("no such procedure")])
})

it("preflight notes a failed message that the new version could not retry, and passes", () => {
  const rpcs = RpcGroup.make(Rpc.make("Ring", { payload: { text: Schema.String }, error: Schema.String }))
  const Bell = Actor.make("Bell", { rpcs })
  const bench = new Bench(room([Bell]), inbox(), Actor.implement(Bell, { handlers: { Ring: () => Effect.fail("no") } }))
  for (const act of [() => Bell.send().Ring({ text: "a" }), () => Effect.void]) {
    bench.call(bench.open(), "Room.Run", { key: hall, payload: script(act) })
  }
  const source = { parts: bench.image, stores: new Stores(new MemoryEngine(Effect.void)) }
  const findingsWith = ({ Bell, server }: ReturnType<typeof bell>) =>
    finish(preflight([room([Bell]), inbox(), server].map(compile), source, [])).findings
  const note = expect.objectContaining({
    fails: false,
    text: expect.stringMatching(/could not retry 1 of.*such as \w+\.\w+ from/),
  })
  expect(findingsWith(bell("Ring", Schema.String))).not.toContainEqual(note)
  expect(findingsWith(bell("Chime", Schema.String))).toContainEqual(note)
})
