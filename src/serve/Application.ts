/**
 * What an author's program runs on a node besides the handlers of its services: middleware, HTTP routes and background
 * work.
 *
 * @module
 */
import {
  Clock,
  Context,
  Deferred,
  Effect,
  Fiber,
  type FileSystem,
  Layer,
  type Path,
  Predicate,
  type Scope,
  Stream,
} from "effect"
import type * as Etag from "effect/http/Etag"
import type * as HttpPlatform from "effect/http/HttpPlatform"
import type * as HttpRouter from "effect/http/HttpRouter"
import { Timers } from "../internal/time/Timers.ts"
import type { NodeId } from "../model/NodeId.ts"
import { liveQueries } from "../replicated/client/live/sources.ts"
import { InvalidReplica, ReplicatedClient, type ReplicatedClientService } from "../replicated/mod.ts"
import * as Guards from "../replicated/replica/admission/Guards.ts"
import { Election, type ElectionError } from "../services/election/Election.ts"
import { nameLength } from "../services/limits.ts"
import { workers } from "../services/workers.ts"
import type { Services } from "./services.ts"

/** One run of a singleton. */
export interface Run {
  /**
   * A fencing token, higher than that of every earlier run. A node that was paused may act after its run is over. So send
   * the token along, and let the receiver refuse one that is lower than the highest it has seen.
   */
  readonly token: number
  /** The node on which it runs. */
  readonly node: NodeId
}

/**
 * Work that runs on one node at a time. It is interrupted when its node stops or may have lost its lease, and then starts
 * on another node. If it fails, it is logged and starts again. If it returns, its scope stays open, and it runs again only
 * after such a move.
 */
export type Singleton = (run: Run) => Effect.Effect<unknown, unknown, ReplicatedClient | Scope.Scope>

/** The services that routes and their handlers may use. */
export type RouteServices =
  | ReplicatedClient
  | FileSystem.FileSystem
  | Path.Path
  | HttpPlatform.HttpPlatform
  | Etag.Generator

/** A layer that adds routes to Effect's `HttpRouter`, such as `HttpRouter.add("GET", "/", page)`. */
export type Routes = Layer.Layer<
  never,
  unknown,
  | HttpRouter.HttpRouter
  | RouteServices
  | HttpRouter.Request<"Requires" | "GlobalRequires", RouteServices>
  | HttpRouter.Request<"Error" | "GlobalError", unknown>
>

/** Background work and routes. Give every node the same. */
export interface Application {
  /** Work that runs on one node at a time, by its name. Default: none. */
  readonly singletons?: { readonly [name: string]: Singleton } | undefined
  /** HTTP routes on the port for clients. They need the nodes' token, if there is one. Default: none. */
  readonly routes?: Routes | undefined
  /**
   * Routes that need no token, such as a web page. Their client may do everything, so they must check their callers
   * themselves. Default: none.
   */
  readonly openRoutes?: Routes | undefined
}

/** The election that decides where a singleton runs. */
const electionOf = (singleton: string): string => `singleton/${singleton}`

/** The first fault in the options, with its cure; `undefined` if there is none. */
export const problemWith = ({ singletons = {}, ...rest }: Application): string | undefined => {
  const example = "({ token }) => effect"
  if (!Predicate.isObject(singletons)) {
    return `the option "singletons" must be an object, such as { outbox: ${example} }`
  }
  for (const [name, work] of Object.entries(singletons)) {
    if (!Predicate.isFunction(work)) return `the singleton "${name}" must be a function, such as ${example}`
    if (electionOf(name).length > nameLength.most) return `the name of the singleton "${name}" is too long: shorten it`
  }
  const wrong = (["routes", "openRoutes"] as const).find((name) => !Layer.isLayer(rest[name] ?? Layer.empty))
  return wrong && `the option "${wrong}" must be one Layer: combine several with Layer.mergeAll`
}

// ---------------------------------------------------------------------------------------------------------------------
// A client for the Layers of a node's author. The node builds those before it has a disk, so that a mistake in them leaves
// none behind. But only then can it make its client.

/** A client that stands in for the node's. */
export interface DeferredClient {
  /** Builds something with that client. Fails with `refuse` if the build waits for the cluster. */
  readonly build: <A, E, R>(
    effect: Effect.Effect<A, E, R>,
    refuse: (problem: string) => E,
  ) => Effect.Effect<A, E, Exclude<R, ReplicatedClient>>
  /** Requests to this client wait until the node has its own. */
  readonly client: ReplicatedClientService
  /** Lets the node's client take over. */
  readonly connect: Layer.Layer<never, never, ReplicatedClient>
}

const delegatingTo = (
  client: Effect.Effect<ReplicatedClientService>,
  made: () => ReplicatedClientService | undefined,
): Required<Omit<ReplicatedClientService, "partitions" | "signIn">> & ReplicatedClientService => {
  const queries = Effect.provideServiceEffect(liveQueries, ReplicatedClient, client)
  return {
    call: (procedure) => Effect.flatMap(client, ({ call }) => call(procedure)),
    query: (...request) => Effect.flatMap(client, ({ query }) => query(...request)),
    live: (procedure) => Stream.unwrap(Effect.map(client, ({ live }) => live(procedure))),
    liveQueries: {
      all: (begin) => Stream.unwrap(Effect.map(queries, ({ all }) => all(begin))),
      caughtUp: Effect.flatMap(queries, ({ caughtUp }) => caughtUp),
      stall: Stream.unwrap(Effect.map(queries, ({ stall }) => stall)),
    },
    watch: (...request) => Stream.unwrap(Effect.map(client, ({ watch }) => watch(...request))),
    status: Effect.flatMap(client, ({ status }) => status),
    outage: Stream.unwrap(Effect.map(client, ({ outage }) => outage)),
    get partitions() {
      return made()?.partitions
    },
  }
}

/** A Layer that has waited so long for the cluster needs it to finish. A fiber that it has forked may wait longer. */
const buildTimeout = "5 seconds"

const tooEarly = "a Layer waits for the cluster, but the node cannot start before that Layer is built; " +
  "call the cluster for each request, or in a fiber that the Layer forks"

/** Makes one for a node. */
export const makeDeferredClient: Effect.Effect<DeferredClient> = Effect.gen(function* () {
  const client = yield* Deferred.make<ReplicatedClientService>()
  let made: ReplicatedClientService | undefined
  return {
    build: (effect, refuse) =>
      Effect.flatMap(Deferred.make<void>(), (wanted) => {
        const asked = Effect.andThen(Deferred.succeed(wanted, undefined), Deferred.await(client))
        const refusal = Effect.delay(Effect.failSync(() => refuse(tooEarly)), buildTimeout)
        const built = Effect.provideService(effect, ReplicatedClient, delegatingTo(asked, () => made))
        return Effect.raceFirst(built, Effect.andThen(Deferred.await(wanted), refusal))
      }),
    client: delegatingTo(Deferred.await(client), () => made),
    connect: Layer.effectDiscard(Effect.flatMap(ReplicatedClient, (own) => Deferred.succeed(client, made = own))),
  } satisfies DeferredClient
})

const withMiddleware = Effect.fnUntraced(function* (id: NodeId, services: Services) {
  const [client, guards] = [yield* ReplicatedClient, yield* Guards.make({ id, services })]
  return services.map((service) => {
    const own = guards.get(service.name)
    if (own === undefined || (service.middleware === undefined && own.procedures.size === 0)) return service
    return { ...service, middleware: Layer.succeedContext(Context.add(own.context, ReplicatedClient, client)) }
  })
})

/** The services with their Layers built, ahead of the replica. Refuses one whose middleware has no implementation. */
export const buildMiddleware = (
  id: NodeId,
  services: Services,
  deferred: DeferredClient,
): Effect.Effect<Services, InvalidReplica, Scope.Scope> =>
  deferred.build(
    withMiddleware(id, services),
    (problem) => new InvalidReplica({ node: id, problem: `its middleware cannot start: ${problem}` }),
  )

// ---------------------------------------------------------------------------------------------------------------------
// Runs work on one node at a time. Every node campaigns for each singleton, and the master runs it.

/** The first and the longest pause between the campaigns of a node. Each failure in a row doubles it. */
const firstPauseMs = 250
const maxPauseMs = 15_000

/** How long a node that stops waits for its work to end and to resign. After that, the lease runs out by itself. */
const stopMs = 3000

/** Runs the work until it fails. Its finalizers run before the node resigns, and so before the next run starts. */
const perform = (work: Singleton, run: Run) =>
  Effect.logInfo(`starts here, with token ${run.token}`).pipe(
    Effect.andThen(() => work(run)),
    Effect.andThen(Effect.never),
    Effect.scoped,
    Effect.catchCause((cause) => Effect.logError("failed, and will start again", cause)),
  )

/** The node reports by itself that it reaches no majority. */
const logElectionError = (error: ElectionError) => {
  switch (error._tag) {
    case "LeaseLost":
      return Effect.logWarning("was interrupted, because this node could not renew its lease")
    case "Unavailable":
    case "OutcomeUnknown":
    case "SessionExpired":
      return Effect.logDebug(`waits for the cluster: ${error.message}`)
    default:
      return Effect.logWarning(`cannot start here: ${error.message}`)
  }
}

const campaign = Effect.fnUntraced(function* (name: string, work: Singleton, node: NodeId) {
  let pauseMs = firstPauseMs
  const term = Effect.fnUntraced(function* (token: number) {
    const startMs = yield* Clock.currentTimeMillis
    yield* perform(work, { token, node })
    const isInRow = (yield* Clock.currentTimeMillis) - startMs < maxPauseMs
    pauseMs = isInRow ? Math.min(2 * pauseMs, maxPauseMs) : firstPauseMs
  })
  while (true) {
    yield* Effect.catch(Election.campaign(electionOf(name), node)(({ token }) => term(token)), logElectionError)
    yield* Effect.sleep(pauseMs)
  }
}, (effect, name) => Effect.annotateLogs(effect, "singleton", name))

/** A worker needs no election, so it runs here until the node stops. */
const keepWorking = (name: string, work: Singleton, node: NodeId) =>
  Effect.scoped(Effect.suspend(() => work({ token: 0, node }))).pipe(
    Effect.catchCause((cause) => Effect.logError("failed, and will start again", cause)),
    Effect.andThen(Effect.sleep(maxPauseMs)),
    Effect.forever,
    Effect.annotateLogs("singleton", name),
  )

/** Takes part in running the singletons, from when the node is `ready` until the scope closes. */
export const runSingletons: (
  singletons: { readonly [name: string]: Singleton },
  node: NodeId,
  ready?: Effect.Effect<unknown>,
) => Effect.Effect<void, never, ReplicatedClient | Scope.Scope> = Effect.fnUntraced(
  function* (singletons, node, ready = Effect.void) {
    const run = ([name, work]: [string, Singleton]) => (workers.has(work) ? keepWorking : campaign)(name, work, node)
    const { after } = yield* Timers
    const tooLate = Effect.callback<void>((resume) => Effect.sync(after(stopMs, () => resume(Effect.void))))
    const all = Effect.forEach(Object.entries(singletons), run, { concurrency: "unbounded" })
    // Not a fiber of the scope, which would wait for it without a limit.
    yield* Effect.acquireRelease(
      Effect.forkDetach(Effect.interruptible(Effect.andThen(ready, all))),
      (fiber) => Effect.raceFirst(Fiber.interrupt(fiber), tooLate),
    )
  },
)
