/**
 * Presents a cluster whose nodes may lie as a single honest node.
 *
 * The paper's client believes f + 1 nodes. But during a deploy, correct nodes may run different handlers. So here a result
 * needs a quorum. Any two quorums share a correct node, and no correct node ever changes a result that it has computed.
 *
 * @module
 */
import { Effect } from "effect"
import { NodeId } from "../../../model/NodeId.ts"
import { decodeResponses } from "../../wire/frames.ts"
import { maxBundleBytes, maxBundleRequests } from "../../wire/limits.ts"
import { Invalid, type Request, type Response, Unknown, type Watch } from "../../wire/messages.ts"
import { type Bundle, fits, noResponses, safeLength, statements, Submit } from "../../wire/signed.ts"
import { quorumOf, type Signatories } from "../../wire/Signatories.ts"
import { isLast } from "../../wire/watches.ts"
import { longAnswerLength } from "../limits.ts"
import type { Link } from "../Link.ts"
import type { Listener, Transport } from "../Transport.ts"
import { type LinksObserver, openRefusing, otherKeys, type QuorumDependencies, ReplicaLinks } from "./ReplicaLinks.ts"
import { Subscription } from "./Subscription.ts"

const name = "the cluster"

interface Dependencies extends QuorumDependencies {
  /** Numbers bundles and watches. The client's key outlives its connections, and so must these numbers. */
  readonly nextNumber: () => number
}

/** One connection. It is open while more nodes can be reached than may lie. */
class Quorum implements LinksObserver {
  private state: "opening" | "open" | "closed" = "opening"
  /** Watches that wait for their position. */
  private readonly beginning = new Map<number, Watch>()
  private readonly watches = new Map<number, Subscription>()
  private endRefusal = () => {}
  private readonly replicas: ReplicaLinks
  private readonly bundler: Bundler
  private readonly with: Dependencies
  private readonly listener: Listener

  constructor(transports: ReadonlyArray<Transport>, dependencies: Dependencies, listener: Listener) {
    this.with = dependencies
    this.listener = listener
    this.replicas = new ReplicaLinks(transports, dependencies, this)
    this.bundler = new Bundler(this.replicas, dependencies, (response) => this.answered(response))
  }

  open(): void {
    this.replicas.open()
  }

  close(): void {
    this.state = "closed"
    this.bundler.close()
    for (const watch of this.watches.values()) watch.close()
    this.replicas.close()
    this.endRefusal()
  }

  opened(link: Link): void {
    if (this.state === "closed") return link.close()
    this.bundler.opened(link)
    for (const watch of this.watches.values()) watch.opened(link)
    if (this.state === "open" || this.replicas.connected.length <= this.with.signatories.faulty) return
    this.state = "open"
    this.listener.opened(NodeId.make("quorum"), (request) => this.send(request))
  }

  lost(): void {
    const { links, problems } = this.replicas
    const { faulty } = this.with.signatories
    if (this.state === "closed") return this.replicas.close()
    if (links.length - problems.size > faulty) return
    const wasOpen = this.state === "open"
    this.close()
    if (!wasOpen && [...problems.values()].filter((problem) => problem === otherKeys).length > faulty) {
      this.endRefusal = openRefusing(this.listener, this.with)
      return
    }
    const refusals = [...problems.values()].filter((problem) => typeof problem !== "string")
    // The same outage must read the same, whichever link failed first.
    const inOrder = [...problems].sort(([one], [other]) => links.indexOf(one) - links.indexOf(other))
    const reasons = Array.from(
      Map.groupBy(inOrder, ([, problem]) => typeof problem === "string" ? problem : "it does not take the token"),
      ([problem, all]) => `${all.map(([{ address }]) => address).join(", ")}: ${problem}`,
    )
    this.listener.lost(refusals[faulty] ?? `fewer than ${faulty + 1} nodes can be used; ${reasons.join("; ")}`)
  }

  private send(request: Request): void {
    switch (request._tag) {
      // The nodes order a request whoever leads.
      case "AwaitLeader":
        return
      case "Unwatch":
        return this.unwatch(request.id)
      case "Watch":
        this.beginning.set(request.id, request)
        return this.bundler.add(request)
      default:
        return this.bundler.add(request)
    }
  }

  private unwatch(id: number): void {
    this.beginning.delete(id)
    this.watches.get(id)?.close()
    this.watches.delete(id)
  }

  /** Takes a response from the log. */
  private answered(response: Response): void {
    const watch = this.beginning.get(response.id)
    this.respond(response)
    if (watch === undefined || response._tag !== "Watching" || !this.beginning.delete(watch.id)) return
    const { keys, nextNumber, signatories } = this.with
    const subscription = new Subscription(watch, response.next, {
      replicas: this.replicas,
      signatories,
      nonce: () => `${keys.publicKey} ${nextNumber()}`,
      respond: (response) => this.respond(response),
    })
    this.watches.set(watch.id, subscription)
    for (const link of this.replicas.connected) subscription.opened(link)
  }

  private respond(response: Response): void {
    if (isLast(response)) this.unwatch(response.id)
    if (this.state === "open") this.listener.responded(response)
  }
}

/** The transport to the nodes behind these transports. It passes on only responses that a correct node has signed. */
export const make = (transports: ReadonlyArray<Transport>, dependencies: QuorumDependencies): Transport => {
  let last = 0
  return {
    address: name,
    connect: (listener) => {
      const quorum = new Quorum(transports, { ...dependencies, nextNumber: () => ++last }, listener)
      quorum.open()
      return () => quorum.close()
    },
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// Sends a client's requests through the log, and believes the responses on which enough nodes agree.

/** After this time without an agreed answer, the client sends its requests again in a new bundle. */
const bundleTimeoutMs = 4000

interface Waiting {
  readonly id: number
  readonly text: string
}

/** A bundle that is under way. */
interface Round {
  readonly number: number
  readonly requests: ReadonlyArray<Waiting>
  /** `undefined` until it is signed. */
  bundle: Bundle | undefined
  readonly votes: Votes
  /** Functions that end its polls and its timer. */
  readonly ends: Array<() => void>
}

/**
 * Has one bundle under way at a time, as in the paper. All requests that come meanwhile share the next one, and its
 * signature.
 */
class Bundler {
  private waiting: Array<Waiting> = []
  private round: Round | undefined
  private isScheduled = false
  private readonly replicas: ReplicaLinks
  private readonly with: Dependencies
  private readonly respond: (response: Response) => void

  constructor(replicas: ReplicaLinks, dependencies: Dependencies, respond: (response: Response) => void) {
    this.replicas = replicas
    this.with = dependencies
    this.respond = respond
  }

  add(request: Request): void {
    const waiting = { id: request.id, text: JSON.stringify(request) }
    if (waiting.text.length > safeLength / 2 && !fits(this.textOf(Number.MAX_SAFE_INTEGER, [waiting]))) {
      const problem = `it takes more than ${maxBundleBytes} bytes to send; split it into several calls`
      return this.respond(Invalid({ id: request.id, problem }))
    }
    this.waiting.push(waiting)
    this.schedule()
  }

  /** Sends the present bundle over a link that has just opened. */
  opened(link: Link): void {
    if (this.round !== undefined) this.submit(link, this.round)
  }

  /** Forgets all requests. */
  close(): void {
    this.waiting = []
    this.end()
  }

  /** Callers that have just got their answers will call again within this turn, so the next bundle waits for them. */
  private schedule(): void {
    if (this.isScheduled || this.round !== undefined || this.waiting.length === 0) return
    this.isScheduled = true
    this.with.fork(Effect.map(Effect.yieldNow, () => {
      this.isScheduled = false
      if (this.waiting.length > 0) this.begin()
    }))
  }

  private textOf(number: number, requests: ReadonlyArray<Waiting>): string {
    const key = JSON.stringify(this.with.keys.publicKey)
    return `{"key":${key},"number":${number},"requests":[${requests.map(({ text }) => text).join()}]}`
  }

  private begin(): void {
    const { after, fork, keys, nextNumber, signatories } = this.with
    let length = 0
    const surplus = this.waiting.findIndex(({ text }, index) =>
      index === maxBundleRequests || ((length += text.length + 1) > safeLength - 256 && index > 0)
    )
    const requests = this.waiting.splice(0, surplus === -1 ? Infinity : surplus)
    const votes = new Votes(signatories)
    const round: Round = { number: nextNumber(), requests, bundle: undefined, votes, ends: [] }
    this.round = round
    round.ends.push(after(bundleTimeoutMs, () => {
      this.finish(round, [], votes.problem)
      this.replicas.redial((node) => votes.has(node))
    }))
    const text = this.textOf(round.number, requests)
    const sign = Effect.flatMap(keys.digest(text), (digest) => keys.sign(statements.bundle(digest)))
    fork(Effect.map(sign, (signature) => {
      round.bundle = { text, signature }
      for (const link of this.replicas.connected) this.submit(link, round)
    }))
  }

  private submit(link: Link, round: Round): void {
    const { bundle, ends, number } = round
    if (bundle === undefined || round !== this.round) return
    ends.push(this.replicas.ask(link, {
      request: (id) => Submit({ id, bundle }),
      statement: (digest) => statements.answers({ key: this.with.keys.publicKey, number }, digest),
      matters: () => round === this.round,
      hear: (node, text) => this.count(round, node, text),
      fail: () => {},
    }))
  }

  private count(round: Round, node: NodeId, text: string): void {
    const { votes } = round
    const responses = votes.add(node, text)
    if (responses !== undefined) {
      for (const other of votes.against(text)) this.with.outvoted(other)
      this.finish(round, responses, "the nodes have not kept the answer")
    } else if (votes.size >= Math.max(this.replicas.connected.length, votes.quorum)) {
      this.finish(round, [], votes.problem)
    }
  }

  /** A request without a response may have taken effect. `why` says why it has none. */
  private finish(round: Round, responses: ReadonlyArray<Response>, why: string): void {
    if (round !== this.round) return
    this.end()
    round.requests.forEach(({ id }, index) => this.respond(responses[index] ?? Unknown({ id, why })))
    this.schedule()
  }

  private end(): void {
    const { round } = this
    this.round = undefined
    for (const end of round?.ends ?? []) end()
  }
}

/** The first answer that each node has signed for one bundle. */
class Votes {
  readonly quorum: number
  private readonly texts = new Map<NodeId, string>()
  private readonly faulty: number

  constructor(signatories: Signatories) {
    this.quorum = quorumOf(signatories)
    this.faulty = signatories.faulty
  }

  /** How many nodes have answered. */
  get size(): number {
    return this.texts.size
  }

  has(node: NodeId): boolean {
    return this.texts.has(node)
  }

  /** Notes an answer. Returns its responses if they can be believed now. Those without a result need only one correct node. */
  add(node: NodeId, text: string): ReadonlyArray<Response> | undefined {
    if (this.texts.has(node)) return undefined
    this.texts.set(node, text)
    const count = [...this.texts.values()].filter((other) => other === text).length
    if (count <= this.faulty) return undefined
    const responses = decodeResponses(text)
    if (typeof responses === "string") return []
    return count >= this.quorum || responses.every(({ _tag }) => _tag !== "Answered") ? responses : undefined
  }

  /** The nodes that contradict this answer. A correct node that has none, because it is catching up, contradicts nothing. */
  against(text: string): ReadonlyArray<NodeId> {
    if (text === noResponses) return []
    return [...this.texts].flatMap(([node, other]) => other === text || other === noResponses ? [] : [node])
  }

  /** Whether more nodes contradict each answer than liars can account for. */
  private get differ(): boolean {
    const texts = [...this.texts.values()].filter((text) => text !== noResponses)
    return texts.length > 0 && texts.every((text) => this.against(text).length > this.faulty)
  }

  /** Why no answer can be believed. */
  get problem(): string {
    const nodes = [...this.texts.keys()].sort().join(", ")
    const length = Math.max(0, ...this.texts.values().map(({ length }) => length))
    if (length >= longAnswerLength && !this.differ) {
      return `${this.quorum} nodes must deliver an answer within ${bundleTimeoutMs} ms, and only ${nodes} did. It has ` +
        `${length} characters: return less, or read it in pages`
    }
    return this.differ
      ? `the answers of ${nodes} differ. Is the handler deterministic? It must not use Date.now, Math.random or other ` +
        "outside state, and all nodes must run the same code"
      : `too few nodes answer alike (${this.quorum} must; ${nodes === "" ? "none" : `only ${nodes}`} answered). ` +
        "synod status shows whether nodes are down, run other versions, or have clocks that are apart"
  }
}
