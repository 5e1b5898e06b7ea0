/**
 * Makes the atoms of one client.
 *
 * @module
 */
import { Context, Effect, Fiber, Layer, Option, Scope, Stream } from "effect"
import * as AsyncResult from "effect/reactivity/AsyncResult"
import * as Atom from "effect/reactivity/Atom"
import { checkOptions } from "../internal/options.ts"
import type { Page, Paging } from "../model/Table.ts"
import * as Live from "../replicated/client/live/Live.ts"
import { Reader } from "../replicated/client/live/readers.ts"
import { liveQueries } from "../replicated/client/live/sources.ts"
import { ReplicatedClient } from "../replicated/client/ReplicatedClient.ts"
import { Display, type Update } from "./Display.ts"

/** The atom of a live query. It is `waiting` until its first answer, and while it shows an optimistic update. */
export type LiveAtom<A, E> = Atom.Atom<AsyncResult.AsyncResult<A, E>>

/** The options of a call. */
export interface CallOptions<Argument> {
  /**
   * Says how live atoms will look after the call. They look so at once, until their answers include the call or it has failed.
   * A function for `update` may run several times. Such calls go out one at a time. Default: atoms wait for their answers.
   */
  readonly optimistic?: (
    argument: Argument,
    update: <A, E>(atom: LiveAtom<A, E>, f: (value: A) => NoInfer<A>) => void,
  ) => void
}

/** Makes atoms. Equal arguments make another atom, so keep it, or use `Atom.family`. */
export interface Atoms<R, LayerError = never> {
  /** Follows a live query. All such atoms change together, and show one moment. */
  readonly live: <A, E>(query: Stream.Stream<A, E, R>) => LiveAtom<A, E | LayerError>
  /** Follows `Live.pages`. Setting the atom loads more rows. */
  readonly pages: <Row, E>(
    query: (paging: Paging) => Stream.Stream<Page<Row>, E, R>,
    options: Live.PagesOptions,
  ) => Atom.Writable<AsyncResult.AsyncResult<Live.Pages<Row>, E | LayerError>, void>
  /** Makes a call whenever the atom is set. It succeeds once the live atoms show it, and goes on if the atom is dropped. */
  readonly call: <Argument, A, E>(
    call: (argument: Argument) => Effect.Effect<A, E, R>,
    options?: CallOptions<NoInfer<Argument>>,
  ) => Atom.AtomResultFn<Argument, A, E | LayerError>
  /** Why the live atoms may be out of date: no node can be reached, or none answers them. Otherwise it is `undefined`. */
  readonly outage: Atom.Atom<string | undefined>
}

/** What the atoms of a client share in one registry. */
class Shared extends Context.Service<Shared, { readonly display: Display; readonly scope: Scope.Scope }>()(
  "@synod/synod/atom/Shared",
) {}

const layerShared = Layer.effect(Shared, Effect.map(Scope.Scope, (scope) => ({ display: new Display(scope), scope })))

type Runtime<R, E> = Atom.AtomRuntime<R | ReplicatedClient | Shared, E>

/** The atoms that `live` and `pages` have made. */
const made = new WeakSet<object>()

/** Runs a stream for as long as an atom is in use. Unlike Effect's atom of a stream, it does not mark answers as `waiting`. */
const follow = <A, E, R, LayerError>(
  runtime: Runtime<R, LayerError>,
  stream: Stream.Stream<A, E, R | ReplicatedClient>,
  atom: () => object,
) =>
(get: Atom.AtomContext): AsyncResult.AsyncResult<A, E | LayerError> => {
  const [built, previous] = [get(runtime), get.self<AsyncResult.AsyncResult<A, E | LayerError>>()]
  if (built._tag === "Failure") return AsyncResult.failure(built.cause)
  let latest = AsyncResult.waitingFrom(previous)
  if (built._tag === "Initial") return latest
  const { display } = Context.get(built.value, Shared)
  const answer = (result: typeof latest) => Effect.sync(() => display.answer(atom(), latest = result))
  const unmount = display.mount(atom(), latest, (result) => get.setSelf(result))
  const fiber = Stream.runForEach(stream, (value) => answer(AsyncResult.success(value))).pipe(
    Effect.catchCause((cause) => answer(AsyncResult.failureWithPrevious(cause, { previous: Option.some(latest) }))),
    Effect.runForkWith(Context.add(built.value, Reader, atom())),
  )
  get.addFinalizer(() => {
    fiber.interruptUnsafe()
    unmount()
  })
  return latest
}

const updatesOf = <Argument>({ optimistic }: CallOptions<Argument>, argument: Argument): ReadonlyArray<Update> => {
  const updates: Array<Update> = []
  optimistic?.(argument, (atom, f) => {
    if (!made.has(atom)) throw new TypeError("only an atom of live or pages takes an update; pass the one behind yours")
    // It gets only values of this atom.
    updates.push({ atom, apply: f as Update["apply"] })
  })
  return updates
}

const outages: Stream.Stream<string | undefined, never, ReplicatedClient> = Stream.unwrap(
  Effect.zipWith(
    ReplicatedClient,
    liveQueries,
    ({ outage }, { stall }) => Stream.zipLatestWith(outage, stall, (unreachable, stalled) => unreachable ?? stalled),
  ),
)

/** Makes the atoms of a client. The Layer also provides the client's part of any middleware. It is built at the first use, and stays. */
export const make = <R, E>(layer: Layer.Layer<R | ReplicatedClient, E>): Atoms<R | ReplicatedClient, E> => {
  const runtime: Runtime<R, E> = Atom.keepAlive(Atom.context()(Layer.provideMerge(Layer.fresh(layerShared), layer)))
  const live: Atoms<R | ReplicatedClient, E>["live"] = (query) => {
    const atom = Atom.readable(follow(runtime, query, (): object => atom))
    made.add(atom)
    return atom
  }
  return {
    live,
    pages: (query, options) => {
      const read = follow(runtime, Live.pages(query, options), (): object => atom)
      const atom: Atom.Writable<ReturnType<typeof read>, void> = Atom.writable(read, (context) => {
        const result = context.get(atom)
        if (AsyncResult.isSuccess(result)) Effect.runFork(result.value.loadMore)
      })
      made.add(atom)
      return atom
    },
    call: (call, options = {}) => {
      checkOptions("Atoms.call", options, { optimistic: "function" })
      const run = Effect.fnUntraced(function* (argument: Parameters<typeof call>[0]) {
        const [{ display, scope }, updates] = [yield* Shared, updatesOf(options, argument)]
        const own = Effect.suspend(() => call(argument))
        const whole = updates.length === 0 ? Effect.tap(own, display.caughtUp) : display.during(updates, own)
        return yield* Fiber.join(yield* Effect.forkIn(whole, scope, { startImmediately: true }))
      })
      return runtime.fn(run)
    },
    outage: Atom.map(runtime.atom(outages), AsyncResult.getOrElse(() => undefined)),
  }
}
