/**
 * Makes the atoms of one client.
 *
 * @module
 */
import { Context, Effect, Layer, Option, Scheduler, Stream } from "effect"
import * as AsyncResult from "effect/reactivity/AsyncResult"
import * as Atom from "effect/reactivity/Atom"
import * as AtomRegistry from "effect/reactivity/AtomRegistry"
import { Kept } from "../client/optimistic/Kept.ts"
import type { Update } from "../client/optimistic/Display.ts"
import { checkOptions } from "../internal/options.ts"
import type { Page, Paging } from "../model/Table.ts"
import * as Live from "../replicated/client/live/Live.ts"
import { Reader } from "../replicated/client/live/readers.ts"
import { liveQueries } from "../replicated/client/live/sources.ts"
import { ReplicatedClient } from "../replicated/client/ReplicatedClient.ts"
import * as SignIn from "../replicated/client/SignIn.ts"
import * as Shared from "./Shared.ts"
import { atomOfCalls } from "./results.ts"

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
  /**
   * Makes a call whenever the atom is set. It succeeds once the live atoms show it, and goes on if the atom is dropped. The atom
   * shows the results of overlapping calls in their order, and the promise of each gets its own. A call keeps the user who was signed
   * in when the atom was set, and the arrays and plain objects of its argument as they were then.
   */
  readonly call: <Argument, A, E>(
    call: (argument: Argument) => Effect.Effect<A, E, R>,
    options?: CallOptions<NoInfer<Argument>>,
  ) => Atom.AtomResultFn<Argument, A, E | LayerError>
  /** Why the live atoms may be out of date: no node can be reached, or none answers them. Otherwise it is `undefined`. */
  readonly outage: Atom.Atom<string | undefined>
}

type Runtime<R, E> = Atom.AtomRuntime<R | ReplicatedClient | Shared.Shared, E>

/** How long a client stays open after its last use. A server that renders a page never disposes of its registry. */
const idleTime = "2 seconds"

/** The atom that runs the query, for each atom of `live` and `pages`. The key is its `read`, which its copies share. */
const runners = new WeakMap<object, object>()

/** `Atom.keepAlive` and its like copy an atom. Users get a derived one, so that all its copies follow one query. */
const derived = <A, Runner extends Atom.Atom<A>>(runner: Runner & Atom.Atom<A>) => {
  const atom = Atom.transform<Runner, A>(runner, (get) => get<A>(runner), { initialValueTarget: runner })
  runners.set(atom.read, runner)
  return atom
}

/** Runs a stream for as long as an atom is in use. Unlike Effect's atom of a stream, it does not mark answers as `waiting`. */
const follow = <A, E, R, LayerError>(
  runtime: Runtime<R, LayerError>,
  user: Atom.Atom<unknown>,
  stream: Stream.Stream<A, E, R | ReplicatedClient>,
  atom: () => object,
) =>
(get: Atom.AtomContext): AsyncResult.AsyncResult<A, E | LayerError> => {
  const built = get(runtime)
  if (built._tag === "Failure") return AsyncResult.failure(built.cause)
  const previous = get.self<AsyncResult.AsyncResult<A, E | LayerError>>()
  const first = AsyncResult.waitingFrom(previous)
  if (built._tag === "Initial") return first
  // Each user has a query of their own.
  get(user)
  const shared = Context.get(built.value, Shared.Shared)
  const answer = (result: typeof first) => Effect.sync(() => shared.answer(atom(), result))
  // A value that is waiting may have updates on top, which must not be applied twice.
  const earlier = Option.exists(previous, ({ waiting }) => !waiting) ? first : undefined
  const unmount = shared.mount(atom(), earlier, (result) => get.setSelf(result))
  const fiber = Stream.runForEach(stream, (value) => answer(AsyncResult.success(value))).pipe(
    // Without the last value, which may be that of a user who has signed out.
    Effect.tapCause((cause) => answer(AsyncResult.failure(cause))),
    // The failure may be due to the token.
    Effect.tapError(() => shared.nextToken),
    Effect.eventually,
    Effect.ignoreCause,
    // A long answer must reach the page in the same task as the others of its moment.
    Effect.provideService(Scheduler.PreventSchedulerYield, true),
    Effect.runForkWith(Context.add(built.value, Reader, atom())),
  )
  get.addFinalizer(() => {
    fiber.interruptUnsafe()
    unmount()
  })
  return first
}

const updatesOf = <Argument>({ optimistic }: CallOptions<Argument>, argument: Argument) => {
  const updates: Array<Update<object, Shared.Result>> = []
  optimistic?.(argument, (atom, f) => {
    const query = runners.get(atom.read)
    if (query === undefined) {
      throw new TypeError("only an atom of live or pages takes an update; pass the one behind yours")
    }
    // It gets only values of this atom.
    updates.push({ query, apply: AsyncResult.map(f as (value: unknown) => unknown) })
  })
  return updates
}

const newUsers: Stream.Stream<number, never, ReplicatedClient | Shared.Shared> = Stream.tap(
  Stream.drop(SignIn.users, 1),
  () => Shared.Shared.useSync(({ changeUser }) => changeUser()),
)

const outages: Stream.Stream<string | undefined, never, ReplicatedClient> = Stream.unwrap(
  Effect.zipWith(
    ReplicatedClient,
    liveQueries,
    ({ outage }, { stall }) => Stream.zipLatestWith(outage, stall, (unreachable, stalled) => unreachable ?? stalled),
  ),
)

/**
 * Makes the atoms of a client. The Layer also provides the client's part of any middleware. It is built at the first use, and
 * closed a few seconds after the last.
 */
export const make = <R, E>(layer: Layer.Layer<R | ReplicatedClient, E>): Atoms<R | ReplicatedClient, E> => {
  const whole = Layer.provideMerge(Layer.fresh(Shared.layer), layer)
  const runtime: Runtime<R, E> = Atom.setIdleTTL(Atom.context()(whole), idleTime)
  const user = Atom.map(runtime.atom(newUsers), AsyncResult.getOrElse(() => undefined))
  return {
    live: (query) => {
      const atom = Atom.readable(follow(runtime, user, query, (): object => atom))
      return derived(atom)
    },
    pages: (query, options) => {
      const read = follow(runtime, user, Live.pages(query, options), (): object => atom)
      const atom: Atom.Writable<ReturnType<typeof read>, void> = Atom.writable(read, (context) => {
        const result = context.get(atom)
        if (AsyncResult.isSuccess(result)) Effect.runFork(result.value.loadMore)
      })
      return derived(atom)
    },
    call: (call, options = {}) => {
      checkOptions("Atoms.call", options, { optimistic: "function" })
      const run = Effect.fnUntraced(
        function* (argument: Kept<Parameters<typeof call>[0]>, registry: AtomRegistry.AtomRegistry) {
          yield* AtomRegistry.mount(registry, runtime)
          const context = yield* AtomRegistry.getResult(registry, runtime)
          const own = Effect.suspend(() => call(argument.value))
          const shown = Context.get(context, Shared.Shared).call(updatesOf(options, argument.value), own)
          return yield* Effect.provideContext(shown, context)
        },
        Effect.scoped,
      )
      return atomOfCalls(user, (argument, registry) => run(new Kept(argument), registry))
    },
    outage: Atom.map(runtime.atom(outages), AsyncResult.getOrElse(() => undefined)),
  }
}
