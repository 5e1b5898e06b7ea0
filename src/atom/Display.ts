/**
 * What the live atoms of one client show: the latest answers, with the optimistic updates of pending calls on top.
 *
 * An answer does not say which calls it includes. So while a call is under way, new answers are held back. Once they are known
 * to include it, they replace its updates in one step.
 *
 * @module
 */
import { Effect, Semaphore } from "effect"
import * as AsyncResult from "effect/reactivity/AsyncResult"
import * as Atom from "effect/reactivity/Atom"

type Result = AsyncResult.AsyncResult<unknown, unknown>

/** An optimistic update of one atom. */
export interface Update {
  readonly atom: object
  readonly apply: (value: unknown) => unknown
}

/** A live atom that is in use. */
interface Mounted {
  answer: Result
  readonly set: (result: Result) => void
}

/** An update may meet an answer that it did not expect, such as one without its row. That must not stop the atoms. */
const tried = (result: Result, apply: Update["apply"]): Result => {
  try {
    return AsyncResult.map(result, apply)
  } catch (error) {
    Effect.runSync(Effect.logError("an optimistic update has thrown, and is left out", error))
    return result
  }
}

/** The live atoms of one client. */
export class Display {
  private readonly mounted = new Map<object, Mounted>()
  /** The answers that are not shown yet. */
  private readonly held = new Map<object, Result>()
  /** The updates of each pending call, the oldest first. */
  private readonly pending = new Set<ReadonlyArray<Update>>()
  private isHolding = false
  private readonly turns = Semaphore.makeUnsafe(1)

  /** Adds an atom, and returns a function that removes it. */
  mount(atom: object, answer: Result, set: Mounted["set"]): () => void {
    this.mounted.set(atom, { answer, set })
    return () => {
      this.mounted.delete(atom)
      this.held.delete(atom)
    }
  }

  /** The answers of one moment arrive in one task, so they are shown after it. */
  answer(atom: object, result: Result): void {
    if (this.held.size === 0) queueMicrotask(() => this.isHolding || this.show([]))
    this.held.set(atom, result)
  }

  /** Shows updates at once, and keeps them until a call has ended. Such calls take turns, in the order in which they came. */
  during<A, E, R>(updates: ReadonlyArray<Update>, call: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> {
    const end = Effect.sync(() => {
      this.isHolding = false
      this.pending.delete(updates)
      this.show(updates)
    })
    return Effect.suspend(() => {
      this.pending.add(updates)
      this.show(updates)
      const hold = Effect.sync(() => this.isHolding = true)
      return this.turns.withPermit(Effect.ensuring(Effect.andThen(hold, call), end))
    })
  }

  /** Sets the atoms of these updates, and those with a new answer unless it must wait. */
  private show(updates: ReadonlyArray<Update>): void {
    const answers = new Map(this.isHolding ? [] : this.held)
    if (!this.isHolding) this.held.clear()
    Atom.batch(() => {
      for (const atom of new Set([...answers.keys(), ...updates.map(({ atom }) => atom)])) {
        const mounted = this.mounted.get(atom)
        mounted?.set(this.updated(atom, mounted.answer = answers.get(atom) ?? mounted.answer))
      }
    })
  }

  private updated(atom: object, answer: Result): Result {
    const own = [...this.pending].flat().filter((update) => update.atom === atom)
    if (own.length === 0) return answer
    return AsyncResult.waiting(own.reduce((result, { apply }) => tried(result, apply), answer))
  }
}
