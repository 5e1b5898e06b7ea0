import { expect, it } from "@effect/vitest"
import { Clock, Duration, Effect, Fiber, Logger, References, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { onTestFinished } from "vitest"
import { KeyValue, ReadOnly, ReplicatedService, Table, TimeLimit } from "@synod/synod"
import { busyFor, TestCluster } from "@synod/synod/testing"
import { knobs } from "../../../src/internal/knobs.ts"
import { SeededRandom } from "../../../src/replicated/machine/run/EntryContext.ts"

/** A row takes `ms`, or for ever if that is negative. Its handler adds `children` like itself, which are due in the past. */
const Chore = Schema.Struct({
  owner: Schema.String,
  sender: Schema.String,
  id: Schema.String,
  dueMs: Schema.NullOr(Schema.Finite),
  ms: Schema.Finite,
  children: Schema.Int,
})
type Chore = typeof Chore.Type
const Chores = Table.schema(Chore, { key: ({ id, owner, sender }) => [owner, sender, id], due: ({ dueMs }) => dueMs })
const Done = Schema.Struct({ id: Schema.String, atMs: Schema.Finite, stop: Schema.NullOr(Schema.String) })
const State = Schema.Struct({ chores: Chores, done: Table.schema(Done, { key: ({ id }) => id }) })
type State = typeof State.Type

function* end({ chores, done }: State, chore: Chore, stop: string | null) {
  const { children, id, owner, sender } = chore
  if (Table.has(done, id)) throw new Error(`${id} has run twice`)
  const born = Array.from({ length: children }, (_, at) => ({ ...chore, id: `${id}.${at}`, dueMs: 0, children: 0 }))
  const rest = Table.setMany(Table.remove(chores, [owner, sender, id]), born)
  return [{ chores: rest, done: Table.set(done, { id, atMs: yield* Clock.currentTimeMillis, stop }) }] as const
}

/** The ids of the rows whose handlers have begun. */
const runs: Array<string> = []

function* handle(state: State, chore: Chore) {
  runs.push(chore.id)
  busyFor(chore.ms < 0 ? Infinity : chore.ms)
  return yield* end(state, chore, null)
}

const serviceOf = (onDue: ReplicatedService.DueHandler<State, Chore, never>) =>
  ReplicatedService.make("House", {
    rpcs: RpcGroup.make(
      Rpc.make("Add", { payload: { chores: Schema.Array(Chore) }, success: Schema.Finite }),
      Rpc.make("Long").annotate(TimeLimit, "20 seconds"),
      Rpc.make("Done", { success: Schema.Array(Done) }).annotate(ReadOnly, true),
    ),
    state: State,
    initial: Schema.decodeUnknownSync(State)({ chores: [], done: [] }),
    handlers: {
      *Add(state, { chores }) {
        const nowMs = yield* Clock.currentTimeMillis
        const due = chores.map((chore) => ({ ...chore, dueMs: nowMs + chore.dueMs! }))
        return [{ ...state, chores: Table.setMany(state.chores, due) }, nowMs]
      },
      Long: (state) => Effect.succeed([state, undefined] as const),
      Done: (state) => Effect.succeed([state, [...state.done]] as const),
    },
    onDue: { chores: onDue },
  })

const Plain = serviceOf(handle)
const InTurns = serviceOf(ReplicatedService.inTurns(handle, {
  ownersOf: (key) => {
    const [owner, sender] = key as unknown as [string, string]
    return sender === "" ? [owner] : [owner, sender]
  },
  callOf: ({ id, owner }) =>
    owner === "patient" || id.endsWith("patient") ? { service: "House", procedure: "Long" } : undefined,
  onStop: (state, chore, { message }) => end(state, chore, message),
}))

const chore = (owner: string, id: string, ms: number, more?: Partial<Chore>): Chore => ({
  ...{ owner, id, ms, sender: "", dueMs: 0, children: 0 },
  ...more,
})

const many = (count: number, make: (at: number) => Chore) => Array.from({ length: count }, (_, at) => make(at))

const on = (service: typeof Plain) => <A, E, R>(test: Effect.Effect<A, E, R>) =>
  test.pipe(
    Effect.provide(TestCluster.layer({ services: [service], timeLimits: true })),
    Effect.provideService(References.MinimumLogLevel, "None"),
  )

const done = Effect.map(
  Effect.flatMap(Plain.client, ({ Done }) => Done()),
  (all) => new Map(all.map((one) => [one.id, one])),
)

/** Adds a quick row of a healthy owner again and again. Returns how long each call took, and each row after its call. */
const waitsFor = Effect.fnUntraced(function* (forMs: number) {
  const { Add } = yield* Plain.client
  const [ofCalls, added] = [new Array<number>(), new Map<string, number>()]
  for (const endMs = (yield* Clock.currentTimeMillis) + forMs; (yield* Clock.currentTimeMillis) < endMs;) {
    const id = `healthy ${yield* Clock.currentTimeMillis}`
    const [took, atMs] = yield* Effect.timed(Add({ chores: [chore("healthy", id, 0.1, { sender: "friend" })] }))
    ofCalls.push(Duration.toMillis(took))
    added.set(id, atMs)
    yield* Effect.sleep(70)
  }
  yield* Effect.sleep("6 seconds")
  const all = yield* done
  return { ofCalls, ofRows: Array.from(added, ([id, atMs]) => (all.get(id)?.atMs ?? Infinity) - atMs) }
})

/** The healthy owner has been here before the others. */
const beside = Effect.fnUntraced(function* (chores: ReadonlyArray<Chore>, forMs: number) {
  yield* waitsFor(1)
  yield* (yield* Plain.client).Add({ chores })
  return yield* waitsFor(forMs)
})

it.effect.each(
  [
    ["60 ms of one owner", 60, many(30, (at) => chore("bad", `${at}`, 60))],
    ["60 ms of many owners", 60, many(30, (at) => chore(`${at}`, `${at}`, 60))],
    ["300 ms from one sender", 300, many(8, (at) => chore(`${at}`, `${at}`, 300, { sender: "bad" }))],
    ["3 ms from one sender", 3, many(400, (at) => chore(`${at}`, `${at}`, 3, { sender: "bad" }))],
    ["3 ms for one owner", 3, many(400, (at) => chore("bad", `${at}`, 3, { sender: `${at}` }))],
  ] as const,
)(
  "beside a burst of rows of %s, others wait for one run, and all rows end",
  ([, runMs, chores]) =>
    Effect.gen(function* () {
      const { ofCalls, ofRows } = yield* beside(chores, 1000)
      expect(Math.max(...ofCalls, ...ofRows)).toBeLessThan(runMs + 100)
      const all = yield* done
      expect(chores.filter(({ id }) => all.get(id)?.stop !== null)).toEqual([])
    }).pipe(on(InTurns)),
)

it.effect("the slow rows of a service without owners keep their order, and only its own calls wait, for a second", () =>
  Effect.gen(function* () {
    const [{ Add, Long }, { Put }] = [yield* Plain.client, yield* KeyValue.client]
    const chores = many(40, (at) => chore(`${99 - at}`, `${at}`, 60))
    const atMs = yield* Add({ chores })
    const puts = yield* Effect.forkChild(Effect.replicateEffect(Effect.timed(Put({ key: "k", value: "v" })), 100))
    const waits = (yield* Effect.replicateEffect(Effect.timed(Long()), 100)).map(([took]) => Duration.toMillis(took))
    expect(waits.filter((ms) => ms > 160)).toEqual([expect.toSatisfy((ms: number) => ms > 900 && ms < 1200)])
    expect(Math.max(...(yield* Fiber.join(puts)).map(([took]) => Duration.toMillis(took)))).toBeLessThan(160)
    yield* Effect.sleep("5 seconds")
    const all = yield* done
    const times = chores.map(({ id }) => all.get(id)!.atMs - atMs)
    expect(times).toEqual(times.toSorted((a, b) => b - a))
  }).pipe(on(Plain)))

it.effect("slow rows get nearly all of the time while nothing else waits", () =>
  Effect.gen(function* () {
    const atMs = yield* (yield* Plain.client).Add({ chores: many(25, (at) => chore(`${at}`, `${at}`, 300)) })
    yield* Effect.sleep("12 seconds")
    const all = yield* done
    expect(all.size).toBe(25)
    expect(Math.max(...all.values().map((one) => one.atMs)) - atMs).toBeLessThan(1.15 * 25 * 300)
  }).pipe(on(InTurns)))

it.effect("light rows get slices of 40 ms only while all recent calls have sent in bulk", () =>
  Effect.gen(function* () {
    const { Add, Long } = yield* Plain.client
    const largestBatch = Effect.fnUntraced(function* (name: string, dueMs = 0) {
      yield* Add({ chores: many(1000, (at) => chore("many", `${name} ${at}`, 0.2, { dueMs })) })
      const own = [...(yield* Effect.delay(done, dueMs + 2000)).values()].filter(({ id }) => id.startsWith(name))
      return Math.max(...Map.groupBy(own, ({ atMs }) => atMs).values().map(({ length }) => length))
    })
    expect(yield* largestBatch("alone")).toBeCloseTo(200, -1)
    expect(yield* largestBatch("later", 1500)).toBeCloseTo(100, -1)
    expect(yield* Effect.andThen(Long(), largestBatch("beside"))).toBeCloseTo(100, -1)
  }).pipe(on(InTurns)))

it.effect("a row has the time limit of its procedure, and onStop hears of one that exceeds it", () =>
  Effect.gen(function* () {
    yield* (yield* Plain.client).Add({ chores: [chore("patient", "long", 6000), chore("other", "too long", 6000)] })
    yield* Effect.sleep("20 seconds")
    const all = yield* done
    expect([all.get("long")?.stop, all.get("too long")?.stop]).toEqual([
      null,
      expect.stringContaining("stopped after 5s"),
    ])
  }).pipe(on(InTurns)))

it.effect("an endless row that is tried again and again costs others its time limit once, whoever leads", () =>
  Effect.gen(function* () {
    yield* (yield* Plain.client).Add({ chores: [chore("bad", "endless", -1)] })
    const { Long } = yield* Plain.client
    const waits = yield* Effect.replicateEffect(Effect.delay(Effect.timed(Long()), "1 second"), 340)
    const long = waits.map(([took]) => Duration.toMillis(took)).filter((ms) => ms > 150)
    expect(long).toHaveLength(1)
    expect(long[0]).toBeLessThan(5100)
  }).pipe(on(Plain)))

it.effect.each([1, 2, 3])(
  "drawn rows each run once, and those of one owner in their order (seed %i)",
  (seed) =>
    Effect.gen(function* () {
      const random = new SeededRandom()
      random.reseed(seed, 0)
      const oneOf = <A>(...all: Array<A>) => all[Math.floor(random.nextDouble() * all.length)]!
      const chores = many(150, (at) =>
        chore(oneOf("a", "b", "c", `${at}`), `${at}`, oneOf(0, 0, 0, 0, 1, 1, 4, 4, 30, seed === 3 ? 300 : 8), {
          sender: oneOf("", "", "a", "x"),
          dueMs: oneOf(0, 0, at, 3 * at),
          children: oneOf(0, 0, 0, 2),
        }))
      yield* (yield* Plain.client).Add({ chores })
      yield* Effect.sleep("60 seconds")
      const all = yield* done
      expect(all.size).toBe(chores.reduce((sum, { children }) =>
        sum + 1 + children, 0))
      for (
        const own of Map.groupBy(
          chores.filter(({ sender }) =>
            sender === ""
          ),
          ({ owner }) => owner,
        ).values()
      ) {
        const inOrder = own.toSorted((a, b) => a.dueMs! - b.dueMs! || (a.id < b.id ? -1 : 1))
        const times = inOrder.map(({ id }) => all.get(id)!.atMs)
        expect(times).toEqual(times.toSorted((a, b) => a - b))
      }
    }).pipe(on(InTurns)),
)

/** From then on, a crowd is huge with 32 lanes, and the leader looks no further than 1,024. */
const shrinkAgenda = () => {
  const { maxAgendaRows } = knobs
  onTestFinished(() => void (knobs.maxAgendaRows = maxAgendaRows))
  knobs.maxAgendaRows = 1024
}

it.effect.each([0, 0.3])(
  "later rows pass more owners than have lanes, which are due %d ms apart",
  (apartMs) =>
    Effect.gen(function* () {
      shrinkAgenda()
      const { Add } = yield* Plain.client
      const crowd = many(3000, (at) => chore(`${at}`, `${at}`, 2, { dueMs: at * apartMs }))
      const atMs = yield* Add({ chores: [...crowd, chore("healthy", "later", 0.1, { dueMs: 1200 })] })
      yield* Effect.sleep("20 seconds")
      const all = yield* done
      expect(all.get("later")!.atMs - atMs - 1200).toBeLessThan(100)
      expect(all.size).toBe(3001)
    }).pipe(on(InTurns)),
)

it.effect.each([1, 2, 3, 4])(
  "in a huge crowd, drawn rows each run once, and in the order of their owner (seed %i)",
  (seed) =>
    Effect.gen(function* () {
      shrinkAgenda()
      const random = new SeededRandom()
      random.reseed(seed, 0)
      const draw = (bound: number) => Math.floor(random.nextDouble() * bound)
      const chores = many(900, (at) =>
        chore(`${draw(300)}`, `${at}`, draw(12) === 0 ? 30 : [0, 1, 4][draw(3)]!, {
          dueMs: [0, 150, draw(3000)][draw(3)]!,
        }))
      yield* (yield* Plain.client).Add({ chores })
      yield* Effect.sleep("60 seconds")
      expect((yield* done).size).toBe(900)
      const ran = [...new Set(runs.toReversed())].toReversed()
      const planned = chores.toSorted((a, b) => a.dueMs! - b.dueMs! || (a.id < b.id ? -1 : 1))
      const byOwner = (ids: Array<string>) => Object.groupBy(ids, (id) => chores[Number(id)]!.owner)
      expect(byOwner(ran)).toEqual(byOwner(planned.map(({ id }) => id)))
    }).pipe(on(InTurns), (test) => Effect.andThen(Effect.sync(() => runs.length = 0), test)),
)

it.effect("in a huge crowd, a quick row waits for the slow one of its owner that is before it", () =>
  Effect.gen(function* () {
    shrinkAgenda()
    const { Add } = yield* Plain.client
    yield* Effect.andThen(Add({ chores: [chore("59 last", "0 patient", 60)] }), Effect.sleep("1 second"))
    // The first row is like those of the crowd, so it takes its owner into the pool.
    const own = [chore("59 last", "0", 1), chore("59 last", "1 patient", 60), chore("59 last", "2", 0)]
    yield* Add({ chores: [...many(600, (at) => chore(`${at}`, `crowd ${at}`, 1)), ...own] })
    yield* Effect.sleep("5 seconds")
    expect(runs.slice(-603).filter((id) => !id.startsWith("crowd"))).toEqual(["0", "1 patient", "2"])
  }).pipe(on(InTurns)))

it.effect("a large burst of slow rows gets few short tries, since each has all rows sorted again", () =>
  Effect.gen(function* () {
    runs.length = 0
    yield* (yield* Plain.client).Add({ chores: many(3000, (at) => chore(`${at}`, `${at}`, 30)) })
    yield* Effect.sleep("10 seconds")
    const { size } = yield* done
    expect(size).toBeGreaterThan(200)
    expect(runs.length - size).toBeLessThan(20)
  }).pipe(on(InTurns)))

it.effect("a row that was sent does not join a crowd of rows that were not", () =>
  Effect.gen(function* () {
    const crowd = many(3000, (at) => chore(`${at}`, `${at}`, 0.5, { dueMs: at / 10 }))
    const sent = chore("new", "sent", 0.1, { sender: "friend", dueMs: 250 })
    const atMs = yield* (yield* Plain.client).Add({ chores: [...crowd, sent] })
    yield* Effect.sleep("5 seconds")
    expect((yield* done).get("sent")!.atMs - atMs - 250).toBeLessThan(100)
  }).pipe(on(InTurns)))

it.effect("nor do many sent rows that come together, beside a huge crowd", () =>
  Effect.gen(function* () {
    shrinkAgenda()
    const crowd = many(1500, (at) => chore(`${at}`, `${at}`, 10, { dueMs: at / 2 }))
    const sent = many(40, (at) => chore(`to ${at}`, `${at} patient`, 0.1, { sender: `from ${at}`, dueMs: 2000 }))
    const atMs = yield* (yield* Plain.client).Add({ chores: [...crowd, ...sent] })
    const all = yield* Effect.delay(done, "20 seconds")
    expect(Math.max(...sent.map(({ id }) => all.get(id)!.atMs)) - atMs - 2000).toBeLessThan(300)
  }).pipe(on(InTurns)))

it.effect("the calls of a service without owners do not wait for one stopped row after the other", () =>
  Effect.gen(function* () {
    const { ofCalls } = yield* beside(many(30, (at) => chore("bad", `${at}`, -1, { dueMs: 50 })), 25_000)
    expect(Math.max(...ofCalls)).toBeLessThan(6500)
  }).pipe(on(Plain)))

it.effect("of many endless rows, one more gets its time limit less and less often", () =>
  Effect.gen(function* () {
    yield* (yield* Plain.client).Add({ chores: many(10, (at) => chore(`bad ${at}`, `${at}`, -1)) })
    const { Long } = yield* Plain.client
    yield* Effect.sleep("30 seconds")
    const waits = yield* Effect.replicateEffect(Effect.delay(Effect.timed(Long()), "2 seconds"), 140)
    // A node that takes the lead does not know which rows were stopped before.
    expect(waits.filter(([took]) => Duration.toMillis(took) > 2500).length).toBeLessThanOrEqual(2)
  }).pipe(on(Plain)))

it.effect.each([["known", 1], ["known", 3], ["new", 3]] as const)(
  "a healthy owner does not wait for a burst of %s owners, of which one in %d is slow",
  ([owners, oneIn]) =>
    Effect.gen(function* () {
      const burst = (ms: number) =>
        many(60 * oneIn, (at) => chore(`owner ${at}`, `${ms} ${at}`, at % oneIn === 0 ? ms : 0, { dueMs: 3 * at }))
      yield* beside(owners === "known" ? burst(0) : [], 300)
      const { ofCalls, ofRows } = yield* beside(burst(100), 3000)
      expect(Math.max(...ofCalls)).toBeLessThan(200)
      expect(Math.max(...ofRows)).toBeLessThan(450)
    }).pipe(on(InTurns)),
)

it.effect("the quick ones of many new owners do not wait for the slow ones that are due at the same moment", () =>
  Effect.gen(function* () {
    const chores = many(40, (at) => chore(`owner ${100 + at}`, `${at}`, at < 20 ? 200 : 0))
    const addedMs = yield* (yield* Plain.client).Add({ chores })
    const all = yield* Effect.delay(done, "10 seconds")
    expect(all.size).toBe(40)
    expect(all.get("39")!.atMs - addedMs).toBeLessThan(1500)
  }).pipe(on(InTurns)))

it.effect("the log names the procedure of a row that was stopped", () =>
  Effect.gen(function* () {
    const lines: Array<string> = []
    yield* Effect.flatMap(Plain.client, ({ Add }) => Add({ chores: [chore("patient", "endless", -1)] })).pipe(
      Effect.andThen(Effect.sleep("30 seconds")),
      Effect.provide(TestCluster.layer({ services: [InTurns], timeLimits: true })),
      Effect.provide(Logger.layer([Logger.make(({ message }) => lines.push(String(message)))])),
      Effect.provideService(References.MinimumLogLevel, "Warn"),
    )
    expect(lines.filter((line) => line.includes("defect"))).toEqual([expect.stringContaining("House.Long")])
  }))

it.effect("an endless row gets its time limit once, although a long row follows it under the same hold", () =>
  Effect.gen(function* () {
    // The second "twice" dies, and so the endless row is looked at again soon.
    const chores = [
      chore("bad", "endless", -1),
      chore("a", "twice", 0),
      chore("b", "twice", 0),
      ...many(10, (at) => chore("slow", `${at}`, 300)),
    ]
    yield* (yield* Plain.client).Add({ chores })
    const { ofCalls } = yield* waitsFor(20_000)
    expect(ofCalls.filter((ms) => ms > 2000)).toHaveLength(1)
  }).pipe(on(serviceOf(ReplicatedService.inTurns(handle, { ownersOf: (key) => [String(Object(key)[0])] })))))

it.effect("a long row that dies keeps its pause, although each try costs its node the lead", () => {
  let tries = 0
  const dying = ReplicatedService.inTurns(function* (state: State, row: Chore) {
    const outcome = yield* handle(state, row)
    if (row.owner === "bad") throw new Error(`try ${++tries}`)
    return outcome
  }, { ownersOf: (key) => [String(Object(key)[0])] })
  return Effect.gen(function* () {
    const { ofRows } = yield* beside([chore("bad", "dies", 2000)], 19_000)
    expect(tries).toBe(3)
    expect(Math.max(...ofRows)).toBeLessThan(2500)
  }).pipe(on(serviceOf(dying)))
})

it.effect.each([[null], [[]], [[7]], [["owner", null]]])(
  "rows run although ownersOf returns %j",
  ([owners]) =>
    Effect.gen(function* () {
      yield* (yield* Plain.client).Add({ chores: many(3, (at) => chore("a", `${at}`, 60)) })
      yield* Effect.sleep("2 seconds")
      expect((yield* done).size).toBe(3)
    }).pipe(on(serviceOf(ReplicatedService.inTurns(handle, { ownersOf: () => owners as never })))),
)

it.effect.each([
  ["throws", () => Object(null).owner.name, "Cannot read properties of undefined"],
  ["returns a bare name", () => "owner", "must return a list of one or two strings"],
])("the log says once that ownersOf %s, and the rows run", ([, ownersOf, problem]) =>
  Effect.gen(function* () {
    const lines: Array<string> = []
    const service = serviceOf(ReplicatedService.inTurns(handle, { ownersOf: ownersOf as never }))
    const ended = yield* Plain.client.pipe(
      Effect.flatMap(({ Add }) => Add({ chores: many(5, (at) => chore("a", `${at}`, 1)) })),
      Effect.andThen(Effect.delay(done, "2 seconds")),
      Effect.provide(TestCluster.layer({ services: [service], timeLimits: true })),
      Effect.provide(Logger.layer([Logger.make(({ message }) => lines.push(String(message)))])),
      Effect.provideService(References.MinimumLogLevel, "Warn"),
    )
    expect(ended.size).toBe(5)
    expect(lines.filter((line) => line.includes("ownersOf"))).toEqual([expect.stringContaining(String(problem))])
  }))

const bugIn = (owner: unknown) => busyFor(owner === "bad" ? Infinity : 0)
const ownersOf = (key: Table.Key) => [String(Object(key)[0])] as const

const withEndless = {
  ownersOf: { ownersOf: (key: Table.Key) => (bugIn(ownersOf(key)[0]), ownersOf(key)) },
  callOf: { ownersOf, callOf: ({ owner }: Chore) => void bugIn(owner) },
}

for (const name of ["ownersOf", "callOf"] as const) {
  it.effect(`an endless ${name} costs others one brief wait, and all rows run in their order`, () =>
    Effect.gen(function* () {
      const chores = many(200, (at) => chore("bad", `${1000 + at}`, 1))
      const { ofCalls, ofRows } = yield* beside(chores, 5000)
      expect(Math.max(...ofCalls, ...ofRows)).toBeLessThan(1000)
      expect(ofCalls.filter((ms) => ms > 200).length).toBeLessThan(2)
      const all = yield* done
      const times = chores.map(({ id }) => all.get(id)!.atMs)
      expect(times).toEqual(times.toSorted((a, b) => a - b))
    }).pipe(on(serviceOf(ReplicatedService.inTurns(handle, withEndless[name])))))

  it.effect(`an endless ${name} is stopped between two batches too, and the log names it`, () =>
    Effect.gen(function* () {
      const lines: Array<string> = []
      const service = serviceOf(ReplicatedService.inTurns(handle, withEndless[name]))
      const ended = yield* Effect.gen(function* () {
        const { Add } = yield* Plain.client
        yield* Add({ chores: many(20, (at) => chore("slow", `${at}`, 100)) })
        // It lies before the rows that the leader has sorted into lanes.
        yield* Effect.delay(Add({ chores: [chore("bad", "early", 1, { dueMs: -60_000 })] }), 500)
        return yield* Effect.delay(done, "10 seconds")
      }).pipe(
        Effect.provide(TestCluster.layer({ services: [service], timeLimits: true })),
        Effect.provide(Logger.layer([Logger.make(({ message }) => lines.push(String(message)))])),
      )
      expect(ended.size).toBe(21)
      expect(lines.filter((line) => line.includes(name))).toEqual([
        expect.stringMatching(/House.onDue.chores.*endless/s),
      ])
    }))
}
