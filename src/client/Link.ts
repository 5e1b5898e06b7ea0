/**
 * One socket to a node. It matches responses with requests, and notices when the node has fallen silent.
 *
 * @module
 */
import type { Identity } from "../model/Identity.ts"
import type { Answered, Invalid, Request, Response } from "../replicated/wire/messages.ts"
import type { ClusterPin } from "./ClusterPin.ts"
import { SynodError } from "./errors.ts"
import type { Cancel, Host, Socket } from "./Host.ts"
import { connectMs, maxPatience, patienceMemoryMs, quietMs } from "./limits.ts"
import { TokenConnection } from "./TokenConnection.ts"
import type { Tokens } from "./Tokens.ts"

/** Every node answers this at once, if only with a refusal. Other requests are numbered from 1. */
const ping: Request = { _tag: "AskStatus", id: 0 }

export const isLive = (response: Response): boolean => response._tag === "Answered" && response.isLive === true

const describes = (response: Response): response is Answered | Invalid =>
  response._tag === "Answered"
    ? (response.shapes ?? response.payloads) !== undefined
    : response._tag === "Invalid" && response.payloads !== undefined

/** Stretches timeouts after one has run out. A page sees no part of a long frame, so it cannot tell that from silence. */
export class Patience {
  private factor = 1
  private grownMs = -Infinity
  private readonly host: Host

  constructor(host: Host) {
    this.host = host
  }

  get current(): number {
    return this.host.nowMs() - this.grownMs < patienceMemoryMs ? this.factor : 1
  }

  grow(): void {
    this.factor = Math.min(2 * this.current, maxPatience)
    this.grownMs = this.host.nowMs()
  }
}

export interface LinkParts {
  readonly host: Host
  readonly tokens: Tokens
  readonly patience: Patience
  readonly pin: ClusterPin
  readonly isNeeded: () => boolean
  readonly onShapes: (response: Answered | Invalid) => void
  readonly onOpened: (link: Link) => void
  /** The link is closed, and its requests get no response. */
  readonly onLost: (link: Link, error: SynodError<never>) => void
}

export class Link {
  /** The name of the node, once the link is open. */
  node: string | undefined
  /** The id that the next request gets. */
  nextId = 1
  private readonly receivers = new Map<number, (response: Response) => void>()
  private heardMs = 0
  private isPinged = false
  /** Whether it has stopped its pings, because nothing depends on the node. */
  private isResting = false
  private isClosed = false
  private cancelTimer: Cancel
  private readonly socket: Socket
  private readonly signedIn: TokenConnection
  private readonly with: LinkParts

  constructor(via: string | undefined, parts: LinkParts) {
    const { host, patience, tokens } = parts
    this.with = parts
    this.signedIn = new TokenConnection(tokens, {
      send: (request) => this.socket.send(request),
      receive: (response) => this.deliver(response),
    })
    this.cancelTimer = host.after(patience.current * connectMs, () => this.giveUp("no node has answered in time"))
    this.socket = host.connect(via, {
      opened: (node, cluster) => this.open(node, cluster),
      received: (response) => {
        this.heard()
        if (describes(response)) parts.onShapes(response)
        this.signedIn.receive(response)
      },
      lost: (error) => parts.onLost(this, error),
    })
  }

  /** Sends a request. A live query may get a second response, which ends it. */
  ask(requestOf: (id: number) => Request, receive: (response: Response) => void): void {
    const id = this.nextId++
    this.receivers.set(id, receive)
    // Timers stand still while a device sleeps, so the socket may have been dead for long.
    if (this.isResting || this.host.nowMs() - this.heardMs > 2 * quietMs) this.check()
    this.signedIn.send(requestOf(id))
  }

  /** Drops the responses to a request. */
  forget(id: number, isLasting: boolean): void {
    if (this.receivers.delete(id) && isLasting) this.signedIn.send({ _tag: "Unwatch", id })
  }

  /** Finds out whether the node is still there. */
  check(): void {
    if (this.isPinged || this.isClosed || this.node === undefined) return
    this.isPinged = true
    this.isResting = false
    this.socket.send(ping)
    const waitMs = this.with.patience.current * quietMs
    const dueMs = this.host.nowMs() + waitMs
    const giveUp = () => this.giveUp("the node has fallen silent")
    // If the timer is late, the page may have been frozen, and the answer may be next in its queue.
    this.setTimer(waitMs, () => this.host.nowMs() - dueMs < quietMs ? giveUp() : this.setTimer(quietMs, giveUp))
  }

  close(): void {
    this.isClosed = true
    this.cancelTimer()
    this.receivers.clear()
    this.signedIn.close()
    this.socket.close()
  }

  private get host(): Host {
    return this.with.host
  }

  private open(node: string, cluster: Identity | undefined): void {
    if (!this.isOfOwn(cluster)) return
    this.node = node
    this.heardMs = this.host.nowMs()
    this.awaitSilence()
    if (cluster?.id === null) this.awaitId()
    this.with.onOpened(this)
  }

  /** A cluster that is just being founded gets its id later. A guest may not ask, and learns it with its next link. */
  private awaitId(): void {
    const receive = (response: Response) => response._tag === "Status" && this.isOfOwn(response.cluster)
    this.ask((id) => ({ _tag: "AskStatus", id, onceIdentified: true }), receive)
  }

  /** Gives the link up if its node is of another cluster. */
  private isOfOwn(cluster: Identity | undefined): boolean {
    const problem = this.with.pin.judge(cluster)
    if (problem !== undefined) this.with.onLost(this, new SynodError("Unavailable", problem))
    return problem === undefined
  }

  private deliver(response: Response): void {
    const { id } = response
    const receive = this.receivers.get(id)
    if (!isLive(response)) this.receivers.delete(id)
    // A node cannot end a live query before its first answer.
    else if (receive === undefined) this.signedIn.send({ _tag: "Unwatch", id })
    receive?.(response)
  }

  private heard(): void {
    this.heardMs = this.host.nowMs()
    if (!this.isPinged) return
    this.isPinged = false
    this.awaitSilence()
  }

  private awaitSilence(): void {
    const { heardMs } = this
    const leftMs = Math.min(quietMs, Math.max(0, heardMs + quietMs - this.host.nowMs()))
    this.setTimer(leftMs, () => {
      if (!this.with.isNeeded()) this.isResting = true
      else if (this.heardMs === heardMs) this.check()
      else this.awaitSilence()
    })
  }

  private setTimer(delayMs: number, run: () => void): void {
    this.cancelTimer()
    this.cancelTimer = this.host.after(delayMs, run)
  }

  private giveUp(problem: string): void {
    this.with.patience.grow()
    this.with.onLost(this, new SynodError("Unavailable", problem))
  }
}
