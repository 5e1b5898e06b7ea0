/**
 * Clients that contend for a few rows of any service: with calls, transactions, stale reads, watches and live queries.
 *
 * @module
 */
import { type Array, Effect, Equal, Predicate, Schedule, Stream } from "effect"
import type { WatchError } from "../../../replicated/client/errors.ts"
import { ReplicatedClient } from "../../../replicated/client/ReplicatedClient.ts"
import type { ReplicatedClientService } from "../../../replicated/client/ReplicatedClientService.ts"
import * as Transaction from "../../../replicated/client/transactions/Transaction.ts"
import type { Changes, WatchOptions } from "../../../replicated/client/TypedClient.ts"
import type { Exit } from "../../../replicated/wire/messages.ts"
import type { Position, Topics } from "../../../replicated/wire/watches.ts"
import { together } from "../../campaign/chance.ts"
import { boundMs } from "../../campaign/log/config.ts"
import { mayBeDone, type Workload } from "../../campaign/services/Workload.ts"
import type { Stage } from "../../campaign/Subject.ts"
import type { Judged } from "../../campaign/Verdict.ts"
import type { Dice } from "../../faults/Dice.ts"
import { drawKeptChanges, type Shape, someOf, withDice } from "./shape.ts"
import { type Operation, type Specification, Timeline } from "./Timeline.ts"

/** Calls that may get no answer. */
export type Calls<A = unknown> = Effect.Effect<A, { readonly _tag: string }, ReplicatedClient>

/** Draws the calls of one service, and makes them. A procedure's own error counts as an output. */
export interface Driver<Call, Read extends Call, Change> {
  drawCall(dice: Dice): Call
  drawRead(dice: Dice): Read
  /** A call that always makes a change. */
  drawWrite(dice: Dice): Call
  /** No other operation may make the same changes. */
  drawTransaction(dice: Dice, length: number): ReadonlyArray<Call>
  drawTopics(dice: Dice): Topics
  send(call: Call): Calls
  stale(read: Read): Calls
  live(read: Read): Stream.Stream<unknown, unknown, ReplicatedClient>
  watch(options: WatchOptions): Stream.Stream<Changes<Change>, WatchError, ReplicatedClient>
  /** Together they return the whole state. */
  readonly readsOfAll: ReadonlyArray<Read>
  /** Waits until nothing is left to expire, and returns the index of the latest changes. */
  readonly settle: Calls<number>
}

/** How the clients of a day contend. Times are in milliseconds. */
export interface Contention extends Shape {
  readonly kinds: Array.NonEmptyReadonlyArray<Operation<never>["kind"]>
  /** The likelihood that a client makes a burst of operations, and not a single call. */
  readonly bursts: number
  /** The likelihood that a call has an idempotency key. */
  readonly keyed: number
  /** How many operations of a burst are under way. */
  readonly lanes: number
  /** The longest pause before a call or a commit. */
  readonly pauseMs: number
  /** The likelihood that an operation is interrupted. */
  readonly interruptions: number
  /** Whether a client makes one read again and again, so that caches answer it. */
  readonly rereads: boolean
  /** How many watches of some topics a client has. */
  readonly watches: number
}

/** Draws how clients contend. They may make these kinds of operations besides the drawn ones. */
export const drawContention = (dice: Dice, ...kinds: ReadonlyArray<Operation<never>["kind"]>): Contention => ({
  keptChanges: drawKeptChanges(dice),
  kinds: ["call", ...kinds, ...someOf(dice, "call", "call", "transaction", "stale read")],
  bursts: 1,
  keyed: dice.oneOf(0, 0, 0.5),
  lanes: dice.oneOf(1, 2, 4),
  pauseMs: dice.oneOf(0, 5, 30, 150),
  interruptions: dice.oneOf(0, 0, 0.2),
  rereads: dice.isDrawn(1 / 3),
  watches: dice.oneOf(0, 1, 2),
})

const rollback = { _tag: "Rollback" } as const

/** A full node refuses a call before the log sees it. That says nothing about an earlier call with the same key. */
const isFromLog = (exit: Exit): boolean => exit._tag !== "Failure" || !Predicate.isTagged(exit.error, "LimitExceeded")

/** A client that gives its call a key, and makes it once more if the outcome is unknown. */
const withKey = (idempotencyKey: string) => (own: ReplicatedClientService): ReplicatedClientService => ({
  ...own,
  call: (procedure) => {
    const call = Effect.suspend(() => own.call({ ...procedure, idempotencyKey }))
    return Effect.catchIf(
      call,
      mayBeDone,
      (doubt) => Effect.mapError(Effect.filterOrFail(call, isFromLog), () => doubt),
    )
  },
})

/** The clients of one day, or of one run on a live cluster. */
export class Contenders<State, Call, Read extends Call, Change> implements Workload {
  readonly timeline: Timeline<State, Call, Change>
  readonly #driver: Driver<Call, Read, Change>
  readonly #shape: Contention
  readonly #stage: Stage
  /** Where a watch with `progress` has last been. */
  #position: Position | undefined
  #hasLooked = false
  #keys = 0

  constructor(
    model: Specification<State, Call, Change>,
    driver: Driver<Call, Read, Change>,
    shape: Contention,
    stage: Stage,
  ) {
    this.timeline = new Timeline(model)
    this.#driver = driver
    this.#shape = shape
    this.#stage = stage
  }

  readonly act = (): Calls =>
    withDice((dice) => dice.isDrawn(this.#shape.bursts) ? this.#burst(dice) : this.#callAny(dice))

  /** Watches all changes that no watch has delivered yet. */
  readonly watchAll: Effect.Effect<void, WatchError, ReplicatedClient> = Effect.suspend(() =>
    Stream.runDrain(this.#watch({ from: this.timeline.latest + 1 }))
  )

  /** Many operations, while watches are open. */
  readonly #burst: (dice: Dice) => Calls = Effect.fnUntraced({ self: this }, function* (dice) {
    const [{ lanes, rereads, watches }, read] = [this.#shape, this.#driver.drawRead(dice)]
    const step = Effect.andThen(this.#operate, () => rereads ? Effect.ignore(this.#call(read)) : Effect.void)
    yield* Effect.forkScoped(this.watchAll)
    for (let count = 0; count < watches; count++) yield* Effect.forkScoped(this.#watchSome(dice))
    yield* Effect.replicateEffect(Effect.replicateEffect(step, 3), lanes, together)
    yield* this.#call(this.#driver.drawWrite(dice))
  }, Effect.scoped)

  readonly look = (): Calls =>
    withDice(Effect.fnUntraced({ self: this }, function* (dice) {
      for (const read of this.#driver.readsOfAll) yield* this.#call(read)
      yield* this.#call(this.#driver.drawWrite(dice))
      if (this.#shape.watches > 0) yield* this.#follow(dice)
      const last = yield* this.#driver.settle
      yield* Stream.runDrain(Stream.takeUntil(this.#watch({ from: 1 }), (index) => index >= last))
      this.#hasLooked = true
    }))

  readonly verdict = (): ReadonlyArray<string> => [
    ...this.timeline.wrongDeliveries().take(1),
    ...this.#hasLooked ? this.timeline.wrongOperations().take(1) : [],
  ]

  readonly judged = (): Judged => ({
    "the order of all operations, by a watch that missed no change": Number(this.#hasLooked && !this.timeline.hasGaps),
  })

  readonly #operate: Calls = withDice((dice) => {
    const { interruptions, kinds, pauseMs } = this.#shape
    const kind = dice.oneOf(...kinds)
    const operation = Effect.suspend(() => {
      if (kind === "transaction") return this.#transact(dice)
      if (kind === "call") return this.#callAny(dice)
      const read = this.#driver.drawRead(dice)
      return Effect.map(this.#driver.stale(read), (output) => this.#heardStale(read, output))
    })
    const limitMs = dice.isDrawn(interruptions) ? dice.spread(1, 200) : Infinity
    return Effect.delay(Effect.ignore(Effect.timeout(operation, limitMs)), dice.below(pauseMs))
  })

  #callAny(dice: Dice): Calls {
    const call = this.#call(this.#driver.drawCall(dice))
    return dice.isDrawn(this.#shape.keyed)
      ? Effect.updateService(call, ReplicatedClient, withKey(`${this.#keys++}`))
      : call
  }

  #call(call: Call): Calls {
    const operation = this.timeline.begin("call", [call])
    this.timeline.note(operation, "unknown")
    return this.#concluding(operation, this.#send(call, operation))
  }

  #transact(dice: Dice): Calls {
    const operation = this.timeline.begin("transaction", this.#driver.drawTransaction(dice, 1 + dice.below(4)))
    const attempt = Effect.gen({ self: this }, function* () {
      this.timeline.note(operation, "failed")
      operation.outputs.length = 0
      for (const call of operation.calls) {
        yield* this.#send(call, operation)
        yield* Effect.sleep(dice.below(this.#shape.pauseMs))
      }
      if (dice.isDrawn(1 / 8)) return yield* Effect.fail(rollback)
      this.timeline.note(operation, "unknown")
    })
    return this.#concluding(operation, Transaction.run(attempt, { timeout: dice.oneOf(300, 2000), retryFor: 1000 }))
  }

  #send(call: Call, { outputs }: Operation<Call>): Calls {
    return Effect.tap(this.#driver.send(call), (output) => Effect.sync(() => outputs.push(output)))
  }

  #concluding(operation: Operation<Call>, calls: Calls): Calls {
    const note = (outcome: "committed" | "rolled back" | "failed") =>
      Effect.sync(() => this.timeline.note(operation, outcome))
    return Effect.tapError(
      Effect.tap(calls, note("committed")),
      (error) => mayBeDone(error) ? Effect.void : note(error === rollback ? "rolled back" : "failed"),
    )
  }

  #heardStale(read: Read, output: unknown): void {
    this.timeline.note({ ...this.timeline.begin("stale read", [read]), outputs: [output] }, "committed")
  }

  /** Begins in the past, now, or where another watch has stopped. */
  #watchSome(dice: Dice): Calls {
    const from = Math.max(1, this.timeline.latest + 2 - dice.spread(1, 30))
    return Stream.runDrain(this.#watch({
      topics: this.#driver.drawTopics(dice),
      progress: dice.isDrawn(1 / 2),
      atLeader: dice.isDrawn(1 / 2),
      // Only its progress tells where a watch of new changes has begun.
      ...dice.oneOf<WatchOptions>({ from }, { after: this.#position }, { progress: true }),
    }))
  }

  /** Records what a watch delivers, and streams its indexes. It goes on behind changes that are no longer kept. */
  #watch(options: WatchOptions): Stream.Stream<number, WatchError, ReplicatedClient> {
    let from = options.after === undefined ? options.from : options.after.index + 1
    return this.#driver.watch(options).pipe(
      Stream.map(({ changes, epoch, index }) => {
        from ??= changes.length > 0 ? index : index + 1
        this.timeline.delivered({ topics: options.topics, from, index, changes })
        from = Math.max(from, index + 1)
        if (options.progress) this.#position = { index, epoch }
        return index
      }),
      Stream.catchTag("ChangesCompacted", ({ first, isVoid, message }) => {
        if (isVoid || this.#shape.keptChanges === null) this.#stage.violated(`a watch ended without cause: ${message}`)
        return this.#watch({ ...options, after: undefined, from: first })
      }),
    )
  }

  /** Live queries must catch up with each operation. A later write would hide a miss, so no other client may run. */
  readonly #follow = Effect.fnUntraced({ self: this }, function* (dice: Dice) {
    const [reads, shown] = [[this.#driver.drawRead(dice), this.#driver.drawRead(dice)], new Map<Read, unknown>()]
    for (const read of reads) {
      const show = (output: unknown) => Effect.sync(() => this.#heardStale(read, shown.set(read, output).get(read)))
      yield* Effect.forkScoped(Stream.runForEach(this.#driver.live(read), show))
    }
    const catchUp = (read: Read) =>
      Effect.suspend(() => this.#call(read)).pipe(
        Effect.repeat({ until: (output) => Equal.equals(output, shown.get(read)), schedule: Schedule.spaced(100) }),
        Effect.timeoutOrElse({
          duration: boundMs,
          orElse: () =>
            Effect.sync(() => this.#stage.violated(`the live query ${JSON.stringify(read)} is behind`, "liveness")),
        }),
      )
    yield* Effect.replicateEffect(Effect.andThen(this.#operate, Effect.forEach(reads, catchUp, together)), 6)
  }, Effect.scoped)
}
