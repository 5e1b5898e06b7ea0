/**
 * An atom that starts a call whenever it is set, and gives each caller the result of its own call.
 *
 * A caller sets the atom, subscribes, and takes the first value that is not `waiting`. With Effect's `Atom.fn`, overlapping
 * callers therefore all get the last result. Here the results are shown in the order of their calls. Each call subscribes just
 * before its caller does, and marks earlier results as `waiting` before that caller hears of them.
 *
 * @module
 */
import { Cause, Effect, Fiber, Option } from "effect"
import * as AsyncResult from "effect/reactivity/AsyncResult"
import * as Atom from "effect/reactivity/Atom"
import type { AtomRegistry } from "effect/reactivity/AtomRegistry"

/** The calls of one atom in one registry. */
class Results<A, E> {
  /** Ends the subscriptions of the calls whose results are still to be shown. */
  private readonly open = new Set<() => void>()
  private last: Fiber.Fiber<unknown> | undefined
  readonly registry: AtomRegistry

  constructor(registry: AtomRegistry) {
    this.registry = registry
  }

  add(
    atom: Atom.Atom<AsyncResult.AsyncResult<A, E>>,
    show: (result: AsyncResult.AsyncResult<A, E>) => void,
    call: Effect.Effect<A, E>,
  ): void {
    const markWaiting = (result: AsyncResult.AsyncResult<A, E>) => result.waiting || show(AsyncResult.waiting(result))
    const unsubscribe = this.registry.subscribe(atom, markWaiting, { immediate: true })
    this.open.add(unsubscribe)
    const earlier = this.last === undefined ? Effect.void : Fiber.await(this.last)
    const inTurn = Effect.map(Effect.tap(Effect.exit(call), earlier), (exit) => {
      if (!this.open.delete(unsubscribe)) return
      unsubscribe()
      show(AsyncResult.fromExit(exit))
    })
    this.last = Effect.runFork(inTurn)
  }

  /** The calls go on, but their results are not shown. */
  forget(): void {
    for (const unsubscribe of this.open) unsubscribe()
    this.open.clear()
    this.last = undefined
  }
}

/** Makes the atom of a call. It forgets its last result when `user` changes. */
export const atomOfCalls = <Argument, A, E>(
  user: Atom.Atom<unknown>,
  call: (argument: Argument, registry: AtomRegistry) => Effect.Effect<A, E>,
): Atom.AtomResultFn<Argument, A, E> => {
  type Result = AsyncResult.AsyncResult<A, E>
  const resultsAtom = Atom.readable(({ registry }) => new Results<A, E>(registry))
  const read = (get: Atom.AtomContext): Result => {
    const shown = () => Option.getOrElse(get.self<Result>(), () => AsyncResult.initial<A, E>())
    get.subscribe(user, () => get.setSelf(AsyncResult.initial(shown().waiting)))
    get(resultsAtom)
    return shown()
  }
  // `Atom.keepAlive` and its like copy an atom, so `this` is the one that has been set.
  return Atom.writable(read, function (this: Atom.Atom<Result>, context, argument) {
    const results = context.get(resultsAtom)
    if (argument !== Atom.Reset && argument !== Atom.Interrupt) {
      return results.add(this, (result) => context.setSelf(result), call(argument, results.registry))
    }
    results.forget()
    context.setSelf(argument === Atom.Reset ? AsyncResult.initial() : AsyncResult.failure(Cause.interrupt()))
  })
}
