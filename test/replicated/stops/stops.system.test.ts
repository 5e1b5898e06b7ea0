/**
 * The time limit stops calls and reads at drawn points, on RocksDB. After each stop the replica serves on with the data of a plain
 * twin, and the process is as it was.
 *
 * A seed gives the history and the delays. The exact instruction that a stop hits depends on the machine.
 * For a longer search, set STOPS to the number of stops per run, and STOPS_SEED to the first seed.
 */
import { env } from "node:process"
import { expect, it } from "@effect/vitest"
import { Effect, Equal, Fiber, Logger, Option, Random, type Schema } from "effect"
import { rest } from "../../../src/internal/time/rest.ts"
import { graceMs, within } from "../../../src/internal/time/timeLimit.ts"
import { Timers } from "../../../src/internal/time/Timers.ts"
import { lentRows } from "../../../src/model/table/Rows.ts"
import * as memory from "../../../src/protocols/log/client/memory.ts"
import type { Located } from "../../../src/replicated/machine/MachineState.ts"
import { OnStore } from "../../../src/replicated/machine/rows/OnStore.ts"
import { tablesIn } from "../../../src/replicated/machine/rows/StoredTables.ts"
import { StateMachine } from "../../../src/replicated/machine/StateMachine.ts"
import { Machine } from "../../../src/replicated/replica/core.ts"
import { briefMs, shortMs } from "../../../src/replicated/replica/turns/times.ts"
import { Call, Query, type Response } from "../../../src/replicated/wire/messages.ts"
import * as Wire from "../../../src/replicated/wire/transactions.ts"
import { Stores } from "../../../src/storage/rows/Store.ts"
import { make } from "../../../src/storage/sqlite/serve.ts"
import { optionsFor, temporaryDirectory } from "../../storage/sqlite/fixture.ts"
import { between, oneOf } from "../../support/chance.ts"
import { scriptedOn, self } from "../fixture.ts"
import { type ScriptedClient, valueOf } from "../ScriptedClient.ts"
import { readLimitMs, reads, servicesWith, type Step, writes } from "./Shelf.ts"
import { Twin } from "./Twin.ts"

const [stopsPerRun, firstSeed] = [Number(env.STOPS ?? 600), Number(env.STOPS_SEED ?? 1)]

const ids = 80

/** A stop that has not come by then never will. */
const lostAfterMs = 10_000

/** The limits of a read after others have overrun. */
const bystanderLimitsMs = [readLimitMs / 2, readLimitMs / 4, readLimitMs / 8, briefMs]

const spin = (untilMs: number) => {
  while (performance.now() < untilMs);
}

/** Effect remembers a comparison, unless it takes that for a part of another one. */
const isComparing = () => {
  let asked = 0
  const probe = () => ({ [Equal.symbol]: () => ++asked < 0, "~effect/Hash": () => 0 })
  const [one, other] = [probe(), probe()]
  return !Equal.equals(one, other) && !Equal.equals(one, other) && asked > 1
}

/** Shortens the time limits of a replica, and looks at the process after each stop. */
class Stopper {
  mode: "off" | "drawn" | "endless" = "off"
  stops = 0
  /** How many reads it has stopped at their own limit. Those die. */
  overruns = 0
  /** How many it has stopped at a bystander's limit. Those are refused on probation, and otherwise run again after a notice. */
  briefStops = 0
  readonly caught: Array<unknown> = []
  readonly harm = new Set<string>()
  private lingersUntilMs = 0
  private isLogging = false
  private readonly draw: () => number

  constructor(draw: () => number) {
    this.draw = draw
  }

  readonly lingers = (): boolean => this.caught.length === 0 && performance.now() < this.lingersUntilMs

  /** As a stream does, it has a state that only the end of a write resets. */
  readonly logger = Logger.make(() => {
    this.isLogging = true
    spin(performance.now() + 0.05)
    this.isLogging = false
  })

  timersFrom(timers: Timers): Timers {
    return {
      ...timers,
      within: (limitMs, run) => {
        // A read that has been stopped leaves its query, and then its procedure, on probation.
        const isOwnLimit = [readLimitMs, shortMs, ...bystanderLimitsMs].includes(limitMs)
        this.lingersUntilMs = this.mode === "endless" ? Infinity : 0
        if (this.mode === "endless") return within(200, run)
        if (this.mode === "off" || limitMs > readLimitMs || (isOwnLimit && this.draw() < 0.7)) {
          return within(60_000, run)
        }
        const result = this.stop(run, this.draw() < 0.5)
        if (Option.isNone(result) && isOwnLimit) this[bystanderLimitsMs.includes(limitMs) ? "briefStops" : "overruns"]++
        return result
      },
    }
  }

  /** Stops a function after 0.02 to 4 ms. Unless its handlers linger, it may have ended by then. */
  stop<A>(run: () => A, lingers: boolean): Option.Option<A> {
    const [fiber, { stackTraceLimit }, afterMs] = [Fiber.getCurrent(), Error, 0.02 * 200 ** this.draw()]
    // A timeout is a whole number of milliseconds, so the function begins late.
    const startMs = performance.now() + Math.ceil(afterMs) - afterMs
    this.lingersUntilMs = lingers ? startMs + lostAfterMs : 0
    this.stops++
    const result = within(Math.ceil(afterMs) - graceMs, () => {
      spin(startMs)
      const result = run()
      this.stops--
      return result
    })
    this.lingersUntilMs = 0
    if (performance.now() > startMs + lostAfterMs) this.harm.add("a stop was lost")
    if (Fiber.getCurrent() !== fiber) this.harm.add("a handler's fiber is still the current one")
    if (Error.stackTraceLimit !== stackTraceLimit) this.harm.add("stack traces have another length")
    if (isComparing()) this.harm.add("Effect is still comparing")
    if (this.isLogging) this.harm.add("the node's logger was stopped")
    return result
  }
}

/** A client, and the twin that judges its answers. */
class Judge {
  private readonly twin = new Twin()
  private request = 0
  private died = 0
  private readonly client: ScriptedClient
  private readonly session: string
  private readonly lengths: readonly [number, ...Array<number>]

  constructor(client: ScriptedClient, session: string, lengths: Judge["lengths"]) {
    this.client = client
    this.session = session
    this.lengths = lengths
  }

  /** How many reads have died of their time limit. */
  get overruns(): number {
    return this.died
  }

  step(kinds: ReadonlyArray<Step["does"]>, id = between(0, ids)): Effect.Effect<Step> {
    const does = Effect.orDie(Random.choice(kinds))
    return Effect.all({ does, id, amount: between(0, 7), length: oneOf(...this.lengths) })
  }

  steps(kinds: ReadonlyArray<Step["does"]>) {
    return Effect.flatMap(between(1, 6), (count) => Effect.replicateEffect(this.step(kinds), count))
  }

  /** Draws one request, a few, or enough for a prefetch. */
  requests(kinds: ReadonlyArray<Step["does"]>) {
    const steps = this.steps(kinds)
    return Effect.flatMap(oneOf(1, 1, 2, 3, 10), (count) => Effect.replicateEffect(steps, count))
  }

  readonly calls = Effect.fnUntraced(function* (this: Judge, requests: ReadonlyArray<ReadonlyArray<Step>>) {
    const settled = this.request
    const call = (steps: ReadonlyArray<Step>) =>
      Effect.map(this.call("Shelf", "Do", this.payloadOf(steps), settled), (answer) => ({ steps, answer }))
    const answered = yield* Effect.forEach(requests, call, { concurrency: "unbounded" })
    for (const { answer, steps } of answered.toSorted((a, b) => serialOf(a.answer) - serialOf(b.answer))) {
      expect(valueOf(answer)).toEqual(this.twin.do(steps))
      this.twin.remind()
    }
  })

  readonly looks = Effect.fnUntraced(
    function* (this: Judge, requests: ReadonlyArray<ReadonlyArray<Step>>) {
      const look = (steps: ReadonlyArray<Step>) =>
        Effect.map(this.client.query("Shelf.Look", this.payloadOf(steps)), (answer) => {
          if (JSON.stringify(answer).includes("it was stopped after")) this.died++
          else expect(valueOf(answer)).toEqual(this.twin.look(steps))
        })
      yield* Effect.forEach(requests, look, { concurrency: "unbounded" })
    },
  )

  readonly transaction = Effect.fnUntraced(function* (this: Judge, requests: ReadonlyArray<ReadonlyArray<Step>>) {
    const identify = { service: Wire.service, procedure: "Identify", payload: null, consistency: "stale" } as const
    const { nowMs } = valueOf(yield* this.client.ask((id) => Query({ id, ...identify }))) as { nowMs: number }
    const attempt = { id: `t${this.request}`, number: 0, deadlineMs: nowMs + 60_000 }
    const ticket = { ...attempt, beganMs: nowMs, timeoutMs: 60_000, home: null }
    for (const steps of requests) {
      const call = { to: "", ticket, service: "Shelf", procedure: "Do", payload: this.payloadOf(steps) }
      expect(valueOf(yield* this.call(Wire.service, "Call", call))).toEqual(this.twin.do(steps))
    }
    const order = { to: "", order: { _tag: "Commit", attempt, others: [] } }
    expect(valueOf(yield* this.call(Wire.service, "Order", order))).toMatchObject({ found: ["open"] })
    this.twin.remind()
  })

  /** Makes a call that changes nothing, because it does not end. */
  dies(steps: ReadonlyArray<Step>): Effect.Effect<void> {
    return Effect.map(
      this.call("Shelf", "Do", this.payloadOf(steps)),
      (answer) => expect(JSON.stringify(answer)).toContain("it was stopped after"),
    )
  }

  private payloadOf(steps: ReadonlyArray<Step>): Schema.Json {
    return { id: steps[0]!.id, steps, nonce: this.request++ }
  }

  private call(service: string, procedure: string, payload: Schema.Json, settled = this.request) {
    const [{ session }, request] = [this, this.request++]
    return this.client.ask((id) => Call({ id, session, request, settled, service, procedure, payload }))
  }
}

const serialOf = (answer: Response) => (valueOf(answer) as { serial: number }).serial

const round = Effect.fnUntraced(function* (judge: Judge, machine: StateMachine) {
  const all = [...writes, ...reads]
  const kind = yield* oneOf("calls", "calls", "looks", "looks", "looks", "transaction")
  if (kind === "looks") return yield* judge.looks(yield* judge.requests(reads))
  if (kind === "calls") yield* judge.calls(yield* judge.requests(all))
  // A change in place takes no lock.
  else yield* judge.transaction((yield* judge.requests(all.filter((does) => does !== "turn dial"))).slice(0, 3))
  // A read may overtake rows that are overdue. So may a call, if a starved machine has made them look slow.
  while (machine.isOverdue) yield* rest
  yield* judge.calls([[yield* judge.step(reads)]])
})

const each = (judge: Judge, does: Step["does"]) =>
  Effect.forEach(Array(ids).keys(), (id) => judge.step([does], Effect.succeed(id)))

/** Stops reads of the installed state, and nothing else. That takes a fraction of the time of a request. */
const stopReads = Effect.fnUntraced(function* (judge: Judge, stopper: Stopper, machine: StateMachine) {
  const located = machine.find("Shelf", "Look") as Located
  for (const steps of yield* Effect.replicateEffect(judge.steps(reads), 25)) {
    stopper.stop(() => machine.query(located, "Look", { id: 0, steps }, 0), true)
  }
})

const search = Effect.fnUntraced(function* (lengths: Judge["lengths"]) {
  const random = yield* Random.Random
  const [stopper, machines] = [new Stopper(() => random.nextDoubleUnsafe()), new Array<StateMachine>()]
  const { engine } = yield* Effect.orDie(make(optionsFor(yield* temporaryDirectory, "new")))
  const [log, services] = [yield* memory.make(self), servicesWith(stopper)]
  const rows = { stores: new Stores(engine), heapLength: 4000 }
  const client = yield* scriptedOn(log, { services, rows, compactAfterLength: 2 ** 18 }).pipe(
    Effect.updateService(Timers, (timers) => stopper.timersFrom(timers)),
    Effect.provideService(Logger.CurrentLoggers, new Set([stopper.logger])),
    Effect.provideService(
      Machine,
      class extends StateMachine {
        readonly number = machines.push(this)
      },
    ),
  )
  const [judge, machine] = [new Judge(client, yield* client.open, lengths), machines[0]!]
  yield* judge.calls([yield* each(judge, "put"), yield* each(judge, "set dial")])
  stopper.mode = "drawn"
  const unharmed = Effect.sync(() => expect([...stopper.caught, ...stopper.harm]).toEqual([]))
  while (stopper.stops < stopsPerRun) {
    yield* stopReads(judge, stopper, machine)
    yield* Effect.ensuring(Effect.timeout(round(judge, machine), "1 minute"), unharmed)
    // The store and its checkpoints go on in the background.
    yield* rest
  }
  stopper.mode = "endless"
  yield* judge.dies(yield* each(judge, "turn dial"))
  stopper.mode = "off"
  yield* judge.looks(
    yield* Effect.forEach(["get", "by code", "is marked", "dial"] as const, (does) => each(judge, does)),
  )
  expect(judge.overruns).toBeGreaterThanOrEqual(stopper.overruns)
  expect(judge.overruns).toBeLessThanOrEqual(stopper.overruns + stopper.briefStops)
  const tables = tablesIn(machine.records).map(({ rows }) => rows)
  expect(tables.map(({ contents }) => contents instanceof OnStore)).toEqual([true, true])
  expect(tables.flatMap((rows) => [...rows.entries()]).filter(([, row]) => lentRows.has(row))).toEqual([])
})

it.live.each(
  [
    { rows: "small", lengths: [0, 10, 300], seed: firstSeed },
    { rows: "large", lengths: [10, 10, 10, 300, 3000, 40_000], seed: firstSeed + 1 },
  ] as const,
)(
  "a replica with $rows rows serves on after a stop at any point (seed $seed)",
  ({ lengths, seed }) => Random.withSeed(search(lengths), seed),
  Math.max(180_000, 200 * stopsPerRun),
)
