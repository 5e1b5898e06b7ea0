/**
 * Shows the latest answers in the live atoms of one client, with the optimistic updates of pending calls on top.
 *
 * An answer does not say which calls it includes. So while a call is under way, new answers are held back. Once they are known
 * to include it, they replace its updates in one step. A call that takes long holds back only the answers of its own atoms.
 *
 * @module
 */
import { Effect, type Scope, Semaphore } from "effect"
import * as AsyncResult from "effect/reactivity/AsyncResult"
import * as Atom from "effect/reactivity/Atom"
import type { ReplicatedClient } from "../replicated/client/ReplicatedClient.ts"
import { CatchUp, ofAtoms, patienceMs } from "./CatchUp.ts"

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

/** An optimistic call. Once it has `ended`, each update stays only while another call holds back the answer of its atom. */
interface Pending {
  updates: ReadonlyArray<Update>
  state: "waiting" | "sent" | "ended"
}

const atomsOf = ({ updates }: Pending): ReadonlySet<object> => new Set(updates.map(({ atom }) => atom))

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
  /** The oldest first. */
  private readonly pending = new Set<Pending>()
  private isShowDue = false
  private isHoldingAll = false
  private readonly turns = Semaphore.makeUnsafe(1)
  private readonly catchUp: CatchUp

  constructor(scope: Scope.Scope) {
    this.catchUp = new CatchUp(scope)
  }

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
    if (!this.isShowDue) queueMicrotask(() => this.show())
    this.isShowDue = true
    this.held.set(atom, result)
  }

  /** Waits until the atoms show all calls so far. Returns those that are left behind. */
  readonly caughtUp: Effect.Effect<ReadonlySet<object>, never, ReplicatedClient> = Effect.suspend(() =>
    this.catchUp.ofMost(new Set(this.mounted.keys()))
  )

  /** Shows updates at once, and keeps them until a call has ended. Such calls take turns, in the order in which they came. */
  during<A, E, R>(
    updates: ReadonlyArray<Update>,
    call: Effect.Effect<A, E, R>,
  ): Effect.Effect<A, E, R | ReplicatedClient> {
    return Effect.suspend(() => {
      const own: Pending = { updates, state: "waiting" }
      this.pending.add(own)
      this.show(atomsOf(own))
      return this.turns.withPermit(this.takeTurn(own, call)).pipe(
        Effect.tap(() => own.state === "ended" ? Effect.void : Effect.map(ofAtoms(atomsOf(own)), () => this.end(own))),
        Effect.onError(() => Effect.sync(() => this.takeBack(own))),
      )
    })
  }

  /** The next call need not wait for atoms that are left behind. */
  private takeTurn<A, E, R>(own: Pending, call: Effect.Effect<A, E, R>): Effect.Effect<A, E, R | ReplicatedClient> {
    const release = Effect.sync(() => {
      this.isHoldingAll = false
      this.show()
    })
    const send = Effect.suspend(() => {
      own.state = "sent"
      this.isHoldingAll = true
      return Effect.onError(call, () => Effect.sync(() => this.takeBack(own)))
    })
    const shown = Effect.map(this.caughtUp, (behind) => {
      if (behind.isDisjointFrom(atomsOf(own))) own.state = "ended"
    })
    return Effect.tap(send, shown).pipe(
      Effect.raceFirst(Effect.andThen(Effect.delay(release, patienceMs), Effect.never)),
      Effect.ensuring(release),
    )
  }

  private end(own: Pending): void {
    own.state = "ended"
    this.show()
  }

  private takeBack(own: Pending): void {
    if (this.pending.delete(own)) this.show(atomsOf(own))
  }

  /** Sets these atoms, those whose updates are over, and those with a new answer unless it must wait. */
  private show(changed: ReadonlySet<object> = new Set()): void {
    this.isShowDue = false
    const sent = new Set(this.pending.values().filter(({ state }) => state === "sent").flatMap(atomsOf))
    const isFree = (atom: object) => !this.isHoldingAll && !sent.has(atom)
    const answers = new Map(this.held.entries().filter(([atom]) => isFree(atom)))
    for (const atom of answers.keys()) this.held.delete(atom)
    const atoms = new Set([...answers.keys(), ...changed, ...this.dropUpdates(isFree)])
    Atom.batch(() => {
      for (const atom of atoms) {
        const mounted = this.mounted.get(atom)
        mounted?.set(this.updated(atom, mounted.answer = answers.get(atom) ?? mounted.answer))
      }
    })
  }

  /** Drops the updates of calls that have ended, where the answers can be shown. Returns those atoms. */
  private dropUpdates(isFree: (atom: object) => boolean): ReadonlyArray<object> {
    return [...this.pending].filter(({ state }) => state === "ended").flatMap((call) => {
      const atoms = [...atomsOf(call)].filter(isFree)
      call.updates = call.updates.filter(({ atom }) => !isFree(atom))
      if (call.updates.length === 0) this.pending.delete(call)
      return atoms
    })
  }

  private updated(atom: object, answer: Result): Result {
    const own = [...this.pending].flatMap(({ updates }) => updates).filter((update) => update.atom === atom)
    if (own.length === 0) return answer
    return AsyncResult.waiting(own.reduce((result, { apply }) => tried(result, apply), answer))
  }
}
