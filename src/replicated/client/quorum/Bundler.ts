/**
 * Sends a client's requests through the log, and believes the responses on which enough nodes agree.
 *
 * @module
 */
import { Effect } from "effect"
import type { NodeId } from "../../../model/NodeId.ts"
import { decodeResponses } from "../../wire/frames.ts"
import { Invalid, type Request, type Response, Unknown } from "../../wire/messages.ts"
import { type Bundle, fits, maxBundleBytes, maxRequests, safeLength, statements, Submit } from "../../wire/signed.ts"
import type { Link } from "../Link.ts"
import type { Dependencies } from "./Dependencies.ts"
import type { Panel } from "./Panel.ts"
import { Votes } from "./Votes.ts"

/** After this time without an agreed answer, the client sends its requests again in a new bundle. */
const patienceMs = 4000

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
export class Bundler {
  private waiting: Array<Waiting> = []
  private round: Round | undefined
  private isScheduled = false
  private readonly panel: Panel
  private readonly with: Dependencies
  private readonly nextNumber: () => number
  private readonly respond: (response: Response) => void

  constructor(
    panel: Panel,
    dependencies: Dependencies,
    nextNumber: () => number,
    respond: (response: Response) => void,
  ) {
    this.panel = panel
    this.with = dependencies
    this.nextNumber = nextNumber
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
    const { after, fork, keys, signatories } = this.with
    let length = 0
    const surplus = this.waiting.findIndex(({ text }, index) =>
      index === maxRequests || ((length += text.length + 1) > safeLength - 256 && index > 0)
    )
    const requests = this.waiting.splice(0, surplus === -1 ? Infinity : surplus)
    const votes = new Votes(signatories.faulty)
    const round: Round = { number: this.nextNumber(), requests, bundle: undefined, votes, ends: [] }
    this.round = round
    round.ends.push(after(patienceMs, () => this.finish(round, [], votes.problem)))
    const text = this.textOf(round.number, requests)
    const sign = Effect.flatMap(keys.digest(text), (digest) => keys.sign(statements.bundle(digest)))
    fork(Effect.map(sign, (signature) => {
      round.bundle = { text, signature }
      for (const link of this.panel.connected) this.submit(link, round)
    }))
  }

  private submit(link: Link, round: Round): void {
    const { bundle, ends, number } = round
    if (bundle === undefined || round !== this.round) return
    ends.push(this.panel.ask(link, {
      request: (id) => Submit({ id, bundle }),
      statement: (digest) => statements.answers({ key: this.with.keys.publicKey, number }, digest),
      matters: () => round === this.round,
      hear: (node, text) => this.count(round, node, text),
      fail: () => {},
    }))
  }

  private count(round: Round, node: NodeId, text: string): void {
    const { votes } = round
    if (votes.add(node, text)) {
      for (const other of votes.against(text)) this.with.outvoted(other)
      const responses = decodeResponses(text)
      this.finish(round, typeof responses === "string" ? [] : responses, "the nodes have not kept the answer")
    } else if (votes.differ && votes.size >= this.panel.connected.length) {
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
