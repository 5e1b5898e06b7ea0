/** Nodes whose tables have outgrown the heap. */
import { describe, expect, it } from "@effect/vitest"
import { Effect, Option, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { Migration, ReadOnly, ReplicatedService, Table } from "@synod/synod"
import { onTestFinished, vi } from "vitest"
import { sequencer } from "../../examples/fixed-sequencer.ts"
import { Rows as StoredRows } from "../../src/model/table/Rows.ts"
import { ReplicatedLog } from "../../src/protocols/ReplicatedLog.ts"
import { open } from "../../src/partitions/client/Rows.ts"
import { maxPageRowsOnDisk } from "../../src/replicated/machine/limits.ts"
import { Replica } from "../../src/replicated/mod.ts"
import { Copies } from "../../src/storage/rows/Copies.ts"
import { Store } from "../../src/storage/rows/Store.ts"
import { founder, id, machines, simulate } from "./simulated.ts"

const Note = Schema.Struct({ id: Schema.Int, bytes: Schema.Uint8Array })
const rpcs = RpcGroup.make(
  Rpc.make("Fill", { payload: { from: Schema.Int, count: Schema.Int } }),
  Rpc.make("Touch"),
  Rpc.make("Copy", { success: Schema.Int }),
  Rpc.make("Clear"),
  Rpc.make("Keep"),
  Rpc.make("Undo"),
  Rpc.make("Look", { success: Schema.Array(Schema.Int) }).annotate(ReadOnly, true),
)

const tableOf = (unique = {}) =>
  Table.schema(Note, { key: ({ id }) => id, indexes: { parity: ({ id }) => id % 2 }, unique })
const Rows = tableOf()

/** Its table is in the field `name`. */
const version = (name: string, schema = Rows, migrations: ReadonlyArray<Migration.Migration> = []) => {
  const [state, empty] = [
    Schema.Struct<Record<string, typeof Rows>>({ [name]: schema, copy: schema }),
    Table.empty(schema),
  ]
  const own = (all: typeof state.Type, field = name) => Option.getOrThrow(Option.fromUndefinedOr(all[field]))
  const sum = (rows: typeof empty) => Array.from(rows).reduce((sum, { bytes }) => sum + Number(bytes[0]), 0)
  let kept = empty
  return ReplicatedService.make("Notes", {
    ...{ rpcs, state, migrations },
    initial: { [name]: empty, copy: empty },
    handlers: {
      *Fill(all, { count, from }) {
        const notes = Array.from({ length: count }, (_, at) => ({ id: from + at, bytes: new Uint8Array(60).fill(1) }))
        return [{ ...all, [name]: Table.setMany(own(all), notes) }, undefined]
      },
      *Touch(all) {
        for (const { bytes } of own(all)) bytes.fill(2)
        return [all, undefined]
      },
      *Copy(all) {
        return [{ ...all, copy: own(all) }, Table.size(own(all))]
      },
      *Clear(all) {
        return [{ ...all, [name]: empty }, undefined]
      },
      *Keep(all) {
        kept = own(all)
        return [all, undefined]
      },
      *Undo(all) {
        return [{ ...all, [name]: kept }, undefined]
      },
      *Look(all) {
        return [all, [sum(own(all)), Table.count(own(all), { index: "parity", equals: 1 }), sum(own(all, "copy"))]]
      },
    },
  })
}
const First = version("notes")

const programsOf = (service: typeof First) =>
  Object.fromEntries(
    Array.from(
      "abc",
      (node) => [node, founder(node, "abc", { services: [service], settings: { snapshotBytes: 20_000 } })],
    ),
  )

/** Three nodes with 1,200 rows. */
const grown = Effect.gen(function* () {
  const programs = programsOf(First)
  const cluster = yield* machines(programs)
  const notes = (node = "a") => cluster.on(node)(First.client)
  yield* (yield* notes()).Fill({ from: 0, count: 1200 })
  /** Restarts all nodes, and checks that they agree and have these figures, with hardly any rows in their snapshots. */
  const holds = Effect.fnUntraced(function* (figures: ReadonlyArray<number>, service = First) {
    yield* Effect.sleep("3 seconds")
    Object.assign(programs, programsOf(service))
    for (const node of "abc") yield* cluster.restart(node)
    for (const node of "abc") {
      expect(yield* (yield* notes(node)).Look()).toEqual(figures)
      const { divergences, snapshotEnd, snapshotLength } = yield* cluster.status(node)
      expect([divergences, snapshotEnd > 0, snapshotLength < 5000]).toEqual([[], true, true])
    }
    expect(cluster.failures).toEqual(new Map())
  })
  yield* Effect.sleep("3 seconds")
  return { ...cluster, holds, programs, notes: yield* notes() }
})

describe.each(["multi-paxos", "raft", "viewstamped", "sequencer"])("Under %s", (protocol) => {
  it.effect("a node catches up by files, keeps only their checkpoint, and can export its rows", () =>
    simulate(Effect.gen(function* () {
      const settings = { snapshotBytes: 20_000, protocol }
      const programOf = (node: string) => founder(node, "abc", { services: [First], protocols: [sequencer], settings })
      const programs = Object.fromEntries(Array.from("abc", (node) => [node, programOf(node)]))
      const { failures, on, restart, site } = yield* machines(programs)
      const fill = (from: number, count: number) =>
        Effect.andThen(Effect.flatMap(on("a")(First.client), ({ Fill }) => Fill({ from, count })), Effect.sleep(2000))
      const attachmentOf = (node: string) =>
        Effect.map(
          on(node)(ReplicatedLog.use(({ snapshot }) => snapshot)),
          (own) => Option.getOrThrow(own).attachment ?? expect.fail("it has no checkpoint"),
        )
      const storesOf = (node: string) => site.hardware(id(node)).disk.storage.rows ?? expect.fail("it has no store")
      const snapshotOn = (node: string) => on(node)(Replica.use(({ snapshot }) => snapshot ?? Effect.die("none")))
      yield* fill(0, 300)
      yield* snapshotOn("c")
      const old = yield* attachmentOf("c")
      delete programs.c
      yield* restart("c")
      yield* fill(300, 1)
      yield* Effect.forEach("ab", snapshotOn)
      using take = vi.spyOn(Store.prototype, "take")
      programs.c = programOf("c")
      yield* restart("c")
      const { name } = yield* attachmentOf("c")
      const source = (yield* attachmentOf("a")).name === name ? "a" : "b"
      expect(storesOf("c").part(name, 0)).toBe(storesOf(source).part(name, 0))
      expect(() => storesOf("c").open(old.name)).toThrow("is missing")
      yield* restart("c")
      expect(yield* (yield* on("c")(First.client)).Look()).toEqual([301, 150, 0])
      expect([take.mock.calls.length, failures.size]).toEqual([0, 0])
    })))
})

describe("A table in a store", () => {
  it.effect("keeps what a handler has changed in place, in more rows than the cache holds", () =>
    simulate(Effect.flatMap(grown, ({ holds, notes }) => Effect.andThen(notes.Touch(), holds([2400, 600, 0])))))

  it.effect("is read and changed by an operator", () =>
    simulate(Effect.gen(function* () {
      const { holds, on } = yield* grown
      const table = yield* on("a")(open("Notes.notes"))
      const note = (id: number) => ({ id, bytes: btoa("\x05") })
      const { bytes, rows } = yield* table.describe
      expect([rows, Math.round(bytes / rows / 10)]).toEqual([1200, 10])
      yield* table.put({ row: note(7), ifVersion: (yield* table.get({ key: "7" })).version })
      yield* table.delete({ key: "9" })
      const batch = [note(7), note(8), note(1201)]
      expect(yield* Effect.flip(table.write({ rows: batch, mode: "insert" }))).toMatchObject({ at: 1 })
      expect(yield* table.write({ rows: batch, mode: "replace" })).toMatchObject({ inserted: 1, replaced: 1 })
      const odd = { index: "parity", equals: "1", limit: 1000 }
      let page = yield* table.list(odd)
      const found = [...page.rows]
      expect(found).toHaveLength(maxPageRowsOnDisk)
      while (page.next !== undefined) {
        page = yield* table.list({ ...odd, after: page.next })
        found.push(...page.rows)
      }
      const ids = Array.from({ length: 601 }, (_, at) => 2 * at + 1)
      expect(found.map(({ key }) => key)).toEqual(ids.filter((id) => id !== 9))
      yield* holds([1197 + 3 * 5, 600, 0])
    })))

  it.effect("can be copied to another field, and both go their own ways", () =>
    simulate(Effect.gen(function* () {
      const { holds, notes } = yield* grown
      // These two may take effect in either order.
      const [copied] = yield* Effect.all([notes.Copy(), notes.Fill({ from: 1200, count: 100 })], { concurrency: 2 })
      yield* notes.Fill({ from: 1300, count: 100 })
      expect([1200, 1300]).toContain(copied)
      yield* holds([1400, 700, copied])
    })))

  it.effect("can be replaced by an empty one, and grow again", () =>
    simulate(Effect.gen(function* () {
      const { holds, notes } = yield* grown
      yield* notes.Clear()
      yield* notes.Fill({ from: 1000, count: 400 })
      yield* holds([400, 200, 0])
    })))

  it.effect("is not read as a whole when a node has got it from another, and installs the log on top", () =>
    simulate(Effect.gen(function* () {
      const { notes, on, programs, restart, status } = yield* grown
      delete programs.b
      yield* restart("b")
      yield* notes.Fill({ from: 1200, count: 1 })
      yield* Effect.sleep("1 second")
      for (const node of "ac") {
        yield* on(node)(Effect.flatMap(Replica, ({ snapshot }) => snapshot ?? Effect.die("none")))
      }
      yield* notes.Fill({ from: 1201, count: 1 })
      Object.assign(programs, programsOf(First))
      const entries = vi.spyOn(StoredRows.prototype, "entries")
      onTestFinished(() => entries.mockRestore())
      yield* restart("b")
      expect((yield* status("b")).applied).toBe((yield* status("a")).applied)
      expect(entries.mock.contexts.filter((rows) => rows instanceof StoredRows && rows.size >= 1200).length).toBe(0)
    })))

  it.effect("stays on the sender's disk while its files are copied, although a later snapshot is due", () =>
    simulate(Effect.gen(function* () {
      const { failures, notes, on, programs, restart } = yield* grown
      const snapshots = Effect.forEach(
        "ac",
        (node) => on(node)(Replica.use(({ snapshot }) => snapshot ?? Effect.die("none"))),
        { concurrency: 2 },
      )
      delete programs.b
      yield* restart("b")
      yield* Effect.andThen(notes.Fill({ from: 1200, count: 1 }), Effect.delay(snapshots, "1 second"))
      using receive = vi.spyOn(Copies.prototype, "receive").mockReturnValue(0)
      Object.assign(programs, programsOf(First))
      yield* restart("b")
      const [[offer] = expect.fail("nothing was offered")] = receive.mock.calls
      yield* notes.Fill({ from: 1201, count: 1 })
      yield* Effect.forkScoped(Effect.delay(snapshots, "1 second"))
      yield* Effect.sleep("3 seconds")
      receive.mockReset()
      yield* Effect.sleep("3 seconds")
      expect(new Set(receive.mock.calls.map(([{ name }]) => name))).toEqual(new Set([offer.name]))
      expect([receive.mock.results.at(-1)?.value, failures.size]).toEqual([null, 0])
    })))

  it.effect("costs only its caller a defect if a handler returns a version that it has kept for too long", () =>
    simulate(Effect.gen(function* () {
      const { holds, notes } = yield* grown
      yield* notes.Keep()
      for (let from = 1200; from < 1700; from += 50) yield* Effect.delay(notes.Fill({ from, count: 50 }), "1 second")
      expect(String(yield* Effect.exit(notes.Undo()))).toMatch(/kept beyond its call/)
      yield* holds([1700, 850, 0])
    })))

  it.effect("can be renamed", () =>
    simulate(Effect.flatMap(grown, ({ holds }) => {
      const [from, to] = [Schema.Struct({ notes: Rows }), Schema.Struct({ memos: Rows })]
      const renaming = Migration.state("rename", { from, to, convert: ({ notes }) => ({ memos: notes }) })
      return holds([1200, 600, 0], version("memos", Rows, [renaming]))
    })))

  it.effect("gets a new unique index, and names the rows that collide in it", () =>
    simulate(Effect.gen(function* () {
      const { holds, status } = yield* grown
      yield* holds([1200, 600, 0], version("notes", tableOf({ rest: ({ id }: { id: number }) => id % 1199 })))
      yield* Effect.sleep("20 seconds")
      for (const node of "abc") {
        expect((yield* status(node)).warnings.join()).toMatch(/has 1 row .* rows 0 and 1199 both have/)
      }
    })))
})
