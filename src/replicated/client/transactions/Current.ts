/**
 * The transaction that a fiber runs in.
 *
 * @module
 */
import { Context, Effect, type Fiber } from "effect"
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

/** Notes which fibers make calls outside any transaction, but only while this process runs one. */
class PlainCalls {
  count = 0
  private attempts = 0
  /** By the caller, and by its context, which it shares with its parent. */
  private readonly latest = new WeakMap<object, { readonly number: number; readonly procedure: Procedure }>()

  during<A, E, R>(attempt: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> {
    return Effect.acquireUseRelease(
      Effect.sync(() => this.attempts++),
      () => attempt,
      () => Effect.sync(() => void this.attempts--),
    )
  }

  note(fiber: AnyFiber, procedure: Procedure): void {
    if (this.attempts === 0) return
    const call = { number: ++this.count, procedure }
    this.latest.set(fiber, call).set(fiber.context, call)
  }

  /** A fiber's latest call, unless that was among the first `count`. */
  latestOf(fiber: AnyFiber, count: number): Procedure | undefined {
    const call = this.latest.get(fiber) ?? this.latest.get(fiber.context)
    return call !== undefined && call.number > count ? call.procedure : undefined
  }
}

export const plainCalls: PlainCalls = new PlainCalls()

/** The transaction in which a fiber makes this call. */
export const transactionFor = (fiber: AnyFiber, procedure: Procedure): Enclosing | undefined => {
  const transaction = fiber.getRef(Current)
  if (transaction === undefined) plainCalls.note(fiber, procedure)
  return transaction
}
