/**
 * The transaction that a fiber runs in.
 *
 * @module
 */
import { Context, Effect, type Fiber } from "effect"
import { mayBeInBatch, runsBatch } from "../../../internal/private/effect.ts"
import type { Exit } from "../../wire/messages.ts"
import type { Procedure } from "../calls.ts"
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

type AnyFiber = Fiber.Fiber<unknown, unknown>

/** Watches the fibers of an attempt. */
export interface Watcher {
  /** The attempt as the batch of a resolver sees it, if the attempt has begun that batch. */
  readonly forBatch: Enclosing
  /** Whether one of its fibers may be waiting for a batch. */
  readonly mayAwaitBatch: () => boolean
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

/** The transaction in which a fiber makes this call. Throws for the write of a batch that may serve one, but runs in none. */
export const transactionFor = (fiber: AnyFiber, procedure: Procedure, isReadOnly: boolean): Enclosing | undefined => {
  const transaction = fiber.getRef(Current)
  if (open.size === 0) return transaction
  if (transaction !== undefined) return runsBatch(fiber) ? open.get(transaction)?.forBatch ?? transaction : transaction
  if (!isReadOnly && runsBatch(fiber) && open.values().some((watcher) => watcher.mayAwaitBatch())) {
    const call = `${procedure.service}.${procedure.procedure}`
    throw new Error(`a RequestResolver called ${call} in no transaction, but its batch may serve one; ${resolverCure}`)
  }
  outsideCalls.note(fiber, procedure)
  return undefined
}
