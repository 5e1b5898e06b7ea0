/**
 * Watches the fibers of an attempt for calls that would miss their transaction, or join the wrong one. A call finds its
 * transaction in its fiber's context. That fails for a fork that outlives the transaction's effect, and for a
 * `RequestResolver` that does not split its batches (see `batches.ts`).
 *
 * @module
 */
import { Context, Effect, Fiber, Scheduler } from "effect"
import type { Procedure } from "../calls.ts"
import { Current, type Enclosing, plainCalls } from "./Current.ts"

type AnyFiber = Fiber.Fiber<unknown, unknown>

/** Effect has supervisors from version 4.1.2 on, and this file must also compile with an older one. */
interface AnyVersion extends Pick<typeof Effect, "void"> {
  readonly withSupervisor?: <A, E, R>(effect: Effect.Effect<A, E, R>, supervisor: Fibers) => Effect.Effect<A, E, R>
}

const resolverCure = "wrap the resolver in Transaction.resolver, or the request in Transaction.outside"

const inBatch = ({ procedure, service }: Procedure): string =>
  `a RequestResolver called ${service}.${procedure} in a transaction, but its batch may serve other callers too; ${resolverCure}`

const escaped = ({ procedure, service }: Procedure): string =>
  `a transaction waited for a fiber that called ${service}.${procedure} outside it, so that call is neither isolated ` +
  `nor rolled back. If a RequestResolver made it, ${resolverCure}`

const leftBehind = "a transaction delayed its commit for a fork that did not end, and whose later calls are no part " +
  "of it; join or interrupt the fork, or wrap it in Transaction.outside"

/** Effect starts a batch from within a caller, but without a parent, and in a new context that names a scheduler. */
const isBatch = ({ context }: AnyFiber, starter: AnyFiber | undefined): boolean =>
  starter !== undefined && starter.context !== context && context.mapUnsafe.has(Scheduler.Scheduler.key)

/** The supervisor of one attempt. */
export class Fibers {
  private readonly forks = new Set<AnyFiber>()
  /** The fibers that wait for a callback, and how many plain calls had been made by then. */
  private readonly blocked = new Map<AnyFiber, number>()
  private readonly warnings = new Set<string>()
  private readonly attempt: Enclosing
  private readonly isCalling: (fiber: AnyFiber) => boolean

  constructor(attempt: Enclosing, isCalling: (fiber: AnyFiber) => boolean) {
    this.attempt = attempt
    this.isCalling = isCalling
  }

  /** Runs an effect within the attempt, and then logs the warnings about it. */
  run<A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> {
    const withSupervisor = (Effect as AnyVersion).withSupervisor
    const supervised = withSupervisor === undefined ? effect : withSupervisor(effect, this)
    return plainCalls.during(supervised).pipe(
      Effect.provideService(Current, this.attempt),
      Effect.onExit(() => Effect.forEach(this.warnings, (warning) => Effect.logWarning(warning), { discard: true })),
    )
  }

  /** Waits for the other fibers that could still make a call, for at most this long. */
  awaitForks(ms: number): Effect.Effect<void> {
    return Effect.withFiber((self) => {
      this.forks.delete(self)
      if (this.forks.size === 0) return Effect.void
      const ended = Effect.suspend(() => Fiber.awaitAll([...this.forks].filter((fork) => this.isWithin(fork))))
      const orElse = () => Effect.sync(() => this.warnings.add(leftBehind))
      // A fork must start before it can leave the transaction.
      return Effect.asVoid(Effect.andThen(Effect.yieldNow, Effect.timeoutOrElse(ended, { duration: ms, orElse })))
    })
  }

  onStart(fiber: AnyFiber, parent: AnyFiber | undefined): void {
    if (parent !== undefined) return void this.forks.add(fiber)
    if (!this.isWithin(fiber) || !isBatch(fiber, Fiber.getCurrent())) return
    // A supervisor should only observe. But the fiber has not run yet, and only a mark in its context goes away when a
    // resolver enters the context of a request, as `RequestResolver.fromEffect` does.
    fiber.setContext(Context.add(fiber.context, Current, this.forBatch))
  }

  onEnd(fiber: AnyFiber): void {
    this.forks.delete(fiber)
  }

  onBlock(fiber: AnyFiber, blockedOn: object | undefined): void {
    if (blockedOn === undefined && this.isWithin(fiber)) this.blocked.set(fiber, plainCalls.count)
  }

  /** A batch that a plain caller has begun shows itself only when it completes the attempt's request. */
  onUnblock(fiber: AnyFiber): void {
    const [count, waker] = [this.blocked.get(fiber), Fiber.getCurrent()]
    this.blocked.delete(fiber)
    if (count === undefined || waker === undefined || this.isWithin(waker) || this.isCalling(fiber)) return
    const procedure = plainCalls.latestOf(waker, count)
    if (procedure !== undefined) this.warnings.add(escaped(procedure))
  }

  private isWithin(fiber: AnyFiber): boolean {
    return fiber.getRef(Current) === this.attempt
  }

  /** The attempt as a batch sees it. A rollback could undo a write that another caller has been told of. */
  private get forBatch(): Enclosing {
    return {
      spoil: (problem) => this.attempt.spoil(problem),
      call: (client, procedure, isReadOnly) => {
        if (!isReadOnly) return Effect.die(new Error(inBatch(procedure)))
        this.warnings.add(inBatch(procedure))
        return this.attempt.call(client, procedure, isReadOnly)
      },
    }
  }
}
