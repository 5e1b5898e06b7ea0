/** Migrations and index builds keep to the memory and the disks of the nodes. */
import { describe, expect, it } from "@effect/vitest"
import { Effect, Iterable, Option, Schema } from "effect"
import { RpcGroup } from "effect/rpc"
import { vi } from "vitest"
import { Migration, ReplicatedService, Table } from "@synod/synod"
import { NodeId } from "../../../src/model/NodeId.ts"
import * as Catalogs from "../../../src/replicated/machine/service/catalog.ts"
import { preflight } from "../../../src/replicated/machine/deploy/preflight.ts"
import type { Room } from "../../../src/replicated/machine/deploy/room.ts"
import { OnStore } from "../../../src/replicated/machine/rows/OnStore.ts"
import { StoredTables, tablesIn } from "../../../src/replicated/machine/rows/StoredTables.ts"
import { finish } from "../../../src/replicated/machine/snapshot/Work.ts"
import { difference } from "../../../src/replicated/machine/stored/Stored.ts"
import { MemoryBudget } from "../../../src/replicated/replica/space/MemoryBudget.ts"
import { CommonServices } from "../../../src/replicated/replica/peers/versions.ts"
import { MemoryEngine } from "../../../src/storage/rows/Engine.ts"
import { Stores } from "../../../src/storage/rows/Store.ts"
import { Deployed } from "../Deployed.ts"

const Note = Schema.Struct({ id: Schema.Int, text: Schema.String })
const key = ({ id }: typeof Note.Type) => id
const Notes = Table.schema(Note, { key })
const none = Table.empty(Notes)
const notes = (count: number, letter = "a") =>
  Table.fromIterable(Notes, Array.from({ length: count }, (_, id) => ({ id, text: `${id}`.padEnd(500, letter) })))

type Service = Pick<Deployed<unknown>, "bench">

const newStores = () => new Stores(new MemoryEngine(Effect.void))
const node = NodeId.make("a")

/** Moves all tables into a store. Returns a function that counts the rows which were read from it since. */
const onDisk = ({ bench: { machine } }: Service) => {
  const tables = machine.tables = new StoredTables(newStores().open(), 0)
  for (const table of tablesIn(machine.records)) tables.adopt(machine.records, table)
  while (tables.write(machine.records, { batches: 0, underWay: 0 }) > 0);
  machine.catchUp()
  machine.readRecords()
  const [scan, get] = [vi.spyOn(tables.store, "scan"), vi.spyOn(tables.store, "get")]
  return () => get.mock.calls.length + scan.mock.results.reduce((sum, { value }) => sum + value.pairs.length, 0)
}

/** Gives a service the budget of a node. Returns a function that ends a round, with so much space left on the disk. */
const within = ({ bench: { machine } }: Service, memoryBytes: number, diskBytes: number) => {
  const allowance = new MemoryBudget(node, memoryBytes, () => 0)
  const measure = (left: number) => allowance.hearOfDisks([{ node, diskBytes: 2e6 - left, mostDiskBytes: 2e6 }])
  measure(diskBytes)
  Object.assign(machine.surroundings, { allowance })
  machine.readRecords()
  return measure
}

const findingsOf = ({ bench }: Service, room?: Room) =>
  finish(preflight([bench.machine.services.get("S")!.service], { parts: bench.image, stores: newStores() }, [], room))
    .findings.filter(({ kind }) => kind !== "migration" && kind !== "index")

describe("A migration that moves tables", () => {
  type Pair = readonly [typeof none, typeof none]
  const layout = <S>(schema: Schema.Codec<S, unknown>, make: (pair: Pair) => NoInfer<S>, open: (state: S) => Pair) =>
    ({ schema, make, open }) as {
      schema: Schema.Codec<unknown>
      make: (pair: Pair) => unknown
      open: (state: unknown) => Pair
    }
  const Both = Schema.Struct({ a: Notes, b: Notes })
  class Box extends Schema.Class<Box>("Box")(Both.fields) {}
  const [both, open] = [([a, b]: Pair) => ({ a, b }), ({ a, b }: typeof Both.Type): Pair => [a, b]]
  const layouts = {
    "fields": layout(Both, both, open),
    "swapped fields": layout(Both, ([b, a]) => ({ a, b }), ({ a, b }) => [b, a]),
    "a struct in the place of one": layout(Schema.Struct({ a: Both }), (pair) => ({ a: both(pair) }), (s) => open(s.a)),
    "a class": layout(Schema.Struct({ box: Box }), (pair) => ({ box: new Box(both(pair)) }), (s) => open(s.box)),
    "an Option": layout(
      Schema.Struct({ c: Schema.Option(Notes), d: Schema.optional(Notes) }),
      ([c, d]) => ({ c: Option.some(c), d }),
      ({ c, d }) => [Option.getOrThrow(c), d!],
    ),
    "a union": layout(
      Schema.Struct({ u: Schema.Union([Schema.Struct({ n: Schema.Int }), Box]) }),
      (pair) => ({ u: new Box(both(pair)) }),
      ({ u }) => open(u as Box),
    ),
    "renamed keys": layout(
      Schema.Struct({ k: Both.pipe(Schema.encodeKeys({ a: "x" })) }),
      (pair) => ({ k: both(pair) }),
      (s) => open(s.k),
    ),
  }
  const size = 300
  const pair: Pair = [notes(size, "a"), notes(size, "b")]
  const names = Object.keys(layouts) as Array<keyof typeof layouts>

  it.each(names.flatMap((name) => name === "fields" ? [] : [["fields", name], [name, "fields"]] as const))(
    "from %s to %s reads only samples, and sends no rows",
    (before, after) => {
      const [from, to] = [layouts[before], layouts[after]]
      const convert = (state: unknown) => {
        const [a, b] = from.open(state)
        return to.make([a, Table.remove(b, 0)])
      }
      const step = Migration.state("move", { from: from.schema, to: to.schema, convert })
      const service = new Deployed(from.schema, from.make(pair)).do((same) => same)
        .deploy(to.schema, to.make([none, none]), [step])
      onDisk(service)
      using scan = vi.spyOn(OnStore.prototype, "rows")
      service.bench.apply()
      const [{ written }, [digest]] = [service, service.bench.machine.digests()]
      expect([scan.mock.calls.length, written.length < 1000]).toEqual([0, true])
      expect(service.look((state) => to.open(state).map((table) => [Table.size(table), Table.get(table, 7)])))
        .toEqual([[size, Table.get(pair[0], 7)], [size - 1, Table.get(pair[1], 7)]])
      const expected = new Deployed(to.schema, convert(from.make(pair))).do((same) => same)
      expect(digest?.state).toBe(difference(expected.bench.machine.recordOf("S").data.stored, undefined))
    },
  )

  const State = Schema.Struct({ notes: Notes })
  const inward = Migration.state("in", { from: Notes, to: State, convert: (notes) => ({ notes }) })
  const outward = Migration.state("out", { from: State, to: Notes, convert: ({ notes }) => notes })

  it("takes a state that is a table into a field and out again, under rules at which older versions stop", () => {
    const inside = new Deployed(Notes, pair[0]).do((same) => same).deploy(State, { notes: none }, [inward])
    inside.bench.apply()
    expect([inside.written.slice(0, 7), inside.written.length < 1000]).toEqual(["synod 4", true])
    const outside = inside.deploy(Notes, none, [inward, outward])
    outside.bench.apply()
    expect([outside.written.length < 1000, outside.look((all) => [...all])]).toEqual([true, [...pair[0]]])
  })

  it("waits for a member that has the step, but runs a version of Synod that would stop at it", () => {
    const rpcs = RpcGroup.make()
    const own = Catalogs.of([
      ReplicatedService.make("S", { rpcs, state: State, initial: { notes: none }, migrations: [inward], handlers: {} }),
    ])
    const other = NodeId.make("b")
    const lacking = (services: typeof own) => {
      const view = () => ({ members: [{ node }, { node: other }] }) as never
      const common = new CommonServices({ self: node, own, digests: new Map([[other, 1]]), view, nowMs: () => 0 })
      common.hear([{ node: other, services }], () => true)
      return common.lacking("S", "in")
    }
    expect([lacking(own), lacking(own.map(({ movesTables: _, ...older }) => older))]).toEqual([[], [other]])
  })

  it("needs no later rules for a small table", () => {
    const service = new Deployed(Notes, notes(10)).do((same) => same).deploy(State, { notes: none }, [inward])
    service.bench.apply()
    expect([service.written.slice(0, 7), service.json]).toEqual(["synod 3", { notes: [...notes(10)] }])
  })
})

describe("A migration that needs all rows at once", () => {
  const ByText = Table.schema(Note, { key: ({ text }) => text.slice(0, 8) })
  const step = <S>(to: Schema.Codec<S, unknown>, convert: (all: typeof none) => NoInfer<S>) =>
    [to as Schema.Codec<unknown>, convert(none), [Migration.state("step", { from: Notes, to, convert })]] as const
  const half = (all: typeof none, odd: number) =>
    Table.fromIterable(Notes, Iterable.filter(all, ({ id }) => id % 2 === odd))
  const Both = Schema.Struct({ a: Notes, b: Notes })
  const versions = Object.entries({
    "copies a table": step(Both, (all) => ({ a: all, b: all })),
    "splits one": step(Both, (all) => ({ a: half(all, 0), b: half(all, 1) })),
    "gives it other keys": step(ByText, (all) => Table.fromIterable(ByText, all)),
    "puts it into a list": step(Schema.Array(Notes), (all) => [all]),
    "makes an array of it": step(Schema.Array(Note), (all) => [...all]),
  })
  const old = new Deployed(Notes, notes(2500)).do((same) => same)

  it.each(versions)(
    "and %s does not begin without memory or disk space, as preflight says",
    (_, [to, empty, steps]) => {
      for (
        const [memoryBytes, diskBytes, lack] of [[5e5, 2e6, /memory/], [1e7, 5e5, /disk has room for 489 KiB/]] as const
      ) {
        const service = old.deploy(to, empty, [...steps])
        const [finding] = findingsOf(service, { memoryBytes, diskBytes })
        const read = onDisk(service)
        within(service, memoryBytes, diskBytes)
        expect(() => service.do((same) => same)).toThrow(lack)
        expect(finding).toMatchObject({ fails: true, text: expect.stringMatching(lack) })
        if (memoryBytes < 1e6) expect(read()).toBeLessThan(1500)
        expect(service.bench.machine.recordOf("S").data.migrations).toEqual([])
      }
    },
  )

  it.each(versions)("and %s runs if there is room, and preflight says how much it takes", (_, [to, empty, steps]) => {
    const service = old.deploy(to, empty, [...steps])
    expect(findingsOf(service, { memoryBytes: 1e7, diskBytes: 2e6 })).toMatchObject([
      { fails: false, text: expect.stringMatching(/need [2-6]\.\d MiB of each node's memory/) },
      { fails: false, text: expect.stringMatching(/needs about 1\.\d MiB more on its disk/) },
    ])
    within(service, 1e7, 2e6)
    expect(service.do((same) => same).bench.machine.recordOf("S").data.migrations).toEqual(["step"])
  })

  it("does not begin if its write set could outgrow a string, however large the nodes are", () => {
    const text = "x".repeat(2 ** 17)
    const [to, empty, steps] = step(
      Notes,
      (all) => Table.fromIterable(Notes, Iterable.map(all, ({ id }) => ({ id, text }))),
    )
    expect(findingsOf(old.deploy(to, empty, [...steps]))).toMatchObject([
      { fails: true, text: expect.stringContaining("one step may write 256.0 MiB") },
    ])
  })

  it.each([
    ["an array", Schema.Array(Note), []],
    ["Table.migrate", Table.migrate(ByText, Notes, (all) => all), Table.empty(ByText)],
  ])("cannot be avoided with %s", (_, schema, empty) => {
    const service = old.deploy(schema as Schema.Codec<unknown>, empty)
    within(service, 5e5, 2e6)
    expect(() => service.do((same) => same)).toThrow(/cannot read its data: it would hold more than 245 KiB/)
  })
})

describe("Work that makes rows longer", () => {
  const Text = Schema.Struct({ text: Schema.String })
  const rewrite = (name: string, change: (text: string) => string) =>
    Migration.rows(name, { table: "state", from: Text, to: Text, convert: ({ text }) => ({ text: change(text) }) })
  const [longer, back] = [rewrite("longer", (text) => text.repeat(4)), rewrite("back", (text) => text.slice(0, 500))]
  const Indexed = Table.schema(Note, { key, indexes: { text: ({ text }) => text } })
  const old = new Deployed(Notes, notes(1000)).do((same) => same)
  const versions = [
    ["a migration", () => old.deploy(Notes, none, [longer]), [longer, back]],
    ["an index", () => old.deploy<typeof none>(Indexed, Table.empty(Indexed)), []],
  ] as const
  const lengthOf = ({ bench }: Service) => bench.image.join("").length

  it.each(versions)("is %s that writes only what a disk has left, and goes on once there is more", (_, deploy) => {
    const service = deploy()
    const [measure, before] = [within(service, 1e9, 3e5), lengthOf(service)]
    service.settle()
    const paused = lengthOf(service)
    expect(paused - before).toBeGreaterThan(0)
    expect(paused - before).toBeLessThan(3e5)
    for (let round = 0; round < 3; round++) measure(0), service.settle()
    expect([lengthOf(service) - paused < 100, service.look((all) => [...all].length)]).toEqual([true, 1000])
    for (let round = 0; round < 9; round++) measure(2e6), service.settle()
    expect(service.bench.driver.evaluator!.upkeep.isDone).toBe(true)
  })

  it.each(versions)("is %s that can be taken back on a full disk", (_, deploy, steps) => {
    const halfway = deploy()
    halfway.bench.apply()
    const service = halfway.deploy(Notes, none, [...steps])
    const measure = within(service, 1e9, 0)
    for (let round = 0; round < 20; round++) measure(0), service.settle()
    expect([service.bench.driver.evaluator!.upkeep.isDone, service.json]).toEqual([true, old.json])
    expect(lengthOf(service) - lengthOf(old)).toBeLessThan(200)
  })

  it.each(versions)("is %s that fails preflight if a disk is too small", (_, deploy) => {
    const check = (diskBytes: number) => findingsOf(deploy(), { memoryBytes: 1e9, diskBytes })
    expect([check(9e5), check(9e6)]).toMatchObject([[{ kind: "room", fails: true }], [{ kind: "room", fails: false }]])
  })
})

it("preflight finds the collisions among long keys of a new unique index", () => {
  const Unique = Table.schema(Note, { key, unique: { text: ({ text }) => text } })
  const old = new Deployed(Notes, Table.set(notes(9), { id: 9, text: "3".padEnd(500, "a") })).do((same) => same)
  expect(findingsOf(old.deploy(Unique, Table.empty(Unique)))).toMatchObject([
    { kind: "collision", text: expect.stringContaining("the rows 3 and 9 both") },
  ])
})

it("preflight names a table that the Schema no longer has, until a migration drops it", () => {
  const [Old, New] = [
    Schema.Struct({ n: Schema.Int, box: Schema.Struct({ a: Notes, b: Notes }) }),
    Schema.Struct({ n: Schema.Int }),
  ]
  const old = new Deployed(Old, { n: 0, box: { a: notes(3), b: none } }).do((same) => same)
  expect(findingsOf(old.deploy(New, { n: 0 }))).toMatchObject([
    { fails: true, text: expect.stringContaining("the table state.box.a is not in the Schema. It keeps its 3 rows") },
  ])
  const drop = Migration.state("drop", { from: Old, to: New, convert: ({ n }) => ({ n }) })
  expect([findingsOf(old.deploy(New, { n: 0 }, [drop])), findingsOf(old)]).toEqual([[], []])
})
