/**
 * The transaction that a fiber runs in.
 *
 * @module
 */
import { Context, Effect, type Fiber } from "effect"
import { mayBeInBatch, runsBatch } from "../../../internal/private/effect.ts"
import type { Exit } from "../../wire/messages.ts"
import type { Procedure } from "../calls.ts"
import { maxBatchWaitMs } from "../limits.ts"
import type { ReplicatedClientService } from "../ReplicatedClientService.ts"

/** A transaction, as typed clients and nested transactions see it. */
export interface Enclosing {
  /** Calls any procedure. If that fails, the whole attempt is interrupted, so the caller never sees the error. */
  readonly call: (client: ReplicatedClientService, procedure: Procedure, isReadOnly: boolean) => Effect.Effect<Exit>
  /** Keeps the transaction from committing, for this reason. */
  readonly spoil: (problem: string) => void
}

/** Default: none. */
export const Current: Context.Reference<Enclosing | undefined> = Context.Reference<Enclosing | undefined>(
  "@synod/synod/replicated/Transaction",
  { defaultValue: () => undefined },
)

/** Whether the program has said in which transaction a batch's calls run, or that they run in none. */
export const IsPlaced: Context.Reference<boolean> = Context.Reference("@synod/synod/replicated/IsPlaced", {
  defaultValue: () => false,
})

type AnyFiber = Fiber.Fiber<unknown, unknown>

/** The fibers of batches that are known to serve no transaction. */
export const plainBatches: WeakSet<AnyFiber> = new WeakSet()

/** Watches the fibers of an attempt. */
export interface Watcher {
  /** The attempt as the batch of a resolver sees it, if the attempt has begun that batch. */
  readonly forBatch: Enclosing
  /** Whether one of its fibers may be waiting for a batch. */
  readonly mayAwaitBatch: () => boolean
  /** Whether one of its fibers has called the code that is running. */
  readonly isRunning: () => boolean
  /** Whether it would notice that a batch has read for it outside it. */
  readonly noticesReads: boolean
  /** For each of its requests to a resolver that is not wrapped: waits for the answer, and is false if there will be none. */
  readonly unsplitRequests: () => ReadonlyArray<Effect.Effect<boolean>>
}

/** The attempts that run in this process. */
const open = new Map<Enclosing, Watcher>()

/** Runs the code of an attempt. */
export const during = <A, E, R>(
  attempt: Enclosing,
  watcher: Watcher,
  code: Effect.Effect<A, E, R>,
): Effect.Effect<A, E, R> =>
  Effect.acquireUseRelease(
    Effect.sync(() => open.set(attempt, watcher)),
    () => Effect.provideService(code, Current, attempt),
    () => Effect.sync(() => void open.delete(attempt)),
  )

interface Noted {
  readonly number: number
  readonly procedure: Procedure
}

const after = (count: number, call: Noted | undefined) =>
  call !== undefined && call.number > count ? call.procedure : undefined

/** Notes which fibers make calls that may be meant for another's transaction, but only while this process runs one. */
class OutsideCalls {
  count = 0
  /** By the caller, and by its context, which it shares with its parent. */
  private readonly latest = new WeakMap<object, Noted>()
  private latestInBatch: Noted | undefined

  note(fiber: AnyFiber, procedure: Procedure): void {
    const call = { number: ++this.count, procedure }
    this.latest.set(fiber, call).set(fiber.context, call)
    if (mayBeInBatch(fiber)) this.latestInBatch = call
  }

  /** A fiber's latest call, unless that was among the first `count`. */
  latestOf(fiber: AnyFiber, count: number): Procedure | undefined {
    return after(count, this.latest.get(fiber) ?? this.latest.get(fiber.context))
  }

  /** The latest call that any batch may have made, unless that was among the first `count`. */
  latestOfBatches(count: number): Procedure | undefined {
    return after(count, this.latestInBatch)
  }
}

export const outsideCalls: OutsideCalls = new OutsideCalls()

/** What to do about a batch that mixes the callers of several transactions, or of one and none. */
export const resolverCure = "wrap the resolver in Transaction.resolver, or the request in Transaction.outside"

const outsideAny = ({ procedure, service }: Procedure): Error =>
  new Error(
    `a RequestResolver called ${service}.${procedure} in no transaction, but its batch may serve one; ${resolverCure}`,
  )

/**
 * The fork of a batch looks like any other fiber. But if a transaction's request is answered while this write waits, the write
 * was not made for it.
 */
const afterRequests = (requests: ReadonlyArray<Effect.Effect<boolean>>, procedure: Procedure): Effect.Effect<void> =>
  Effect.all(requests, { concurrency: "unbounded" }).pipe(
    Effect.timeoutOrElse({ duration: maxBatchWaitMs, orElse: () => Effect.succeed([false]) }),
    Effect.flatMap((answered) => answered.every(Boolean) ? Effect.yieldNow : Effect.die(outsideAny(procedure))),
  )

/** Makes a call in its fiber's transaction, or in none. It dies if a batch makes it in none, and may serve one. */
export const inTransaction = <A, E>(
  fiber: AnyFiber,
  procedure: Procedure,
  isReadOnly: boolean,
  call: (procedure: Procedure, transaction: Enclosing | undefined) => Effect.Effect<A, E>,
): Effect.Effect<A, E> => {
  const transaction = fiber.getRef(Current)
  if (open.size === 0) return call(procedure, transaction)
  const isPlain = plainBatches.has(fiber)
  const isUnsplit = !isPlain && runsBatch(fiber)
  if (transaction !== undefined) {
    return call(procedure, isUnsplit ? open.get(transaction)?.forBatch ?? transaction : transaction)
  }
  const wouldEscape = (watcher: Watcher) => !(isReadOnly && watcher.noticesReads) && watcher.mayAwaitBatch()
  if (isUnsplit && open.values().some(wouldEscape)) return Effect.die(outsideAny(procedure))
  const outside = () => {
    outsideCalls.note(fiber, procedure)
    return call(procedure, undefined)
  }
  if (isReadOnly || isPlain || !mayBeInBatch(fiber) || fiber.getRef(IsPlaced)) return outside()
  const inTurn = () => {
    const requests = [...open.values()].flatMap((watcher) => watcher.unsplitRequests())
    return requests.length === 0 ? outside() : Effect.flatMap(afterRequests(requests, procedure), outside)
  }
  // A request that fills a batch runs it at once, before its own fiber begins to wait.
  return open.values().some((watcher) => watcher.isRunning()) ? Effect.flatMap(Effect.yieldNow, inTurn) : inTurn()
}
