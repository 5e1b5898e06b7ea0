/**
 * Watches the fibers of an attempt for calls that would miss their transaction, or join the wrong one. A call finds its
 * transaction in its fiber's context. That fails for a fork that outlives the transaction's effect, and for a
 * `RequestResolver` that does not split its batches (see `batches.ts`).
 *
 * @module
 */
import { Deferred, Effect, Fiber } from "effect"
import { warnOnce } from "../../../internal/options.ts"
import { awaitsBatch, isInterrupted, isRunning, provideToFiber, startsBatch } from "../../../internal/private/effect.ts"
import type { Procedure } from "../calls.ts"
import { askersOfSplit } from "./batches.ts"
import { Current, during, type Enclosing, outsideCalls, resolverCure, type Watcher } from "./Current.ts"

type AnyFiber = Fiber.Fiber<unknown, unknown>

/** Effect has supervisors from version 4.2.0 on, and this file must also compile with an older one. */
interface AnyVersion extends Pick<typeof Effect, "void"> {
  readonly withSupervisor?: <A, E, R>(effect: Effect.Effect<A, E, R>, supervisor: Fibers) => Effect.Effect<A, E, R>
}

const { withSupervisor }: AnyVersion = Effect

const unsupervised =
  "Transaction.run: with this version of Effect, the calls of a RequestResolver or of a late fork can " +
  "escape a transaction unnoticed. Upgrade to Effect 4.2, or join every fork and wrap every resolver in Transaction.resolver"

const inBatch = ({ procedure, service }: Procedure): string =>
  `a RequestResolver called ${service}.${procedure} in a transaction, but its batch may serve other callers too; ${resolverCure}`

const escaped = ({ procedure, service }: Procedure): string =>
  `a transaction waited for a fiber that called ${service}.${procedure} outside it, so that call is no part of it. ` +
  `If a RequestResolver made it, ${resolverCure}`

const perhapsEscaped = ({ procedure, service }: Procedure): string =>
  `a transaction waited for another caller's batch, which may have called ${service}.${procedure} outside it; ${resolverCure}`

const leftBehind = "a transaction delayed its commit for a fork that did not end, and whose later calls are no part " +
  "of it; join or interrupt the fork, or wrap it in Transaction.outside"

/** The supervisor of one attempt. */
export class Fibers implements Watcher {
  readonly noticesReads: boolean = withSupervisor !== undefined
  private readonly forks = new Set<AnyFiber>()
  /** The fibers that wait for a callback. */
  private readonly blocked = new Set<AnyFiber>()
  /** Of those, the ones that have not asked a wrapped resolver, each with what other fibers' writes wait for. */
  private readonly unsplit = new Map<AnyFiber, Deferred.Deferred<boolean> | undefined>()
  /** How many outside calls had been made when a fiber last started or woke up. */
  private readonly counts = new WeakMap<AnyFiber, number>()
  private readonly warnings = new Set<string>()
  private readonly attempt: Enclosing
  private readonly isCalling: (fiber: AnyFiber) => boolean

  constructor(attempt: Enclosing, isCalling: (fiber: AnyFiber) => boolean) {
    this.attempt = attempt
    this.isCalling = isCalling
  }

  /** Runs an effect within the attempt, and then logs the warnings about it. */
  run<A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> {
    if (withSupervisor === undefined) warnOnce(unsupervised)
    return Effect.onExit(
      during(this.attempt, this, withSupervisor === undefined ? effect : withSupervisor(effect, this)),
      () => Effect.forEach(this.warnings, (warning) => Effect.logWarning(warning), { discard: true }),
    )
  }

  mayAwaitBatch(): boolean {
    return withSupervisor === undefined || this.blocked.values().some(awaitsBatch) || this.isRunning()
  }

  isRunning(): boolean {
    return this.forks.values().some(isRunning)
  }

  unsplitRequests(): ReadonlyArray<Effect.Effect<boolean>> {
    return [...this.unsplit].filter(([fiber]) => awaitsBatch(fiber)).map(
      ([fiber, answered = Deferred.makeUnsafe()]) => {
        this.unsplit.set(fiber, answered)
        return Deferred.await(answered)
      },
    )
  }

  /** Waits for the other fibers that could still make a call, for at most this long. */
  awaitForks(ms: number): Effect.Effect<void> {
    return Effect.withFiber((self) => {
      this.forks.delete(self)
      if (this.forks.size === 0) return Effect.void
      const ended = Effect.suspend(() => Fiber.awaitAll([...this.forks].filter((fork) => this.isWithin(fork))))
      const orElse = () => Effect.sync(() => this.warnings.add(leftBehind))
      // A fork must start before it can leave the transaction, and it may be preempted on its way out.
      const settled = Effect.timeoutOrElse(ended, { duration: 1, orElse: () => ended })
      return Effect.asVoid(Effect.andThen(Effect.yieldNow, Effect.timeoutOrElse(settled, { duration: ms, orElse })))
    })
  }

  onStart(fiber: AnyFiber, parent: AnyFiber | undefined): void {
    this.counts.set(fiber, outsideCalls.count)
    if (parent !== undefined) return void this.forks.add(fiber)
    if (!this.isWithin(fiber) || !startsBatch(fiber, Fiber.getCurrent())) return
    // A supervisor should only observe. But the fiber has not run yet, and only a mark in its context goes away when a
    // resolver enters the context of a request, as `RequestResolver.fromEffect` does.
    provideToFiber(fiber, Current, this.forBatch)
  }

  onEnd(fiber: AnyFiber): void {
    this.forks.delete(fiber)
  }

  onBlock(fiber: AnyFiber, blockedOn: object | undefined): void {
    if (blockedOn !== undefined || !this.isWithin(fiber)) return
    this.blocked.add(fiber)
    if (!askersOfSplit.delete(fiber)) this.unsplit.set(fiber, undefined)
  }

  /** A batch that another caller has begun shows itself only when it completes the attempt's request. */
  onUnblock(fiber: AnyFiber): void {
    const answered = this.unsplit.get(fiber)
    this.unsplit.delete(fiber)
    if (answered !== undefined) Deferred.doneUnsafe(answered, Effect.succeed(!isInterrupted(fiber)))
    const [count, waker] = [this.counts.get(fiber), Fiber.getCurrent()]
    this.counts.set(fiber, outsideCalls.count)
    if (!this.blocked.delete(fiber) || count === undefined || waker === undefined || this.isCalling(fiber)) return
    if (this.isWithin(waker) || waker.getRef(Current) === this.forBatch) return
    const [certain, likely] = [outsideCalls.latestOf(waker, count), outsideCalls.latestOfBatches(count)]
    if (certain !== undefined) {
      this.warnings.add(escaped(certain))
      if (awaitsBatch(fiber)) this.attempt.spoil(escaped(certain))
    } else if (likely !== undefined && awaitsBatch(fiber)) this.warnings.add(perhapsEscaped(likely))
  }

  private isWithin(fiber: AnyFiber): boolean {
    return fiber.getRef(Current) === this.attempt
  }

  /** A rollback could undo a write that another caller has been told of. */
  readonly forBatch: Enclosing = {
    spoil: (problem) => this.attempt.spoil(problem),
    call: (client, procedure, isReadOnly) =>
      Effect.withFiber((fiber) => {
        if (!isReadOnly) return Effect.die(new Error(inBatch(procedure)))
        this.warnings.add(inBatch(procedure))
        outsideCalls.note(fiber, procedure)
        return this.attempt.call(client, procedure, isReadOnly)
      }),
  }
}
