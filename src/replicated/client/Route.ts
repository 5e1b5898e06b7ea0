/**
 * Gets a request to a node that can answer it. A `Route` chooses the node, and moves on when another one is better.
 *
 * @module
 */
import { type Duration, Effect, type Fiber, Number as Num, type Pull, Schedule } from "effect"
import type { NodeId } from "../../model/NodeId.ts"
import * as View from "../../model/View.ts"
import { isRefusalCode } from "../wire/codes.ts"
import { fullSessionCode, type Response, type Unavailable } from "../wire/messages.ts"
import { TokenRefused } from "./errors.ts"
import { LeaderSearch } from "./LeaderSearch.ts"
import type { Link, LinkUser } from "./Link.ts"
import type { Hindrance, PendingRequest } from "./PendingRequest.ts"

/** The reason given at a timeout when the client noticed no other problem. */
const unexplained = "no answer came in time; the node may be busy, or wait for the locks of a transaction"

/** Starts an effect that may take time. */
export type Fork = (effect: Effect.Effect<void>) => Fiber.Fiber<void>

/** Makes a link to a node with the help of an open link that can forward. */
export type LinkThrough = (by: Link, node: NodeId) => Link

/** How long the only connected node may be of no use, before a balancer gets the chance to choose another. */
const redialAfter = "1 second"

/** The pause of a request that must wait by itself, as when its actor moves. It is a quarter of its wait, within these bounds. */
const ownPauseMs = { minimum: 40, maximum: 500 }

/**
 * Sends requests to one node at a time. If that node cannot answer, or is slow to connect, the route moves. It goes at
 * once to a leader that a node names, and otherwise to the next node after a pause. The pauses grow until an answer
 * comes, and end early when a node reports a new leader or a connection opens.
 *
 * When the current node falls silent, the route moves on at once if any node can answer. If only the leader can, the
 * route waits until a node reports another leader: otherwise a leader that was merely held up would receive everything
 * twice.
 *
 * If none of the links leads to the leader, the route makes an indirect one. It drops that when a link does.
 *
 * Requests wait meanwhile. They fail if no node can be reached and at least one of them refuses the client's token.
 */
export class Route implements LinkUser {
  /** The live queries that are too costly to move without need. While there are any, it does not follow another route. */
  readonly pinnedBy: Set<object> = new Set()
  /** The latest problem since the last answer. */
  private latestProblem = unexplained
  /** The latest refusal of a request, and whether only that one had to wait. */
  private latestRefusal: { readonly problem: string; readonly isPause: boolean } | undefined
  /** The leader that a node has named last, since the last answer. */
  private referral: { readonly by: Link; readonly leader: NodeId } | undefined
  private readonly links: ReadonlyArray<Link>
  private current: Link | undefined
  private readonly waiting: Array<PendingRequest> = []
  private pausing: Fiber.Fiber<void> | undefined
  /** Sleeps for the next of the growing pauses. Without it, they start again with the shortest. */
  private nextPause: ((input: unknown) => Pull.Pull<Duration.Duration, never, Duration.Duration>) | undefined
  /**
   * Moves without a pause since the last answer. They are limited, because two nodes that name each other would send
   * the client back and forth.
   */
  private moves = 0
  /** The nodes that failed or refused the client since the client last reached one. */
  private readonly unusable = new Set<Link>()
  private refusal: TokenRefused | undefined
  /** Only on a route to the leader. */
  private readonly leaderSearch: LeaderSearch | undefined
  /** A leader that a node has reported. The route has not moved there yet. */
  private reportedLeader: NodeId | undefined
  /** The current node, if it has fallen silent and has not answered since. */
  private silentLink: Link | undefined
  private readonly fork: Fork
  private companion: Route | undefined
  private readonly linkThrough: LinkThrough | undefined
  /** A link that is not among `links`, while it is open or opening. */
  private indirect: Link | undefined
  /** The link with whose help the latest such link was made. */
  private helper: Link | undefined
  private redialing: Fiber.Fiber<void> | undefined

  /** A route over these links, to their leader or to any of them. It starts at the link with the index `first`. */
  constructor(fork: Fork, links: ReadonlyArray<Link>, first: number, to: "leader" | "any", linkThrough?: LinkThrough) {
    this.linkThrough = linkThrough
    this.fork = fork
    this.links = links
    this.current = links[first]
    this.leaderSearch = to === "leader" ? new LeaderSearch(links, (leader) => this.follow(leader)) : undefined
    for (const link of links) this.listen(link)
  }

  /** Listens to one of the links. Call it for each that is added later. */
  listen(link: Link): void {
    link.addUser(this)
    if (this.leaderSearch !== undefined) link.addUser(this.leaderSearch)
  }

  /** Handles a new view. If the current node is not a member of it, the route moves to the likely leader at once. */
  enter({ candidate, members }: View.View): void {
    const node = this.current?.node
    const stays = (this.at !== -1 || this.current === this.indirect) &&
      (node === undefined || View.find(members, node) !== undefined)
    if (stays || candidate === null) return
    this.pausing?.interruptUnsafe()
    this.moveTo(candidate)
  }

  /** Makes a second route that follows this one: whenever a node answers here, the second route moves to that node. */
  accompany(): Route {
    return this.companion = new Route(this.fork, this.links, Math.max(this.at, 0), "any")
  }

  /** Whether requests go to this link. */
  isAt(link: Link): boolean {
    return link === this.current
  }

  /** Moves to this link, with all requests that are under way. */
  join(link: Link): void {
    if (link === this.current) return
    const asked = this.current?.recall(this) ?? []
    this.pausing?.interruptUnsafe()
    this.listen(link)
    this.move(link)
    for (const pending of asked) this.retry(pending)
  }

  /** Why no answer comes. A node that is down must not hide that the leader is at none of the addresses. */
  get problem(): string {
    const { latestProblem, links, referral } = this
    if (referral === undefined || !referral.by.isOpen) return latestProblem
    const { by, leader } = referral
    if ([...links, this.indirect].some((link) => link?.isOpen && link.node === leader)) return latestProblem
    const claim = `${by.address}: "${leader}" leads, it says`
    if (this.indirect?.isSlow) {
      return `${claim}, but the connection to it hangs: look for a hung node, or a firewall between the nodes' ports for clients`
    }
    return this.helper === undefined && links.every(({ node }) => node !== undefined && node !== leader)
      ? `${claim}, and is none of the nodes given: add its URL`
      : `${claim}, and answers at none of the URLs given: if it runs at another one, add its URL` +
        (latestProblem === claim || latestProblem === unexplained ? "" : `; ${latestProblem}`)
  }

  /** Why no answer comes to one request. Its own refusal counts, whether others are answered or refused meanwhile. */
  hindranceOf({ refusedBy }: Partial<Pick<PendingRequest, "refusedBy">>): Hindrance {
    const { latestRefusal, problem } = this
    if (problem === latestRefusal?.problem) {
      return refusedBy ?? { problem: latestRefusal.isPause ? unexplained : problem }
    }
    return problem === unexplained ? refusedBy ?? { problem } : { problem }
  }

  /** Whether a request would leave at once. */
  get isOpen(): boolean {
    return this.pausing === undefined && this.current?.isOpen === true
  }

  private get at(): number {
    return this.links.findIndex((link) => link === this.current)
  }

  private get next(): Link | undefined {
    const { at, helper, links } = this
    return links[((at === -1 && helper !== undefined ? links.indexOf(helper) : at) + 1) % links.length]
  }

  /** Sends a request now, or as soon as a node is connected. */
  ask(pending: PendingRequest): void {
    if (pending.isOver) return
    const { current } = this
    if (this.isOpen) return current?.ask(pending, this)
    this.waiting.push(pending)
    if (this.pausing !== undefined || current === undefined) return
    current.open()
    if (current.isSlow) this.slow(current)
  }

  /** Sends a request again after an attempt without an answer. */
  retry(pending: PendingRequest): void {
    pending.doubt()
    this.askAgain(pending)
  }

  private askAgain(pending: PendingRequest): void {
    if (pending.isOver) return
    pending.lapse?.()
    this.ask(pending)
  }

  /** Handles a refusal that is not final. */
  private putOff(link: Link, pending: PendingRequest, { code, isPause = false, why }: Unavailable): void {
    const problem = `${link.address}: ${why}`
    pending.refusedBy = { problem, ...isRefusalCode(code) && { code } }
    if (isPause) {
      this.latestProblem = problem
      this.askLater(pending)
    } else {
      this.leave(link, problem, "busy")
      this.askAgain(pending)
    }
    if (this.latestProblem === problem) this.latestRefusal = { problem, isPause }
  }

  private askLater(pending: PendingRequest): void {
    const pauseMs = Num.clamp(pending.pausedMs / 4, ownPauseMs)
    pending.pausedMs += pauseMs
    this.fork(Effect.delay(Effect.sync(() => this.askAgain(pending)), pauseMs))
  }

  /** Handles a response to a request of this route. */
  take(link: Link, pending: PendingRequest, response: Response): void {
    switch (response._tag) {
      case "NotLeader":
        this.referral = response.leader === null ? undefined : { by: link, leader: response.leader }
        this.redirect(link, response.leader)
        return this.askAgain(pending)
      case "Unavailable":
        if (response.isFinal === true) return pending.answer(response)
        if (response.code === fullSessionCode && pending.leaveFullSession?.() === true) return
        return this.putOff(link, pending, response)
      case "Unknown":
        this.leave(link, `${link.address}: ${response.why ?? "the leader changed"}`)
        return this.retry(pending)
      default:
        this.moves = 0
        this.referral = undefined
        if (this.latestProblem !== unexplained) this.recover()
        if (link === this.current && this.companion?.pinnedBy.size === 0) this.companion.join(link)
        pending.answer(
          response._tag === "Invalid" && response.reason === "Token"
            ? new TokenRefused({ address: link.address, isShown: false })
            : response,
        )
    }
  }

  /** Leaves a node that refuses a request after its timeout. Otherwise a client could stay at a cut-off node for good. */
  late(link: Link, response: Response): void {
    if (response._tag === "Unknown" || (response._tag === "Unavailable" && !response.isFinal && !response.isPause)) {
      this.leave(link, `${link.address}: ${response.why ?? "the leader changed"}`, "busy")
    }
  }

  /** An answer came after a problem, so the search for a node is over. */
  private recover(): void {
    this.latestProblem = unexplained
    this.nextPause = undefined
    this.leaderSearch?.end()
    this.reportedLeader = undefined
    this.silentLink = undefined
    this.redialing?.interruptUnsafe()
    this.redialing = undefined
  }

  /** Stops moving. */
  close(): void {
    this.indirect?.close()
    this.redialing?.interruptUnsafe()
    this.pausing?.interruptUnsafe()
  }

  opened(link: Link): void {
    this.unusable.clear()
    this.refusal = undefined
    const replaced = this.indirect !== link && this.indirect?.node === link.node ? this.indirect : undefined
    if (this.waiting.length > 0 || (replaced !== undefined && replaced === this.current)) {
      this.pausing?.interruptUnsafe()
      this.move(link)
    }
    replaced?.drop("another link leads to its node")
  }

  slow(link: Link): void {
    const before = link.lastProblem === undefined ? "" : `, and the last time ${link.lastProblem}`
    this.leave(link, `${link.address}: it is slow to connect${before}`)
  }

  silent(link: Link): void {
    if (link !== this.current || this.pausing !== undefined) return
    const problem = `${link.address}: nothing is heard of it`
    if (this.leaderSearch === undefined) {
      const asked = link.recall(this)
      this.leave(link, problem)
      for (const pending of asked) this.retry(pending)
      return
    }
    this.latestProblem = problem
    this.silentLink = link
    this.leaderSearch.start(link)
    this.connectAfter(link)
  }

  lost(link: Link, problem: string | TokenRefused): void {
    if (link === this.indirect) this.indirect = undefined
    const isRefusal = typeof problem !== "string"
    this.leave(link, isRefusal ? problem.message : `${link.address}: ${problem}`)
    if (this.links.includes(link)) this.unusable.add(link)
    if (isRefusal) this.refusal = problem
    if (this.refusal !== undefined && this.links.every((link) => this.unusable.has(link))) this.refuse(this.refusal)
    if (this.silentLink !== undefined && this.pausing === undefined) this.connectAfter(link)
  }

  /**
   * Connects to one more of the nodes that follow this one, up to the current node. Only connected nodes can report
   * another leader.
   */
  private connectAfter(link: Link): void {
    const { at, links } = this
    const others = at === -1 ? links : [...links.slice(at + 1), ...links.slice(0, at)]
    others.slice(others.indexOf(link) + 1).find(({ isOpen, isSlow }) => !isOpen && !isSlow)?.open()
  }

  /** Fails all waiting requests. Later requests try all nodes again. */
  private refuse(refusal: TokenRefused): void {
    this.unusable.clear()
    this.refusal = undefined
    this.nextPause = undefined
    for (const pending of this.waiting.splice(0)) if (!pending.isOver) pending.answer(refusal)
  }

  /** Moves to the next node after a pause, or at once to another leader if one is known. A busy node may still lead. */
  private leave(link: Link, problem: string, state: "leaderless" | "busy" = "leaderless"): void {
    if (link !== this.current || this.pausing !== undefined) return
    this.latestProblem = problem
    this.moves = 0
    const { reportedLeader } = this
    this.reportedLeader = undefined
    if (reportedLeader !== undefined) return this.moveTo(reportedLeader)
    this.pausing = this.fork(Effect.gen({ self: this }, function* () {
      this.nextPause ??= yield* Schedule.toStepWithSleep(pauseSchedule)
      yield* Effect.ignore(this.nextPause(undefined))
      this.move(this.next)
    }))
    if (state === "leaderless") this.leaderSearch?.start(link)
    if (link.canForward || (this.at === -1 && this.helper !== undefined)) {
      this.redialing ??= this.fork(Effect.delay(Effect.sync(() => this.redial()), redialAfter))
    }
  }

  /** The only node that the client reaches may be cut off from its cluster, while its address also leads to others. */
  private redial(): void {
    this.redialing = undefined
    const open = this.links.filter(({ isOpen }) => isOpen)
    if (new Set(open.map(({ node }) => node)).size > 1) return
    for (const link of open) if (link.canForward) link.redial()
  }

  /**
   * Handles the report of a leader. The route moves there at once, unless the current node may still answer. Requests
   * at a silent node move along.
   */
  private follow(leader: NodeId): void {
    const { current } = this
    const isSilent = current !== undefined && current === this.silentLink && current.node !== leader
    if (this.isOpen && !isSilent) {
      this.reportedLeader = leader
      return
    }
    const asked = isSilent ? current.recall(this) : []
    this.reportedLeader = undefined
    this.pausing?.interruptUnsafe()
    this.moveTo(leader)
    for (const pending of asked) this.retry(pending)
  }

  private redirect(link: Link, leader: NodeId | null): void {
    if (link !== this.current || this.pausing !== undefined) return
    if (leader === null) return this.leave(link, `${link.address}: no leader is known`)
    if (this.moves >= this.links.length) {
      this.leave(link, `${link.address}: "${leader}" leads, it says`)
      // The named leader is not believed again until an answer comes, or another problem.
      if (this.helperFor(leader) === undefined) this.moves = this.links.length
      return
    }
    this.moves++
    this.moveTo(leader)
  }

  private moveTo(leader: NodeId): void {
    const helper = this.helperFor(leader)
    if (helper !== undefined && this.linkThrough !== undefined) {
      return this.moveThrough(helper, leader, this.linkThrough)
    }
    // The client learns the name of a node only when it connects.
    const named = this.links.filter(({ node }) => node === leader)
    this.move(named.find(({ isOpen }) => isOpen) ?? named.find(({ hasFailed }) => !hasFailed) ?? named[0] ?? this.next)
  }

  private candidatesFor(leader: NodeId): ReadonlyArray<Link> {
    return this.links.filter(({ node }) => node === undefined || node === leader)
  }

  /** A link that can forward to the leader, unless another is likely to lead there by itself. */
  private helperFor(leader: NodeId): Link | undefined {
    if (this.candidatesFor(leader).some(({ hasFailed }) => !hasFailed)) return undefined
    return this.current?.canForward ? this.current : this.links.find(({ canForward }) => canForward)
  }

  private moveThrough(helper: Link, leader: NodeId, linkThrough: LinkThrough): void {
    const former = this.indirect
    if (former?.node === leader) return this.move(former)
    const link = this.indirect = linkThrough(helper, leader)
    link.node = leader
    link.addUser(this)
    this.helper = helper
    this.move(link)
    former?.drop("another node leads")
    if (this.indirect === link) link.open()
    // They may work by now.
    for (const candidate of this.candidatesFor(leader)) candidate.open()
  }

  /** Moves, and sends all waiting requests. */
  private move(to: Link | undefined): void {
    this.current = to
    this.pausing = undefined
    this.silentLink = undefined
    for (const pending of this.waiting.splice(0)) this.ask(pending)
  }
}

/**
 * From 10 ms to 200 ms, each varied by up to a fifth, so that clients which lost the same node do not all return at
 * once.
 */
const pauseSchedule = Schedule.jittered(
  Schedule.min([Schedule.exponential("10 millis"), Schedule.spaced("200 millis")]),
)
