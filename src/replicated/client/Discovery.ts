/**
 * Asks nodes for their status, and keeps a client's links in step with the members that they report.
 *
 * @module
 */
import { Clock, Effect, Result, Schedule } from "effect"
import type { Deadlines } from "../../internal/time/Deadlines.ts"
import * as Location from "../../model/Location.ts"
import * as View from "../../model/View.ts"
import { AskStatus, type Request, type Response, type Status } from "../wire/messages.ts"
import { nodeIn } from "../wire/urls.ts"
import { Unavailable } from "./errors.ts"
import { balancerRetryMs, maxBalancerRetries } from "./limits.ts"
import { type Expiring, InternalRequest, type PendingRequest } from "./PendingRequest.ts"
import type { NodeStatus } from "./ReplicatedClientService.ts"
import type { Link, LinkUser } from "./Link.ts"
import type { Route } from "./Route.ts"
import type { Transport } from "./Transport.ts"

/** Makes the transport to a node that a view names; `undefined` if the client does not need or understand its address. */
export type TransportTo = (contact: View.Contact) => Transport | undefined

/** Reaches the nodes of a view at their ports for clients. `reach` takes `HOST:PORT`. */
export const atClientPort = (reach: (address: string) => Transport): TransportTo => ({ address }) => {
  const location = Location.parse(address)
  const port = location && `${location.host}:${location.clientPort}`
  return port !== undefined && URL.canParse(`ws://${port}`) ? reach(port) : undefined
}

/**
 * Asks each connected node to report its next view. A client keeps links only to its given nodes until the cluster
 * changes for the first time. It returns to them when it has lost all others, because the cluster may have moved back.
 */
export class Discovery implements LinkUser {
  private view = 1
  private readonly discovered = new Set<Link>()
  /** The given links to addresses that the cluster has left. */
  private readonly retired = new Set<Link>()
  /** The links that have failed since one was last opened. */
  private readonly failed = new Set<Link>()
  private readonly links: Array<Link>
  private readonly routes: ReadonlyArray<Route>
  private readonly transportTo: TransportTo
  private readonly linkOf: (transport: Transport) => Link

  /** Changes `links` in place. `linkOf` makes a link that all other users of links listen to. */
  constructor(
    links: Array<Link>,
    routes: ReadonlyArray<Route>,
    transportTo: TransportTo,
    linkOf: (transport: Transport) => Link,
  ) {
    this.links = links
    this.routes = routes
    this.transportTo = transportTo
    this.linkOf = linkOf
    for (const link of links) link.addUser(this)
  }

  /** Adds links to the new nodes of a view, and drops those to addresses that the cluster has left. */
  hear(view: View.View): void {
    if (view.number <= this.view) return
    this.view = view.number
    const current = new Set(View.nodesOf(view).map((contact) => this.linkTo(contact)))
    const vacated = new Set(view.vacated.map((contact) => this.transportTo(contact)?.address))
    const gone = this.links.filter((link) =>
      !current.has(link) && (this.discovered.has(link) || vacated.has(link.address))
    )
    for (const link of gone) {
      this.links.splice(this.links.indexOf(link), 1)
      if (!this.discovered.delete(link)) this.retired.add(link)
    }
    for (const route of this.routes) route.enter(view)
    for (const link of gone) link.drop("it has left the cluster")
  }

  /** Forgets the number of the latest view. A restored cluster counts its views from 1. */
  startOver(): void {
    this.view = 1
  }

  /** Whether this is a discovered link to a node that the client also reaches by an address that it was given. */
  isAlias(link: Link): boolean {
    const { discovered, links } = this
    return discovered.has(link) &&
      links.some((other) => !discovered.has(other) && other.isOpen && other.node === link.node)
  }

  /** Whether a given link leads to its node by another address than the node's own. */
  isProxied(link: Link, view: View.View): boolean {
    const contact = View.nodesOf(view).find(({ node }) => node === link.node)
    const own = contact && this.transportTo(contact)?.address
    const plain = (address: string) => address.replace(/^\w+:\/\/|\/$/g, "").replace(/^localhost:/, "127.0.0.1:")
    return !this.discovered.has(link) && own !== undefined && plain(own) !== plain(link.address)
  }

  /** How many addresses the client was given. */
  get given(): number {
    return this.links.length - this.discovered.size + this.retired.size
  }

  opened(link: Link): void {
    this.failed.clear()
    link.ask(new InternalRequest((id) => AskStatus({ id, afterView: this.view })), this)
  }

  take(link: Link, _pending: PendingRequest, response: Response): void {
    if (response._tag !== "Status" || response.view === undefined) return
    this.hear(response.view)
    if (link.isOpen) this.opened(link)
  }

  lost(link: Link): void {
    const { failed, links, retired } = this
    if (retired.size === 0 || !links.includes(link)) return
    failed.add(link)
    if (!links.every((one) => failed.has(one))) return
    const back = [...retired].filter((old) => links.every(({ address }) => address !== old.address))
    if (back.length === 0) return
    for (const old of back) {
      retired.delete(old)
      // A route that was made after the link was retired does not listen to it yet.
      for (const route of this.routes) route.listen(old)
    }
    links.push(...back)
    // If the cluster has not moved, the same view retires them again.
    this.view = Math.max(1, this.view - 1)
  }

  private linkTo(contact: View.Contact): Link | undefined {
    const transport = this.transportTo(contact)
    if (transport === undefined) return undefined
    let link = this.links.find(({ address }) => address === transport.address)
    if (link === undefined) {
      link = this.linkOf(transport)
      link.addUser(this)
      this.links.push(link)
      this.discovered.add(link)
    }
    if (!link.isOpen) link.node = contact.node
    return link
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// Asks nodes for their status.

const failAt = ({ address }: Link, problem: string) =>
  Effect.fail(new Unavailable({ problem: `${address}: ${problem}` }))

/** Sends one request to a link's node. Fails as soon as the link turns out to be broken. */
export const askOnce = (
  link: Link,
  deadlines: Deadlines<Expiring>,
  request: (id: number) => Request,
): Effect.Effect<Response, Unavailable> =>
  Effect.callback((resume) => {
    const pending = new InternalRequest(request)
    const stop = () => {
      pending.end()
      deadlines.stop(expiring)
      ignore()
    }
    const finish = (outcome: Effect.Effect<Response, Unavailable>) => {
      stop()
      resume(outcome)
    }
    const fail = (problem: string) => finish(failAt(link, problem))
    const expiring: Expiring = { expire: () => fail("no answer came in time") }
    const user: LinkUser = {
      opened: () => link.ask(pending, user),
      lost: (_, problem) =>
        typeof problem === "string"
          ? fail(problem)
          : finish(Effect.fail(new Unavailable({ problem: problem.message }))),
      take: (_link, _pending, response) => finish(Effect.succeed(response)),
    }
    const ignore = link.addUser(user)
    deadlines.start(expiring)
    if (link.isOpen) link.ask(pending, user)
    else link.open()
    return Effect.sync(stop)
  })

/** The status of a link's node. */
export const probe = (
  link: Link,
  deadlines: Deadlines<Expiring>,
  wishes?: Omit<AskStatus, "_tag" | "id">,
): Effect.Effect<Status, Unavailable> =>
  Effect.flatMap(
    askOnce(link, deadlines, (id) => AskStatus({ id, ...wishes })),
    (response) =>
      response._tag === "Status"
        ? Effect.succeed(response)
        : failAt(link, response._tag === "Invalid" ? response.problem : `it answered ${response._tag}`),
  )

/** How long to wait for a node that the cluster has left. Its machine may well be gone. */
const formerNodeTimeout = "1 second"

/** The ways in which a client asks its nodes. */
export interface Prober {
  readonly ask: (link: Link) => Effect.Effect<Status, Unavailable>
  /** If `ask` fails, this may still get the status of a node that the client must not learn from. */
  readonly askAnyway: (link: Link) => Effect.Effect<Status, Unavailable> | undefined
  readonly isRefused: (link: Link) => boolean
}

/** The status of a node whose link was dropped, if it still runs. */
const probeFormer = (link: Link, { ask }: Prober): Effect.Effect<ReadonlyArray<NodeStatus>> => {
  const twin = link.twin()
  return ask(twin).pipe(
    Effect.timeout(formerNodeTimeout),
    Effect.match({
      onSuccess: (status) => [{ address: link.address, status: Result.succeed(status) }],
      onFailure: () => [],
    }),
    Effect.ensuring(Effect.sync(() => twin.close())),
  )
}

/** Links to the nodes that have not answered, if the client has a proxy in place of the address of each. */
const behindProxy = (found: ReadonlyMap<Link, NodeStatus>, discovery: Discovery): ReadonlyArray<Link> => {
  const answers = [...found].flatMap(([link, { status }]) =>
    Result.isSuccess(status) ? [{ link, ...status.success }] : []
  )
  for (const { link, view } of answers) {
    const { forwardedTo } = link.transport
    if (view === undefined || forwardedTo === undefined || nodeIn(link.address) !== undefined) continue
    if (discovery.given >= view.members.length || !discovery.isProxied(link, view)) continue
    const others = View.nodesOf(view).filter(({ node }) => answers.every((answer) => answer.node !== node))
    return others.map(({ node }) => Object.assign(link.twin(forwardedTo(node)), { node }))
  }
  return []
}

/** A balancer may choose a dead node. The pauses vary, so that attempts do not fall into step with a round robin. */
const askBalancer = Effect.fnUntraced(function* (link: Link, { ask, isRefused }: Prober) {
  const endMs = (yield* Clock.currentTimeMillis) + balancerRetryMs
  return yield* Effect.retry(ask(link), {
    schedule: Schedule.jittered(Schedule.spaced("20 millis")),
    times: maxBalancerRetries,
    while: () => Effect.map(Clock.currentTimeMillis, (nowMs) => nowMs < endMs && !link.isOpen && !isRefused(link)),
  })
})

/** The status of every node, including those that the answers reveal, and those that turn out to have left but still run. */
export const probeAll = (
  links: ReadonlyArray<Link>,
  prober: Prober,
  discovery: Discovery | undefined,
): Effect.Effect<ReadonlyArray<NodeStatus>> =>
  Effect.gen(function* () {
    const { ask, askAnyway, isRefused } = prober
    const found = new Map<Link, NodeStatus>()
    const missing = () => links.filter((link) => !found.has(link))
    const mayBeBalanced = (link: Link) =>
      nodeIn(link.address) !== undefined ||
      (discovery !== undefined && links.length === 1 && link.transport.forwardedTo !== undefined)
    const note = Effect.fnUntraced(function* (link: Link) {
      const askedMs = yield* Clock.currentTimeMillis
      const status = yield* Effect.result(mayBeBalanced(link) ? askBalancer(link, prober) : ask(link))
      const [clockMs, answeredMs] = [Result.getOrUndefined(status)?.clockMs, yield* Clock.currentTimeMillis]
      const again = Result.isFailure(status) ? askAnyway(link) : undefined
      const shown = again === undefined ? status : yield* Effect.result(again)
      found.set(link, {
        address: link.address,
        status: shown,
        ...Result.isFailure(shown) && isRefused(link) && { isRefused: true },
        ...clockMs !== undefined && { aheadMs: { least: clockMs - answeredMs, most: clockMs - askedMs } },
      })
      const view = Result.getOrUndefined(status)?.view
      if (view !== undefined) discovery?.hear(view)
    })
    while (missing().length > 0) yield* Effect.forEach(missing(), note, { concurrency: "unbounded" })
    const dropped = [...found.keys()].filter((link) => !links.includes(link))
    const forwarded = discovery === undefined ? [] : behindProxy(found, discovery)
    const noteOnce = (link: Link) => Effect.ensuring(note(link), Effect.sync(() => link.close()))
    yield* Effect.forEach(forwarded, noteOnce, { concurrency: "unbounded" })
    const direct = links.filter((link) =>
      !discovery?.isAlias(link) && forwarded.every(({ node }) => node !== link.node)
    )
    const current = [...direct, ...forwarded].flatMap((link) => found.get(link) ?? [])
    const former = yield* Effect.forEach(dropped, (link) => probeFormer(link, prober), { concurrency: "unbounded" })
    return [...current, ...former.flat()]
  })
