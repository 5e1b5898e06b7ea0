/**
 * A client's connection to a replica that it does not trust. The replica signs its answers and the changes of watches,
 * and the client compares them with those of other replicas.
 *
 * @module
 */
import { Recent } from "../../../internal/Recent.ts"
import type { ChangeHistory } from "../../machine/Changes.ts"
import { changesTooLarge } from "../../wire/answers.ts"
import type { Connection } from "../../wire/Connection.ts"
import { isFarTooLong } from "../../wire/frames.ts"
import { maxAheadMs, maxSharedFrameLength, maxSignedChangesLength } from "../../wire/limits.ts"
import * as messages from "../../wire/messages.ts"
import { Attested, noResponses, type Relay, safeLength, statements, type Submit } from "../../wire/signed.ts"
import { isLast } from "../../wire/watches.ts"
import type { Core } from "../core.ts"
import { maxRepliesLength, maxWatches, maxWatchesLength } from "../limits.ts"
import type { SharedRoom } from "../space/SharedRoom.ts"
import type { CallTimer } from "../reports/TrafficMeter.ts"
import type { Watcher } from "../reads/Watches.ts"
import {
  type Bundles,
  lengthPerValue,
  type NodeKeys,
  type ParsedBundle,
  type Pool,
  refusalOfControl,
  type Signers,
  type Verified,
} from "./Bundles.ts"
import type { Executor } from "./Executor.ts"
import { fitting } from "./Proposal.ts"

/** The parts of the replica that serve clients. */
export interface Dependencies extends Pick<Core, "machine" | "meter" | "nowMs" | "seed" | "soon" | "watches"> {
  readonly keys: NodeKeys
  readonly bundles: Bundles
  readonly pool: Pool
  readonly replies: Replies
  readonly executor: Executor
  /** For the watches and the waiters of all connections. */
  readonly room: SharedRoom
  /** The watches that wait for this replica to catch up. Each function begins one, or returns false. */
  readonly earlyWatches: Map<SignedWatch, () => boolean>
  /** How many calls of a request count as this node's traffic. */
  readonly callsIn: (request: messages.Request) => number
  /** Called after bundles have entered the pool. */
  readonly onWaiting: () => void
  readonly askStatus: (request: messages.AskStatus, respond: (response: messages.Response) => void) => void
  /** Why the replica has stopped; `undefined` while it runs. */
  readonly stopped: () => string | undefined
  readonly wallMs: () => number
}

const needsKeys =
  "the nodes of this cluster may lie, and a client without their public keys would trust one of them: " +
  'give it the keys (option "keys"; synod: SYNOD_KEYS or --keys)'

const noRoom = "the node's memory for watches and waiting requests is full, and this client holds most of it"

/** What a watch or a waiter counts besides its text. */
const lengthPerRequest = 512

/** The responses to a bundle that cannot enter the log. Its sound requests come again in another one. */
const refusalOf = ({ problems, requests }: Verified): ReadonlyArray<messages.Response> =>
  requests.map(({ id }, index) => {
    const problem = problems.get(index)
    return problem === undefined
      ? messages.Unavailable({ id, why: "another request in its bundle was invalid" })
      : messages.Invalid({ id, problem, reason: "Refused" })
  })

export class SignedConnection implements Connection {
  readonly address: string | undefined
  private isClosed = false
  /** By signer. A client waits only for its latest bundle. */
  private readonly waiters = new Map<string, { readonly waiter: Waiter; readonly release: () => void }>()
  private readonly watches = new Map<number, { readonly watch: SignedWatch; readonly release: () => void }>()
  private watchesLength = 0
  private readonly timer: CallTimer
  private readonly with: Dependencies
  private readonly respond: (response: messages.Response) => void

  constructor(dependencies: Dependencies, respond: (response: messages.Response) => void, address?: string) {
    this.address = address
    this.with = dependencies
    this.respond = (response) => {
      if (this.isClosed) return
      this.timer.stop(response)
      respond(response)
    }
    this.timer = dependencies.meter.timer(dependencies.callsIn)
  }

  request(request: messages.Request): void {
    const { id } = request
    this.timer.start(request)
    const why = this.with.stopped()
    if (why !== undefined) return this.respond(messages.Unavailable({ id, why }))
    switch (request._tag) {
      case "Submit":
        return this.submit(request)
      case "Relay":
        return this.relay(request)
      case "Watch":
        return request.nonce === undefined ? this.refuse(id, needsKeys) : this.watch(request)
      case "Unwatch":
        return this.unwatch(id)
      case "AskStatus":
        return this.with.askStatus(request, this.respond)
      case "Query":
        return this.query(request)
      default:
        return this.refuse(id, needsKeys)
    }
  }

  close(): void {
    this.isClosed = true
    for (const id of this.watches.keys()) this.unwatch(id)
    for (const signer of this.waiters.keys()) this.dismiss(signer)
  }

  private submit({ bundle, id }: Submit): void {
    const { bundles, nowMs, onWaiting, pool, replies, room } = this.with
    const verified = bundles.verify(bundle)
    if (typeof verified === "string") return this.refuse(id, verified)
    const { key, number, signer } = verified
    const waiter: Waiter = { id, key, number, signer, respond: (response) => this.dismiss(signer, response) }
    if (verified.problems.size > 0) {
      return replies.send({ ...waiter, respond: this.respond }, JSON.stringify(refusalOf(verified)))
    }
    this.dismiss(signer)
    const release = room.take(this, key.length + lengthPerRequest, () => this.dismiss(signer))
    this.waiters.set(signer, { waiter, release })
    replies.await(waiter)
    pool.add(verified, this, nowMs())
    onWaiting()
  }

  /** Ends the wait of a client, if it waits. Without a response, the outcome of its bundle is unknown. */
  private dismiss(signer: string, response?: Attested): void {
    const held = this.waiters.get(signer)
    if (held === undefined) return
    this.waiters.delete(signer)
    held.release()
    this.with.replies.forget(held.waiter)
    this.respond(response ?? messages.Unknown({ id: held.waiter.id }))
  }

  private relay({ bundles, from, id, signature }: Relay): void {
    const { keys, nowMs, onWaiting, pool } = this.with
    if (!keys.verify(from, statements.relay(keys.node, bundles), signature)) {
      return this.refuse(id, `node "${from}" has not signed this relay`)
    }
    const sound = bundles.values().map((bundle) => this.with.bundles.verify(bundle))
      .flatMap((verified) => typeof verified === "string" || verified.problems.size > 0 ? [] : [verified])
    pool.relay(from, fitting(sound, safeLength), this, nowMs())
    onWaiting()
    this.respond(messages.Answered({ id, exit: { _tag: "Success", value: null }, ageMs: 0 }))
  }

  /** The caller of a stale read has chosen to trust one node. The state was current at the time of its latest batch. */
  private query(query: messages.Query): void {
    const { executor, machine, seed, wallMs } = this.with
    const problem = refusalOfControl(query) ?? (query.consistency === "stale" ? undefined : needsKeys)
    if (problem !== undefined) return this.refuse(query.id, problem)
    const ageMs = machine.batches === 0 ? Number.MAX_SAFE_INTEGER : Math.max(wallMs() - machine.nowMs + maxAheadMs, 0)
    this.respond(executor.query(query, seed(), ageMs))
  }

  private watch(request: messages.Watch): void {
    const { id, service } = request
    const instance = this.with.machine.services.get(service)
    if (instance === undefined) return this.refuse(id, `there is no service "${service}"`)
    if (this.watches.has(id) || this.watches.size >= maxWatches) {
      return this.refuse(id, `a connection may have ${maxWatches} watches, each with a number of its own`)
    }
    const watch = new SignedWatch(request, (response) => {
      if (response.isLive !== true) this.unwatch(id)
      this.respond(response)
    }, this.with)
    if (this.watchesLength + watch.requestLength > maxWatchesLength) {
      return this.refuse(id, "the topics of this connection's watches are too long: end some, or use another client")
    }
    this.watchesLength += watch.requestLength
    const release = this.with.room.take(this, watch.requestLength + lengthPerRequest, () => {
      this.unwatch(id)
      this.respond(messages.Unavailable({ id, why: noRoom }))
    })
    this.watches.set(id, { watch, release })
    const begin = () => watch.begin(this.with.machine.recordOf(instance.service.name).history)
    if (!begin()) this.with.earlyWatches.set(watch, begin)
  }

  private unwatch(id: number): void {
    const held = this.watches.get(id)
    if (held === undefined) return
    const { release, watch } = held
    release()
    this.watches.delete(id)
    this.watchesLength -= watch.requestLength
    this.with.earlyWatches.delete(watch)
    watch.end()
  }

  private refuse(id: number, problem: string): void {
    this.respond(messages.Invalid({ id, problem }))
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// Signs the responses to bundles, for the clients that wait and for those whose bundle arrives after the log has it.

/** A request for the responses to a bundle. */
interface Waiter extends Pick<ParsedBundle, "key" | "number" | "signer"> {
  readonly id: number
  readonly respond: (response: Attested) => void
}

/** The responses of one replica. */
export class Replies {
  private readonly recent = new Recent<{ readonly number: number; readonly text: string }>(
    maxRepliesLength,
    lengthPerValue,
  )
  private readonly waiters = new Map<string, Set<Waiter>>()
  private readonly keys: NodeKeys
  private readonly signers: Signers

  constructor(keys: NodeKeys, signers: Signers) {
    this.keys = keys
    this.signers = signers
  }

  /** Answers a waiter as soon as its bundle is spent. */
  await(waiter: Waiter): void {
    const { signer } = waiter
    if (this.signers.isSpent(waiter)) return this.answer(waiter)
    this.waiters.set(signer, (this.waiters.get(signer) ?? new Set()).add(waiter))
  }

  forget(waiter: Waiter): void {
    const waiters = this.waiters.get(waiter.signer)
    if (waiters?.delete(waiter) === true && waiters.size === 0) this.waiters.delete(waiter.signer)
  }

  /** Takes the responses to a bundle that has been applied. */
  applied({ number, signer }: ParsedBundle, text: string = noResponses): void {
    this.recent.set(signer, { number, text }, text.length)
    this.wake(signer)
  }

  /** Call it after a snapshot has replaced the state. */
  restored(): void {
    for (const signer of this.waiters.keys()) this.wake(signer)
  }

  /** Signs responses for a waiter. */
  send(waiter: Waiter, text: string): void {
    const signature = this.keys.sign(statements.answers(waiter, this.keys.digest(text)))
    waiter.respond(Attested({ id: waiter.id, text, signature }))
  }

  private wake(signer: string): void {
    for (const waiter of this.waiters.get(signer) ?? []) {
      if (!this.signers.isSpent(waiter)) continue
      this.forget(waiter)
      this.answer(waiter)
    }
  }

  private answer(waiter: Waiter): void {
    const latest = this.recent.get(waiter.signer)
    this.send(waiter, latest?.number === waiter.number ? latest.text : noResponses)
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// A client's watch at one replica. The replica signs the changes of each turn together.

/** A watch from a position on which the nodes have agreed. */
class SignedWatch {
  /** The length of the request, which it keeps. */
  readonly requestLength: number
  private texts: Array<string> = []
  private length = 0
  private count = 0
  private isOver = false
  private readonly request: messages.Watch
  private readonly watch: Watcher
  private readonly respond: (response: Attested) => void
  private readonly with: Dependencies

  constructor(request: messages.Watch, respond: (response: Attested) => void, dependencies: Dependencies) {
    const { id, service, topics } = request
    this.request = request
    this.requestLength = JSON.stringify(request).length
    this.respond = respond
    this.with = dependencies
    this.watch = { id, service, topics, respond: (response) => this.add(response), onEnd: () => {} }
  }

  /** Begins, unless this replica has not come that far yet. Returns whether it has begun. */
  begin(history: ChangeHistory): boolean {
    const index = Math.max(this.request.from ?? history.next, 1) - 1
    if (index >= history.next) return false
    this.with.watches.begin(this.watch, { index }, history)
    return true
  }

  end(): void {
    this.isOver = true
    this.with.watches.end(this.watch)
  }

  private add(response: messages.Response): void {
    const isHopeless = response._tag === "Changed" && isFarTooLong(response.changes)
    const text = isHopeless ? undefined : JSON.stringify(response)
    if (text === undefined || text.length > maxSignedChangesLength) {
      return this.add(changesTooLarge(response.id, `${maxSignedChangesLength} characters`))
    }
    this.length += text.length
    if (this.texts.push(text) === 1) this.with.soon(() => this.flush(true))
    if (isLast(response) || this.length >= maxSharedFrameLength) this.flush(!isLast(response))
  }

  private flush(isLive: boolean): void {
    if (this.texts.length === 0 || this.isOver) return
    const { request, with: { keys } } = this
    const text = `[${this.texts.join()}]`
    this.texts = []
    this.length = 0
    const signature = keys.sign(statements.changes(request, this.count++, keys.digest(text)))
    this.respond(Attested({ id: request.id, text, signature, isLive }))
  }
}
