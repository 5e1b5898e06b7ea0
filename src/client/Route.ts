/**
 * Gets requests to a node of one partition that can answer them, and sends them again until one has.
 *
 * A route has one link, through the client's only address. When its node names a leader, the route has a second link
 * forwarded there, and moves once that is open. So requests that are under way get their refusals, and are not left in doubt.
 *
 * @module
 */
import type { Request, Response } from "../replicated/wire/messages.ts"
import { ClusterPin } from "./ClusterPin.ts"
import { SynodError } from "./errors.ts"
import type { Cancel } from "./Host.ts"
import { maxRedials, maxViaLength, pauseMs, redialMs } from "./limits.ts"
import { isLive, Link, type LinkParts, Patience } from "./Link.ts"

/** A request, for as long as it is wanted. */
export interface Errand {
  readonly kind: "call" | "live" | "read"
  readonly request: (id: number) => Request
  /** Takes a response that another attempt would not change. */
  readonly take: (response: Response, link: Link) => void
  /** No node will accept this client. */
  readonly fail: (error: SynodError<never>) => void
  /** An attempt is over, and another will follow. */
  readonly lapse?: (mayTakeEffect: boolean) => void
}

export interface RouteParts extends Pick<LinkParts, "host" | "tokens" | "onShapes"> {
  /** Its `problem` or `isOpen` may have changed. */
  readonly onChange: () => void
  /** Several attempts in a row have reached no node. */
  readonly onUnreachable: (route: Route) => void
}

export class Route {
  /** The first bucket of its partition; `undefined` for the partition at the client's address. */
  readonly partition: number | undefined
  readonly pin: ClusterPin = new ClusterPin()
  private link: Link | undefined
  /** A link that is opening, and will replace the other. */
  private next: Link | undefined
  /** The leader that it should lead to. */
  private dialled: string | undefined
  /** Each errand is in one of these three: sent with an id, due to be sent, or in a pause of its own. */
  private readonly sent = new Map<Errand, number>()
  private readonly waiting = new Set<Errand>()
  private readonly paused = new Map<Errand, Cancel>()
  /** The errands that have met an obstacle, and have had no answer since. */
  private readonly problems = new Map<Errand, SynodError<never>>()
  /** The leaders whose successors the node has been asked to report. */
  private readonly doubted = new Set<string | null>()
  /** Which node has named which leader, since the last answer or pause. Two nodes may name each other for ever. */
  private readonly followed = new Set<string>()
  /** These count since the last answer. */
  private redials = 0
  private pauses = 0
  private refusedSinceMs: number | undefined
  private cancelPause: Cancel | undefined
  private readonly linkParts: LinkParts
  private readonly with: RouteParts

  constructor(partition: number | undefined, parts: RouteParts) {
    this.partition = partition
    this.with = parts
    this.linkParts = {
      ...parts,
      patience: new Patience(parts.host),
      pin: this.pin,
      isNeeded: () => this.sent.size + this.waiting.size > 0,
      onOpened: (link) => this.opened(link),
      onLost: (link, error) => link === this.link ? this.lost(error) : this.failedToOpen(link, error),
    }
  }

  get isOpen(): boolean {
    return this.link !== undefined
  }

  get isOpening(): boolean {
    return this.next !== undefined
  }

  /** Why some request has no answer. */
  get problem(): SynodError<never> | undefined {
    return this.problems.values().next().value
  }

  problemOf(errand: Errand): SynodError<never> | undefined {
    return this.problems.get(errand)
  }

  isSent(errand: Errand): boolean {
    return this.sent.has(errand)
  }

  ask(errand: Errand): void {
    const mustQueue = errand.kind === "call" && this.waiting.values().some(({ kind }) => kind === "call")
    if (this.link !== undefined && !mustQueue) return this.send(errand, this.link)
    this.waiting.add(errand)
    if (this.link === undefined && this.next === undefined && this.cancelPause === undefined) this.dial()
  }

  /** Asks after a pause, during which other requests go on. */
  askLater(errand: Errand, delayMs: number): void {
    const resume = () => {
      this.paused.delete(errand)
      this.ask(errand)
    }
    this.paused.set(errand, this.with.host.after(delayMs, resume))
  }

  /** Does nothing if the errand is over. */
  withdraw(errand: Errand): void {
    const id = this.sent.get(errand)
    if (id !== undefined) this.link?.forget(id, errand.kind === "live")
    this.sent.delete(errand)
    this.waiting.delete(errand)
    this.paused.get(errand)?.()
    this.paused.delete(errand)
    if (this.problems.delete(errand)) this.with.onChange()
  }

  /** Sends a request whose response does not matter, if there is a link. */
  tell(request: Errand["request"]): void {
    this.link?.ask(request, () => {})
  }

  /** The device has woken: its socket may be dead, and a pause need not go on. */
  wake(): void {
    this.link?.check()
    if (this.cancelPause !== undefined) this.resume()
  }

  /** Call it once all errands are withdrawn. */
  close(): void {
    this.endPause()
    this.link?.close()
    this.next?.close()
    this.link = this.next = undefined
  }

  // Requests and responses.

  private send(errand: Errand, link: Link): void {
    // The response may come at once, if the query cannot get a token.
    this.sent.set(errand, link.nextId)
    link.ask(errand.request, (response) => this.take(errand, response, link))
  }

  private sendWaiting(link: Link): void {
    for (const errand of [...this.waiting]) if (this.waiting.delete(errand)) this.send(errand, link)
  }

  private take(errand: Errand, response: Response, link: Link): void {
    if (!isLive(response)) this.sent.delete(errand)
    if (response._tag === "NotLeader") {
      this.putBack(errand, false)
      return this.seek(response.leader, link)
    }
    if (response._tag === "Unknown" || (response._tag === "Unavailable" && response.isFinal !== true)) {
      const problem = new SynodError<never>("Unavailable", response.why ?? "the leader has changed")
      if (response._tag === "Unavailable" && response.isPause === true) return this.putOff(errand, problem)
      this.putBack(errand, response._tag === "Unknown", problem)
      if (errand.kind === "call") this.awaitLeader(link, link.node ?? null)
      return this.pause()
    }
    this.redials = this.pauses = 0
    this.followed.clear()
    this.refusedSinceMs = undefined
    if (this.problems.delete(errand)) this.with.onChange()
    errand.take(response, link)
  }

  private putBack(errand: Errand, mayTakeEffect: boolean, problem?: SynodError<never>): void {
    this.waiting.add(errand)
    if (problem !== undefined) this.note([errand], problem)
    errand.lapse?.(mayTakeEffect)
  }

  private putOff(errand: Errand, problem: SynodError<never>): void {
    this.askLater(errand, this.varied(pauseMs.refused / 2))
    this.note([errand], problem)
    errand.lapse?.(false)
  }

  private note(errands: Iterable<Errand>, problem: SynodError<never>): void {
    for (const errand of errands) this.problems.set(errand, problem)
    this.with.onChange()
  }

  // Finding the leader. The node reports a new one, so that takes no timer.

  private seek(leader: string | null, link: Link): void {
    if (this.next !== undefined && this.dialled === leader) return
    if (leader === null) this.note(this.waiting, new SynodError("Unavailable", "no leader is known"))
    const referral = `${link.node} ${leader}`
    if (leader === null || this.followed.has(referral)) this.pause()
    else {
      this.followed.add(referral)
      if (leader === link.node) return this.sendWaiting(link)
      this.dial(leader)
    }
    this.awaitLeader(link, leader)
  }

  private awaitLeader(link: Link, other: string | null): void {
    if (link !== this.link || this.doubted.has(other)) return
    this.doubted.add(other)
    // The name of a node is a branded string.
    link.ask((id) => ({ _tag: "AwaitLeader", id, other }) as Request, (response) => {
      this.doubted.delete(other)
      if (response._tag === "Leads" && this.waiting.size > 0) this.seek(response.leader, link)
    })
  }

  // Links.

  /** The names are those of `forwardingName` in `partitions/names.ts`. */
  private viaOf(node: string | undefined): string | undefined {
    return this.partition === undefined ? node : `_p${this.partition}.${node ?? ""}`.slice(0, maxViaLength)
  }

  private dial(node?: string): void {
    this.next?.close()
    this.dialled = node
    this.next = new Link(this.viaOf(node), this.linkParts)
    this.with.onChange()
  }

  private opened(link: Link): void {
    this.next = undefined
    this.endPause()
    if (this.link !== undefined && this.link.node === link.node) link.close()
    else this.replace(link)
    if (this.link !== undefined) this.sendWaiting(this.link)
    this.with.onChange()
  }

  private replace(link: Link | undefined, problem?: SynodError<never>): void {
    const sent = [...this.sent.keys()]
    const waiting = [...this.waiting]
    this.link?.close()
    this.link = undefined
    this.sent.clear()
    this.waiting.clear()
    this.doubted.clear()
    for (const errand of [...sent, ...waiting]) this.waiting.add(errand)
    if (problem !== undefined) this.note(this.waiting, problem)
    for (const errand of sent) if (this.waiting.has(errand)) errand.lapse?.(true)
    this.link = link
  }

  private lost(error: SynodError<never>): void {
    this.replace(undefined, error)
    if (error.code !== "Unavailable") return this.refuse(error)
    if (this.next !== undefined || this.waiting.size === 0) return
    if (this.redials++ < maxRedials) this.dial()
    else this.pause()
  }

  private failedToOpen(link: Link, error: SynodError<never>): void {
    link.close()
    this.next = undefined
    this.note(this.waiting, error)
    if (error.code !== "Unavailable") return this.refuse(error)
    // The address may lead to another node each time.
    if (this.link === undefined && this.waiting.size > 0 && this.redials++ < maxRedials) return this.dial()
    this.pause()
    if (this.link === undefined) this.with.onUnreachable(this)
  }

  private refuse(error: SynodError<never>): void {
    for (const errand of [...this.waiting]) {
      if (!this.waiting.has(errand)) continue
      this.withdraw(errand)
      errand.fail(error)
    }
  }

  // Pauses.

  private pause(): void {
    if (this.cancelPause !== undefined || this.waiting.size === 0) return
    this.refusedSinceMs ??= this.with.host.nowMs()
    const longestMs = this.link === undefined ? pauseMs.disconnected : pauseMs.refused
    const lengthMs = Math.min(pauseMs.first * 2 ** this.pauses++, longestMs)
    this.cancelPause = this.with.host.after(this.varied(lengthMs), () => this.resume())
  }

  /** Clients that have lost the same node must not all return at once. */
  private varied(lengthMs: number): number {
    return lengthMs * (0.75 + this.with.host.random() / 2)
  }

  private resume(): void {
    this.endPause()
    this.followed.clear()
    if (this.waiting.size === 0) return
    if (this.link !== undefined && !this.isTimeToLeave) return this.sendWaiting(this.link)
    this.refusedSinceMs = undefined
    if (this.next === undefined) this.dial()
  }

  /** The node may be cut off from its cluster. But to leave it would put the calls there in doubt. */
  private get isTimeToLeave(): boolean {
    const { next, refusedSinceMs = Infinity, sent, with: { host } } = this
    const isLong = host.nowMs() - refusedSinceMs >= redialMs
    return isLong && next === undefined && sent.keys().every(({ kind }) => kind !== "call")
  }

  private endPause(): void {
    this.cancelPause?.()
    this.cancelPause = undefined
  }
}
