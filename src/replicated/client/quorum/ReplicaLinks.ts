/**
 * The links of a client to all nodes of a cluster whose nodes may lie. They check each node's keys when they open, and
 * the signature of all that it says.
 *
 * @module
 */
import { Array as Arr, Effect, Result } from "effect"
import { violated } from "../../../internal/invariant.ts"
import type { Timers } from "../../../internal/time/Timers.ts"
import * as Identity from "../../../model/Identity.ts"
import { NodeId } from "../../../model/NodeId.ts"
import { Invalid, type Request, type Response } from "../../wire/messages.ts"
import type { Signatories } from "../../wire/Signatories.ts"
import { nodeIn } from "../../wire/urls.ts"
import { vetted } from "../ClusterGuard.ts"
import type { TokenRefused } from "../errors.ts"
import { InternalRequest } from "../PendingRequest.ts"
import type { ReplicatedClientService } from "../ReplicatedClientService.ts"
import { Link, type LinkUser } from "../Link.ts"
import type { Listener, Transport } from "../Transport.ts"
import type { ClientKeys } from "./ClientKeys.ts"

/** What the parts of a quorum work with. */
export interface QuorumDependencies {
  readonly signatories: Signatories
  readonly keys: ClientKeys
  /** The name or the id of the cluster, if the user gave one. */
  readonly wanted: string | undefined
  readonly after: Timers["after"]
  /** Starts an effect at once. */
  readonly fork: (effect: Effect.Effect<void>) => void
  /** Called when a node has signed another answer than the one that the client believes. */
  readonly outvoted: (node: NodeId) => void
}

/** A request to one node. */
export interface Poll {
  readonly request: (id: number) => Request
  readonly cancellation?: (id: number) => Request
  /** The text that the node must have signed, given the digest of its responses, and how many it has sent before. */
  readonly statement: (digest: string, count: number) => string
  /** Whether a text could still change anything. If not, its signature is not checked. */
  readonly matters: () => boolean
  /** Takes responses that the node has signed, in order. */
  readonly hear: (node: NodeId, text: string) => void
  /** The node will say no more, or has said something that it has not signed. */
  readonly fail: () => void
}

/** Hears of changes of the links. */
export interface LinksObserver {
  readonly opened: (link: Link) => void
  readonly lost: () => void
}

/** The first and the longest pause before a link opens again. */
const [firstPauseMs, maxPauseMs] = [50, 1000]

/** A poll at one link. It checks the node's messages one after the other. */
class PendingPoll extends InternalRequest {
  private readonly unchecked: Array<Response> = []
  private count = 0
  private readonly poll: Poll
  private readonly node: NodeId
  private readonly with: QuorumDependencies

  constructor(poll: Poll, node: NodeId, dependencies: QuorumDependencies) {
    super(poll.request)
    this.poll = poll
    this.node = node
    this.with = dependencies
  }

  override cancellation(id: number): Request | undefined {
    return this.poll.cancellation?.(id)
  }

  take(response: Response): void {
    if (this.unchecked.push(response) === 1) this.checkNext()
  }

  fail(): void {
    if (this.isOver) return
    this.end()
    this.poll.fail()
  }

  private checkNext(): void {
    const { node, poll, unchecked: [response], with: { fork, keys } } = this
    if (response === undefined || this.isOver || !poll.matters()) return
    if (response._tag !== "Attested" || !response.text.isWellFormed()) return this.fail()
    const { signature, text } = response
    const check = Effect.flatMap(
      keys.digest(text),
      (digest) => keys.verify(node, poll.statement(digest, this.count++), signature),
    )
    fork(Effect.map(check, (isSigned) => {
      if (!isSigned) return this.fail()
      if (!this.isOver) poll.hear(node, text)
      this.unchecked.shift()
      this.checkNext()
    }))
  }
}

/** Keeps a link to every node open, until it is closed. */
export class ReplicaLinks implements LinkUser {
  readonly links: ReadonlyArray<Link>
  /** Why each link that is not open was lost. */
  readonly problems = new Map<Link, string | TokenRefused>()
  private readonly pauses = new Map<Link, { readonly ms: number; readonly cancel: () => void }>()
  private redials = 0
  private readonly observer: LinksObserver
  private readonly with: QuorumDependencies

  constructor(transports: ReadonlyArray<Transport>, dependencies: QuorumDependencies, observer: LinksObserver) {
    this.with = dependencies
    this.observer = observer
    this.links = transports.map((transport) =>
      new Link(vetted(transport, (cluster, verdict) => verdict(problemWith(dependencies, cluster))), dependencies.after)
    )
    for (const link of this.links) link.addUser(this)
  }

  /** The links over which a poll can go now. */
  get connected(): ReadonlyArray<Link> {
    return this.links.filter(({ isOpen }) => isOpen)
  }

  open(): void {
    for (const link of this.links) link.open()
  }

  close(): void {
    for (const { cancel } of this.pauses.values()) cancel()
    for (const link of this.links) link.close()
  }

  /**
   * Replaces the forwarded connections to silent nodes, since a faulty forwarder may keep them open and drop what they carry.
   * Their order changes each time, so that a round robin gives them to other nodes.
   */
  redial(hasAnswered: (node: NodeId) => boolean): void {
    const silent = this.links.filter(({ address, node }) =>
      node === undefined || node !== nodeIn(address) || !hasAnswered(node)
    )
    for (const link of Arr.rotate(silent, ++this.redials)) {
      if (link.isOpen && nodeIn(link.address) !== undefined) link.redial()
    }
  }

  /** Polls the node of an open link. Returns a function that ends the poll. */
  ask(link: Link, poll: Poll): () => void {
    if (link.node === undefined) violated(`${link.address} has never been open`)
    const pending = new PendingPoll(poll, link.node, this.with)
    link.ask(pending, this)
    return () => pending.end()
  }

  opened(link: Link): void {
    this.problems.delete(link)
    this.pauses.delete(link)
    this.observer.opened(link)
  }

  lost(link: Link, problem: string | TokenRefused): void {
    const ms = Math.min(2 * (this.pauses.get(link)?.ms ?? firstPauseMs / 2), maxPauseMs)
    this.pauses.set(link, { ms, cancel: this.with.after(ms, () => link.open()) })
    this.problems.set(link, problem)
    this.observer.lost()
  }

  take(_link: Link, pending: unknown, response: Response): void {
    if (pending instanceof PendingPoll) pending.take(response)
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// Keeps a client away from nodes that do not have its keys. If more of them say so than may lie, the client's keys are
// wrong, and its requests fail at once.

const cure = `give the client that cluster's keys.json, unchanged (option "keys"; synod: SYNOD_KEYS or --keys)`

/** The problem with one such node. */
export const otherKeys = `it has other keys than this client: check the address and the node's "publicKeys", or ${cure}`

const wrongKeys = `this client's keys are not those of the cluster at its addresses: check the addresses, or ${cure}`

/** Why a client must not use a node of this cluster; `undefined` if it may. */
const problemWith = (
  { signatories, wanted }: QuorumDependencies,
  cluster: Identity.Identity | undefined,
): string | undefined => {
  if (cluster?.id !== signatories.id) return otherKeys
  return wanted === undefined || wanted === cluster.id || wanted === cluster.name
    ? undefined
    : `it belongs to ${Identity.describe(cluster)}, not to "${wanted}": correct the option "cluster" (synod: --cluster)`
}

/** After this time, the client asks the nodes again. */
const refusalMs = 1000

/** Opens a connection that refuses every request because of the keys. Returns a function that closes it. */
export const openRefusing = ({ lost, opened, responded }: Listener, { after }: QuorumDependencies): () => void => {
  const cancel = after(refusalMs, () => lost(wrongKeys))
  opened(NodeId.make("nobody"), ({ _tag, id }) => {
    if (_tag !== "AwaitLeader" && _tag !== "Unwatch") responded(Invalid({ id, problem: wrongKeys }))
  })
  return cancel
}

/** Guards the transports of a client that asks one node at a time. */
export class KeyGuard {
  /** Why the latest node at each address must not be used. */
  private readonly problems = new Map<string, string | undefined>()
  private readonly with: QuorumDependencies

  constructor(dependencies: QuorumDependencies) {
    this.with = dependencies
  }

  guarded(transport: Transport): Transport {
    const { address, connect } = vetted(transport, (cluster, verdict) => {
      this.problems.set(address, problemWith(this.with, cluster))
      verdict(this.problems.get(address))
    })
    return {
      address,
      connect: (listener) => {
        let endRefusal = () => {}
        this.problems.delete(address)
        const close = connect({
          ...listener,
          lost: (problem) => {
            if (problem === otherKeys && this.areKeysWrong) endRefusal = openRefusing(listener, this.with)
            else listener.lost(problem)
          },
        })
        return () => {
          close()
          endRefusal()
        }
      },
    }
  }

  /** Marks the nodes that run, but must not be used. */
  marked(status: ReplicatedClientService["status"]): ReplicatedClientService["status"] {
    return Effect.map(
      status,
      (nodes) =>
        nodes.map((node) =>
          Result.isFailure(node.status) && this.problems.get(node.address) !== undefined
            ? { ...node, isRefused: true }
            : node
        ),
    )
  }

  private get areKeysWrong(): boolean {
    return [...this.problems.values()].filter((problem) => problem === otherKeys).length > this.with.signatories.faulty
  }
}
