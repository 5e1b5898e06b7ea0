/**
 * Makes a client of replicated services. All services used through it share one session, and one connection per node.
 *
 * @module
 */
import {
  Clock,
  Context,
  Duration,
  Effect,
  Exit,
  Metric,
  Option,
  PubSub,
  Random,
  Scope,
  Stream,
  SubscriptionRef,
} from "effect"
import { once } from "../../internal/memoize.ts"
import { Deadlines } from "../../internal/time/Deadlines.ts"
import { monotonicMs } from "../../internal/time/monotonicMs.ts"
import { Timers } from "../../internal/time/Timers.ts"
import * as JsonLength from "../../model/JsonLength.ts"
import type { NodeId } from "../../model/NodeId.ts"
import { inFlatMemory } from "../../runtime/AsyncContext.ts"
import type * as messages from "../wire/messages.ts"
import { isOfTransactions } from "../wire/envelopes.ts"
import { type Lane, Lanes, PendingCall, PendingQuery, type Procedure, Sessions } from "./calls.ts"
import { ClusterGuard } from "./ClusterGuard.ts"
import { Discovery, probe, probeAll, type Prober, type TransportTo } from "./Discovery.ts"
import { clientClosed } from "./errors.ts"
import { withFreshHeaders } from "./freshHeaders.ts"
import { balanced, indirect } from "./indirect.ts"
import { Subscriptions } from "./live/Subscriptions.ts"
import { answersTo, caughtUpAt, type Follow } from "./live/View.ts"
import { expireAll, type Expiring, InFlightLimiter } from "./PendingRequest.ts"
import type { Options } from "./ReplicatedClient.ts"
import type { ReplicatedClientService } from "./ReplicatedClientService.ts"
import { Link, type LinkUser } from "./Link.ts"
import { type Fork, Route } from "./Route.ts"
import type { ConnectTo, FullClient, Routing } from "./Routing.ts"
import { siblings } from "./siblings.ts"
import { SpareLanes } from "./SpareLanes.ts"
import { LongWaits, type OpenStream } from "./streams.ts"
import type { Transport } from "./Transport.ts"
import { UserTokens } from "./UserTokens.ts"
import { watch } from "./watches.ts"

const closed = Effect.fail(clientClosed)

/** A problem that comes and goes. Its stream ends with the scope. */
interface Report {
  /** Adds a source. The stream shows a problem while any source has one. */
  readonly reporter: () => (problem: string | undefined) => void
  readonly changes: Stream.Stream<string | undefined>
}

const makeReport = Effect.fnUntraced(function* (fork: Fork): Effect.fn.Return<Report, never, Scope.Scope> {
  const ref = yield* SubscriptionRef.make<string | undefined>(undefined)
  yield* Effect.addFinalizer(() => PubSub.shutdown(ref.pubsub))
  const problems: Array<string | undefined> = []
  const reporter: Report["reporter"] = () => {
    const at = problems.push(undefined) - 1
    return (problem) => {
      problems[at] = problem
      fork(SubscriptionRef.set(ref, problems.find((one) => one !== undefined)))
    }
  }
  return { reporter, changes: SubscriptionRef.changes(ref) }
})

/** While the user's token cannot be had, that is why queries wait, whatever their route has seen. */
const blaming = (tokens: UserTokens | undefined, { changes, reporter }: Report): Report => ({
  changes,
  reporter: () => {
    const report = reporter()
    return (problem) => report(problem && (tokens?.problem ?? problem))
  },
})

/**
 * Makes a client for one or more nodes. Without `routing`, it keeps to their cluster. When its scope closes, the client
 * closes its session and disconnects.
 */
export const make: (
  transports: ReadonlyArray<Transport>,
  options: Options,
  routing?: Routing,
) => Effect.Effect<ReplicatedClientService, never, Scope.Scope> = Effect.fnUntraced(
  function* (transports, options, routing) {
    const context = yield* Effect.context<never>()
    const inContext = <A>(effect: Effect.Effect<A, never, Scope.Scope>) =>
      Effect.flatMap(Effect.scope, (scope) => Effect.setContext(effect, Context.add(context, Scope.Scope, scope)))
    const stall = yield* makeReport(Effect.runForkWith(context))
    const tokens = options.userToken && (yield* UserTokens.make(options.userToken, stall.reporter()))
    const home = yield* ofCluster(transports, options, stall, tokens)
    const connect: ConnectTo = (others, own) => inContext(ofCluster(others, own, stall, tokens))
    const routed = routing === undefined ? home : yield* routing(home, connect)
    const all = withFreshHeaders(routed.liveQueries.all)
    const client: ReplicatedClientService = {
      ...routed,
      ...tokens?.tying(routed),
      live: (procedure) => Stream.flattenIterable(all((follow) => follow([procedure]))),
      liveQueries: { ...routed.liveQueries, all },
      signIn: tokens,
    }
    siblings.set(client.live, inContext(Effect.suspend(() => make(transports, options, routing))))
    return options.metrics ? yield* measured(client) : client
  },
  inFlatMemory,
)

/** Makes the client of one cluster. */
const ofCluster = Effect.fnUntraced(function* (
  transports: ReadonlyArray<Transport>,
  options: Options,
  stall: Report,
  tokens: UserTokens | undefined,
): Effect.fn.Return<FullClient, never, Scope.Scope> {
  const { isFirstNearest = false, timeout = "10 seconds" } = options
  const clock = yield* Clock.Clock
  const { after } = yield* Timers
  const fork = Effect.runForkWith(yield* Effect.context<never>())
  const first = isFirstNearest ? 0 : yield* Random.nextIntBetween(0, transports.length, { halfOpen: true })
  const outage = yield* makeReport(fork)
  const nodes = nodesOf(transports, first, options, { after, fork, onOutage: outage.reporter(), tokens })
  const deadlines = new Deadlines(Duration.toMillis(timeout), { after, nowMs: () => monotonicMs(clock) }, expireAll)
  const waits = new LongWaits(after, (warning) => fork(Effect.logWarning(warning)))
  const { close, requests } = requestsTo(nodes, deadlines, after, blaming(tokens, stall), waits)
  yield* Effect.addFinalizer(close)
  if (options.returnsToFirst && nodes.first !== undefined) {
    yield* Effect.forkScoped(keepTo(nodes.first, nodes, deadlines))
  }
  return { ...requests, ...tokens?.signing(requests, timeout), outage: outage.changes }
})

/** Brings the routes back to a link within a second, once its node takes calls again. */
const keepTo = Effect.fnUntraced(function* (link: Link, { any, leader }: Nodes, deadlines: Deadlines<Expiring>) {
  const takesCalls = Effect.match(probe(link, deadlines), {
    onFailure: () => false,
    onSuccess: (status) => status.leader === status.node,
  })
  while (true) {
    yield* Effect.sleep("1 second")
    const away = [leader, any].filter((route) => !route.isAt(link))
    if (away.length === 0 || !(yield* takesCalls)) continue
    for (const route of away) route.join(link)
  }
})

/** The procedures that Synod adds to a service, such as those for workers. */
const isOfSystem = (procedure: string): boolean => procedure.startsWith("_")

const lanesTo = ({ any, leader }: Nodes, deadlines: Deadlines<Expiring>, after: Timers["after"]) => {
  const makeLane = (route: Route): Lane => ({
    route,
    limiter: new InFlightLimiter(deadlines),
    sessions: new Sessions(leader, after),
  })
  const allSpares: Array<Lane> = []
  const withSpares = (route: Route): () => Lane => {
    const spares = new SpareLanes(() => makeLane(route), after)
    allSpares.push(...spares.all)
    return () => ({ ...makeLane(route), spares })
  }
  // Separate limits: reads continue while no leader takes calls, and stale reads while no leader confirms a read.
  const calls = new Lanes(withSpares(leader))
  const queries = new Lanes(withSpares(leader))
  const staleQueries = new Lanes(withSpares(any))
  // A node passes on the requests of its guests. They must not hold up its other ones, or fill their session.
  const guests = withSpares(leader)()
  // A worker that could not renew its leases would lose its attempts.
  const system = new Lanes(() => makeLane(leader))
  const lanes = () => [guests, ...system.all, ...calls.all, ...queries.all, ...staleQueries.all, ...allSpares]
  const laneOf = (request: Procedure, own: Lanes): Lane => {
    const { guest, payload, procedure } = request
    if (guest !== undefined) return own === staleQueries ? { ...guests, route: any } : guests
    if (isOfSystem(procedure) && own !== staleQueries) return system.withoutWait(JsonLength.of(payload))
    return isOfTransactions(request) ? own.withoutWait(JsonLength.of(payload)) : own.forPlain
  }
  return { calls, queries, staleQueries, lanes, laneOf }
}

/** Makes the requests of a client. `close` ends its sessions, fails what is under way, and disconnects. */
const requestsTo = (
  nodes: Nodes,
  deadlines: Deadlines<Expiring>,
  after: Timers["after"],
  stall: Report,
  waits: LongWaits,
) => {
  const { any, nearLeader } = nodes
  const { calls, laneOf, lanes, queries, staleQueries } = lanesTo(nodes, deadlines, after)
  const streams = new Set<OpenStream>()
  let isClosed = false
  // A page then needs one socket, and hears of its own writes from the node that has decided them.
  const subscriptions = once(() => new Subscriptions(nearLeader(), after, stall.reporter(), waits))
  const all = (begin: (follow: Follow) => void) =>
    Stream.suspend(() => isClosed ? Stream.fail(clientClosed) : answersTo(begin, subscriptions(), streams))
  const requests: Omit<FullClient, "outage"> = {
    call: (procedure) =>
      Effect.callback((resume) => {
        if (isClosed) return resume(closed)
        const { waitedMs } = procedure
        const pending = new PendingCall(procedure, laneOf(procedure, calls), resume)
        return waitedMs === undefined ? pending.enter() : pending.enterLate(deadlines.allowedMs - waitedMs, after)
      }),
    query: (procedure, consistency) =>
      Effect.callback((resume) => {
        if (isClosed) return resume(closed)
        const lane = laneOf(procedure, consistency === "stale" ? staleQueries : queries)
        return new PendingQuery(procedure, consistency, lane, resume).enter()
      }),
    live: (procedure) => Stream.flattenIterable(all((follow) => follow([procedure]))),
    liveQueries: {
      all,
      caughtUp: Effect.suspend(() => caughtUpAt(subscriptions())),
      stall: stall.changes,
    },
    watch: (service, from, options) =>
      Stream.suspend(() =>
        isClosed
          ? Stream.fail(clientClosed)
          : watch(options?.atLeader ? nearLeader() : any, { ...options, service, from }, streams, waits)
      ),
    status: nodes.status((link) => isClosed ? closed : probe(link, deadlines, { withTraffic: true })),
  }
  const disconnect = Effect.sync(() => {
    isClosed = true
    for (const stream of streams) stream.fail(clientClosed)
    for (const { limiter } of lanes()) limiter.close()
    expireAll(deadlines.stopAll())
    // A call may have opened a new session while the old ones were being closed.
    for (const { sessions } of lanes()) sessions.abandon()
    nodes.close()
  })
  const close = (): Effect.Effect<void> =>
    Effect.andThen(Effect.forEach(lanes(), ({ sessions }) => sessions.close, { discard: true }), disconnect)
  return { requests, close }
}

/** The routes of a client to the nodes of its cluster. They share one link per node. */
interface Nodes {
  /** The link of the first transport. */
  readonly first: Link | undefined
  readonly leader: Route
  readonly any: Route
  /** Any node will do, but the route prefers the one that answers calls. */
  readonly nearLeader: () => Route
  readonly status: (ask: Prober["ask"]) => ReplicatedClientService["status"]
  readonly close: () => void
}

interface NodesDependencies {
  readonly after: Timers["after"]
  readonly fork: Fork
  readonly onOutage: (problem: string | undefined) => void
  readonly tokens: UserTokens | undefined
}

/** The routes start at the transport with the index `first`. */
const nodesOf = (
  transports: ReadonlyArray<Transport>,
  first: number,
  { cluster, transportTo }: Options,
  { after, fork, onOutage, tokens }: NodesDependencies,
): Nodes => {
  const linkBy = (transport: Transport) => new Link(tokens?.around(transport) ?? transport, after)
  const addresses = () => links.map(({ address }) => address)
  const guard: ClusterGuard = new ClusterGuard(cluster, after, addresses, () => discovery?.startOver())
  const links: Array<Link> = transports.map((transport) =>
    linkBy(guard.guarded(balanced(transport, transports.length === 1, after)))
  )
  const unlisted: TransportTo = (contact) => {
    const transport = transportTo?.(contact)
    return transport && addresses().includes(transport.address) ? undefined : transport
  }
  const linkThrough = (by: Link, node: NodeId) => linkBy(indirect(node, by, unlisted, after))
  const leader = new Route(fork, links, first, "leader", linkThrough)
  const any = new Route(fork, links, first, "any")
  const routes = [leader, any]
  const outage = outageReporter(links, onOutage)
  for (const link of links) link.addUser(outage)
  const discovery = transportTo && new Discovery(links, routes, transportTo, (transport) => {
    const link = linkBy(guard.guarded(transport))
    for (const route of routes) route.listen(link)
    link.addUser(outage)
    return link
  })
  const status: Nodes["status"] = (ask) => {
    const askAnyway = ({ address }: Link) => {
      const transport = guard.toUndecided(address)
      const link = transport && new Link(transport, after)
      return link && Effect.ensuring(ask(link), Effect.sync(() => link.close()))
    }
    return probeAll(links, { ask, askAnyway, isRefused: ({ address }) => guard.isRefused(address) }, discovery)
  }
  const close = () => {
    for (const route of routes) route.close()
    for (const link of links) link.close()
  }
  return { first: links[0], leader, any, nearLeader: () => routes[2] ??= leader.accompany(), status, close }
}

/**
 * Reports when the client can reach no node. Calls with a deadline fail with the reason, but a watch may wait for ever,
 * and only this explains why. `tell` receives the reason, and `undefined` when a node can be reached again.
 */
const outageReporter = (links: ReadonlyArray<Link>, tell: (problem: string | undefined) => void): LinkUser => {
  /** The reason why each unreachable node is unreachable, since the client last reached one. */
  const problems = new Map<Link, string>()
  let told: string | undefined
  const say = (problem: string | undefined) => {
    if (problem === told) return
    told = problem
    tell(problem)
  }
  return {
    opened: () => {
      problems.clear()
      say(undefined)
    },
    lost: (link, problem) => {
      // A node that refuses the client can be reached.
      if (typeof problem !== "string") return void problems.delete(link)
      problems.set(link, problem)
      if (!links.every((link) => problems.has(link))) return
      say(links.map((link) => `${link.address}: ${problems.get(link)}`).join("; "))
    },
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// Metrics of a client's calls. They are optional.

/** Counts calls and queries by outcome: `Success`, `Failure`, `Died`, or the error. */
const counted = ({ procedure, service }: Procedure, outcome: string): Metric.Counter<number> =>
  Metric.counter("synod_calls_total", {
    description: "calls and queries of a client, by how they ended",
    incremental: true,
    attributes: { service, procedure, outcome },
  })

/** Times calls and queries, including all attempts. */
const timed = ({ procedure, service }: Procedure): Metric.Histogram<number> =>
  Metric.histogram("synod_call_seconds", {
    description: "time of a client's calls and queries in seconds",
    boundaries: Metric.exponentialBoundaries({ start: 1e-4, factor: 2, count: 18 }),
    attributes: { service, procedure },
  })

const outcomeOf = <E extends { readonly _tag: string }>(
  exit: Exit.Exit<messages.Exit | messages.Answered, E>,
): string => {
  if (Exit.isSuccess(exit)) return exit.value._tag === "Answered" ? exit.value.exit._tag : exit.value._tag
  return Option.match(Exit.findErrorOption(exit), { onNone: () => "Interrupted", onSome: ({ _tag }) => _tag })
}

/** Remembers the result of a function for each procedure and outcome. */
const remembered = <A>(make: (procedure: Procedure, outcome: string) => A): typeof make => {
  const made = new Map<string, A>()
  return (procedure, outcome) => {
    const name = `${procedure.service} ${procedure.procedure} ${outcome}`
    const known = made.get(name) ?? make(procedure, outcome)
    made.set(name, known)
    return known
  }
}

/** Adds metrics to a client. */
const measured: (client: ReplicatedClientService) => Effect.Effect<ReplicatedClientService> = Effect.fnUntraced(
  function* ({ call, query, ...client }) {
    const context = yield* Effect.context<never>()
    const clock = yield* Clock.Clock
    const counter = remembered(counted)
    const timer = remembered(timed)
    const observe = <A extends messages.Exit | messages.Answered, E extends { readonly _tag: string }>(
      procedure: Procedure,
      effect: Effect.Effect<A, E>,
    ): Effect.Effect<A, E> =>
      Effect.suspend(() => {
        const startedAt = clock.monotonicTimeNanosUnsafe()
        return Effect.onExit(effect, (exit) => {
          timer(procedure, "").updateUnsafe(Number(clock.monotonicTimeNanosUnsafe() - startedAt) / 1e9, context)
          counter(procedure, outcomeOf(exit)).updateUnsafe(1, context)
          return Effect.void
        })
      })
    return {
      ...client,
      call: (procedure) => observe(procedure, call(procedure)),
      query: (procedure, consistency) => observe(procedure, query(procedure, consistency)),
    }
  },
)
