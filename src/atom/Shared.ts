/**
 * Runs the model of optimistic updates (`client/optimistic`) on Effect's client, for the atoms of one registry.
 *
 * @module
 */
import { Clock, Context, Effect, Fiber, FiberSet, Layer } from "effect"
import * as AsyncResult from "effect/reactivity/AsyncResult"
import * as Atom from "effect/reactivity/Atom"
import { type Call, Calls } from "../client/optimistic/Calls.ts"
import { Display, type Update } from "../client/optimistic/Display.ts"
import { caughtUp } from "../replicated/client/live/Live.ts"
import { IsAwaited } from "../replicated/client/live/readers.ts"
import { ReplicatedClient } from "../replicated/client/ReplicatedClient.ts"
import { UserTokens } from "../replicated/client/UserTokens.ts"
import { Line } from "./Line.ts"

/** The value of a live atom. */
export type Result = AsyncResult.AsyncResult<unknown, unknown>

/** What the atoms of a client share in one registry. Each atom is the `Reader` of its queries. */
export class Shared extends Context.Service<Shared, {
  /** Adds an atom, and returns a function that removes it. */
  readonly mount: (atom: object, earlier: Result | undefined, set: (result: Result) => void) => () => void
  readonly answer: (atom: object, result: Result) => void
  /** Shows updates at once, and runs a call in its turn, as the user who is signed in now. It succeeds once the atoms show it. */
  readonly call: <A, E, R>(
    updates: ReadonlyArray<Update<object, Result>>,
    call: Effect.Effect<A, E, R>,
  ) => Effect.Effect<A, E, R>
  /** Waits for another token. */
  readonly nextToken: Effect.Effect<void>
  /** Empties the atoms, and interrupts the last user's calls that wait for their turn. */
  readonly changeUser: () => void
}>()("@synod/synod/atom/Shared") {}

const inTurn = <A, E, R>({ fail, succeed, whenDue }: Call, call: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.callback<A, E, R>((resume) => whenDue((isWanted) => resume(isWanted ? call : Effect.interrupt))).pipe(
    Effect.onError(() => Effect.sync(fail)),
    Effect.tap(Effect.callback<void>((resume) => succeed(() => resume(Effect.void)))),
  )

const make = Effect.gen(function* () {
  const scope = yield* Effect.scope
  const fork = yield* FiberSet.makeRuntime<ReplicatedClient>()
  const client = yield* ReplicatedClient
  const line = new Line(client, yield* Clock.Clock)
  const { signIn } = client
  const asPresentUser: UserTokens["asPresentUser"] = (use) =>
    signIn instanceof UserTokens ? signIn.asPresentUser(use) : Effect.suspend(() => use(() => true))
  const start = (wait: Effect.Effect<void, never, ReplicatedClient>, then: () => void) => {
    const fiber = fork(Effect.map(wait, then))
    return () => fiber.interruptUnsafe()
  }
  const setters = new Map<object, (result: Result) => void>()
  const display = new Display<object, Result>({
    show: (changes) =>
      Atom.batch(() => {
        for (const { answer, isOptimistic, query } of changes) {
          setters.get(query)?.(isOptimistic ? AsyncResult.waiting(answer) : answer)
        }
      }),
    report: (error) => fork(Effect.logError("an optimistic update has thrown, and is left out", error)),
  })
  const calls = new Calls(display, {
    after: (delayMs, then) => start(Effect.sleep(delayMs), then),
    whenCurrent: (atoms, then) =>
      start(Effect.provideService(caughtUp, IsAwaited, (reader) => reader !== undefined && atoms.has(reader)), then),
  })
  return Shared.of({
    mount: (atom, earlier, set) => {
      const unmount = display.mount(atom, earlier)
      setters.set(atom, set)
      return () => {
        unmount()
        setters.delete(atom)
      }
    },
    answer: (atom, result) => display.answer(atom, result),
    call: (updates, call) =>
      asPresentUser((isOfFormerUser) => inTurn(calls.begin(updates, isOfFormerUser), line.join(call))).pipe(
        Effect.forkIn(scope, { startImmediately: true }),
        Effect.flatMap(Fiber.join),
      ),
    nextToken: signIn instanceof UserTokens ? Effect.andThen(signIn.next, Effect.yieldNow) : Effect.never,
    changeUser: () =>
      calls.changeUser(() => Atom.batch(() => setters.forEach((set) => set(AsyncResult.initial(true))))),
  })
})

export const layer: Layer.Layer<Shared, never, ReplicatedClient> = Layer.effect(Shared, make)
