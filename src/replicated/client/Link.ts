/**
 * The client's link to one node. It holds at most one connection, and matches responses with requests.
 *
 * @module
 */
import { InFlight } from "../../internal/InFlight.ts"
import type { Timers } from "../../internal/time/Timers.ts"
import type { NodeId } from "../../model/NodeId.ts"
import { type Request, type Response, Unwatch } from "../wire/messages.ts"
import { isLast, isLive } from "../wire/watches.ts"
import type { TokenRefused } from "./errors.ts"
import { LeftReads } from "./LeftReads.ts"
import type { Attempt, PendingRequest } from "./PendingRequest.ts"
import type { Transport } from "./Transport.ts"

/**
 * A link that takes longer to open counts as slow. That is enough for the four round trips of TCP, TLS and WebSocket
 * within a continent. If it is not enough, the client merely connects to another node as well.
 */
const slowMs = 250

/** A connection counts as lost at this report of silence. That is as soon as its transport would give it up. */
const maxSilences = 2

/** Sends requests over links, and hears what becomes of both. */
export interface LinkUser {
  readonly opened?: (link: Link) => void
  /** The link takes long to open, and may still open. Called once. */
  readonly slow?: (link: Link) => void
  /** The link is open, but the node sends nothing. It may still be well. Called again while that lasts. */
  readonly silent?: (link: Link) => void
  /** The link is lost. Requests on it get no answer. */
  readonly lost?: (link: Link, problem: string | TokenRefused) => void
  /** A response to a request has come. */
  readonly take?: (link: Link, pending: PendingRequest, response: Response) => void
  /** A response has come after its caller gave up. */
  readonly late?: (link: Link, response: Response) => void
  /** A request was on a link that is lost. */
  readonly retry?: (pending: PendingRequest) => void
}

/** Invariant: while a link holds it, it is `pending.at`. */
interface Asked extends Attempt {
  readonly pending: PendingRequest
  readonly user: LinkUser
  readonly isCall: boolean
}

/** One connection of a link. It may end before `connect` has returned. */
interface Connection {
  readonly leftReads: LeftReads
  disconnect: () => void
}

const retryAll = (asked: Iterable<Asked>): void => {
  for (const { pending, user } of asked) {
    pending.at = undefined
    user.retry?.(pending)
  }
}

/** A link to a node. It stays closed until the client needs it. */
export class Link {
  readonly address: string
  /** The node's name; `undefined` until the first connection. */
  node: NodeId | undefined
  /** Whether the link is opening, and takes long. */
  isSlow = false
  /** Why the latest attempt to connect has failed after it was slow. */
  lastProblem: string | undefined
  /** Whether an attempt to connect has failed or was slow, since the link was last open. */
  hasFailed = false
  readonly transport: Transport
  private readonly after: Timers["after"]
  private readonly users = new Set<LinkUser>()
  private send: ((request: Request) => void) | undefined
  private connection: Connection | undefined
  /** Silent connections that count as lost, but stay open for the answers to their reads. */
  private readonly former = new Set<Connection>()
  private cancelSlow: () => void = () => {}
  private asked = new InFlight<number, Asked>()
  private lastId = 0

  constructor(transport: Transport, after: Timers["after"]) {
    this.address = transport.address
    this.transport = transport
    this.after = after
  }

  get isOpen(): boolean {
    return this.send !== undefined
  }

  /** Whether the link is open, and other nodes can be reached through its address. */
  get canForward(): boolean {
    return this.isOpen && this.transport.forwardedTo !== undefined
  }

  /** Another link, which nobody listens to yet. By default it has the same address. */
  twin(transport: Transport = this.transport): Link {
    return new Link(transport, this.after)
  }

  /** Reports the state of the link to a user, until the returned function is called. */
  addUser(user: LinkUser): () => void {
    this.users.add(user)
    return () => this.users.delete(user)
  }

  /** Opens the link, unless it is open or opening. The users learn how that ends. */
  open(): void {
    if (this.connection !== undefined) return
    const connection: Connection = this.connection = { leftReads: new LeftReads(), disconnect: () => {} }
    const isCurrent = () => this.connection === connection
    connection.disconnect = this.transport.connect({
      opened: (node, send) => {
        if (!isCurrent()) return
        this.node = node
        this.send = send
        this.hasFailed = false
        this.settle()
        for (const user of this.users) user.opened?.(this)
      },
      responded: (response) => isCurrent() ? this.take(connection, response) : this.takeFormer(connection, response),
      silent: () => {
        if (isCurrent() && this.isOpen) this.reportSilence(this.users)
      },
      outwaitsSilence: (inRow) =>
        isCurrent() ? this.outwaitsSilence(connection, inRow) : connection.leftReads.isAwaited,
      lost: (problem) => isCurrent() ? this.lose(problem) : this.former.delete(connection),
    })
    if (isCurrent() && !this.isOpen) this.cancelSlow = this.after(slowMs, () => this.markSlow())
  }

  /** Sends a request on the open link. Its `user` receives the response. */
  ask(pending: PendingRequest, user: LinkUser): void {
    const id = ++this.lastId
    const request = pending.request(id)
    const asked = { link: this, id, pending, user, isCall: request._tag === "Call" }
    pending.at = asked
    this.asked.set(id, asked)
    this.send?.(request)
  }

  /** Drops the answer to a request. */
  forget(pending: PendingRequest): void {
    if (pending.at === undefined) return
    const { id } = pending.at
    pending.at = undefined
    if (!this.asked.delete(id)) return
    const cancellation = pending.cancellation?.(id)
    if (cancellation !== undefined) this.send?.(cancellation)
  }

  /** Returns all requests of a user, and drops their answers, except for those of reads. */
  recall(by: LinkUser): ReadonlyArray<PendingRequest> {
    const recalled = [...this.asked.values()].flatMap(({ user, pending }) => user === by ? [pending] : [])
    for (const pending of recalled) {
      this.connection?.leftReads.add(pending)
      this.forget(pending)
    }
    return recalled
  }

  /** Closes the link, and forgets the requests on it. */
  close(): void {
    this.asked.clear()
    this.send = undefined
    this.settle()
    this.disconnect()
    for (const connection of this.former) this.closeFormer(connection)
  }

  /** Closes the link. Its users send their requests elsewhere. */
  drop(problem: string): void {
    this.disconnect()
    this.lose(problem)
  }

  /** Replaces the connection, unless that would leave the outcome of a call unknown. */
  redial(): void {
    const asked = [...this.asked.values()]
    if (asked.some(({ isCall }) => isCall)) return
    this.close()
    retryAll(asked)
    this.open()
  }

  private disconnect(): void {
    const { connection } = this
    this.connection = undefined
    connection?.disconnect()
  }

  private reportSilence(users: Iterable<LinkUser>): void {
    for (const user of users) user.silent?.(this)
  }

  /** Whether a request may be why the node is silent. If so, all users but its own may still move on. */
  private outwaitsSilence(connection: Connection, inRow: number | undefined): boolean {
    const patient = [...this.asked.values()].filter(({ pending }) => pending.outwaitsSilence?.(inRow) === true)
    if (patient.length === 0) return inRow !== undefined && this.staysForReads(connection, inRow)
    const staying = new Set(patient.map(({ user }) => user))
    this.reportSilence(this.users.difference(staying))
    return true
  }

  /** If reads may still be answered, it does in the transport's place what that would do, but leaves the connection open. */
  private staysForReads(connection: Connection, inRow: number): boolean {
    const hasReads = this.asked.values().some(({ pending }) => pending.answerLate !== undefined)
    if (!hasReads && !connection.leftReads.isAwaited) return false
    if (inRow < maxSilences) this.reportSilence(this.users)
    else this.leaveOpen(connection)
    return true
  }

  /** Gives up a silent connection for all but the answers to its reads. */
  private leaveOpen(connection: Connection): void {
    for (const { pending } of this.asked.values()) connection.leftReads.add(pending)
    this.former.add(connection)
    this.lose("it has fallen silent")
  }

  private closeFormer(connection: Connection): void {
    if (this.former.delete(connection)) connection.disconnect()
  }

  private markSlow(): void {
    this.hasFailed = true
    this.isSlow = true
    for (const user of this.users) user.slow?.(this)
  }

  /** The link no longer opens: it is open, or has failed. */
  private settle(): void {
    this.cancelSlow()
    this.isSlow = false
  }

  private take(connection: Connection, response: Response): void {
    const asked = this.asked.get(response.id)
    // The caller has given up.
    if (asked === undefined) return this.takeLate(connection, response)
    const { pending, user } = asked
    if (isLast(response)) {
      this.asked.delete(response.id)
      pending.at = undefined
    }
    user.take?.(this, pending, response)
  }

  private takeFormer(connection: Connection, response: Response): void {
    if (!this.former.has(connection)) return
    connection.leftReads.take(response)
    if (!connection.leftReads.isAwaited) this.closeFormer(connection)
  }

  private takeLate({ leftReads }: Connection, response: Response): void {
    leftReads.take(response)
    if (isLive(response)) return this.send?.(Unwatch({ id: response.id }))
    for (const user of this.users) user.late?.(this, response)
  }

  private lose(problem: string | TokenRefused): void {
    const { asked } = this
    this.asked = new InFlight()
    this.hasFailed = !this.isOpen
    this.send = undefined
    this.lastProblem = this.isSlow && typeof problem === "string" ? problem : undefined
    this.settle()
    this.connection = undefined
    for (const user of this.users) user.lost?.(this, problem)
    retryAll(asked.values())
  }
}
