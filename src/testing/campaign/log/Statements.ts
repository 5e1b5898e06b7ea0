/**
 * Checks what correct replicas sign, in a protocol that uses the messages of PBFT. A wrong signature loses data only if
 * liars make use of it at the right moment.
 *
 * @module
 */
import type { NodeId } from "../../../model/NodeId.ts"
import type { TraceEvent } from "../../../model/Trace.ts"
import { maxLiars } from "../../../protocols/Claims.ts"
import { Decided } from "../../../protocols/log/events.ts"
import { Resign } from "../../../protocols/log/messages.ts"
import * as M from "../../../protocols/pbft/messages.ts"
import type { Accepted, Prepared } from "../../../protocols/pbft/messages.ts"
import { is } from "../../../role/Message.ts"
import type { logSituations } from "../claims.ts"
import type { Stage } from "../Subject.ts"
import type { Watcher } from "../watchedCluster.ts"

/** The situations that a campaign of such a protocol should reach. */
export const signingSituations = [
  "a view that began with prepared certificates",
  "correct nodes that accepted different batches from a lying primary",
  "a slot decided under a lying primary",
  "a liar caught with an invalid proof",
  "a stable checkpoint",
  "a snapshot that a quorum signed",
  "slots fetched with their certificates",
] as const

/** The correct nodes that have signed each digest. */
type Signers = Map<string, Set<NodeId>>

/**
 * - A correct replica signs one batch per view and slot, over all its lives, and none in a view that it has left.
 * - Once a batch can have been decided, no correct replica accepts another for that slot in a later view. This is the
 *   predicate `committed` of Castro and Liskov (1999, section 4.2).
 * - A correct primary begins its view in one way.
 * - No correct replica takes another for a liar.
 */
export class Statements implements Watcher {
  readonly #stage: Stage
  readonly #members: ReadonlyArray<NodeId>
  readonly #liars: ReadonlyArray<NodeId>
  /** By kind of statement, view and slot. */
  readonly #signed = new Map<string, Signers>()
  /** By slot: the earliest statement that enough correct nodes have signed. */
  readonly #committed = new Map<number, Prepared>()
  /** The latest view in which a correct node has accepted each slot. */
  readonly #accepted = new Map<number, number>()
  /** The view that each node has last entered by a view change. */
  readonly #left = new Map<NodeId, number>()
  readonly #plans = new Map<number, string>()
  #ends = { decided: 0, stable: 0, snapshot: 0 }

  constructor(stage: Stage, members: ReadonlyArray<NodeId>, liars: ReadonlyArray<NodeId>) {
    this.#stage = stage
    this.#members = members
    this.#liars = liars
  }

  loaded(): void {}

  observe(event: TraceEvent): void {
    if (event._tag === "Sent") this.#sent(event.from.node, event.message)
    else if (event._tag === "Received") this.#received(event.to.node, event.message)
    else if (event._tag === "Emitted") this.#emitted(event.self.node, event.event)
  }

  #sent(node: NodeId, message: unknown): void {
    if (is(M.PrePrepare, message) || is(M.Prepare, message) || is(M.Commit, message)) {
      // A replica may pass on what another has signed.
      if (message.vote.signer === node) this.#signs(node, message.vote.statement)
    } else if (is(M.ViewChange, message)) {
      if (message.change.signer === node) this.#left.set(node, message.change.statement.view)
    } else if (is(M.NewView, message)) this.#begins(message)
    else if (is(M.Status, message)) {
      const { snapshot, stable } = this.#ends
      if (message.stable > stable) this.#reached("a stable checkpoint")
      if (message.snapshot > snapshot) this.#reached("a snapshot that a quorum signed")
      this.#ends.stable = Math.max(stable, message.stable)
      this.#ends.snapshot = Math.max(snapshot, message.snapshot)
    }
  }

  #received(node: NodeId, message: unknown): void {
    if (is(M.Slots, message) && message.slots.length > 0) this.#reached("slots fetched with their certificates")
    if (is(Resign, message) && node === this.#primaryOf(Math.max(0, ...this.#plans.keys()))) {
      this.#reached("a leader that hands over")
    }
  }

  #emitted(node: NodeId, event: unknown): void {
    if (is(M.Caught, event)) {
      if (this.#liars.includes(event.node)) this.#reached("a liar caught with an invalid proof")
      else this.#stage.violated(`${node} takes the correct node ${event.node} for a liar, because of ${event.what}`)
    } else if (is(Decided, event) && event.slot >= this.#ends.decided) {
      this.#ends.decided = event.slot + 1
      const view = this.#accepted.get(event.slot)
      if (this.#liars.some((liar) => view !== undefined && liar === this.#primaryOf(view))) {
        this.#reached("a slot decided under a lying primary")
      }
    }
  }

  #signs(node: NodeId, statement: Accepted | Prepared): void {
    const { _tag, digest, slot, view } = statement
    const key = `${_tag} ${view} ${slot}`
    const all: Signers = this.#signed.get(key) ?? new Map()
    const signers = all.get(digest) ?? new Set()
    if (signers.has(node)) return
    const where = `for slot ${slot} in view ${view}`
    if (all.values().some((others) => others.has(node))) this.#stage.violated(`${node} signs two batches ${where}`)
    if (view < (this.#left.get(node) ?? 0)) this.#stage.violated(`${node} signs a batch ${where}, which it has left`)
    const isRival = all.size > 0 && signers.size === 0
    this.#signed.set(key, all.set(digest, signers.add(node)))
    if (statement._tag === "Accepted") return this.#accepts(node, statement, isRival)
    if (isRival) this.#stage.violated(`correct nodes have prepared different batches ${where}`)
    const { length } = this.#members
    const isCommitted = 2 * (signers.size + this.#liars.length) > length + maxLiars(length)
    if (isCommitted && !this.#committed.has(slot)) this.#committed.set(slot, statement)
  }

  #accepts(node: NodeId, { digest, slot, view }: Accepted, isRival: boolean): void {
    if (isRival) this.#reached("correct nodes that accepted different batches from a lying primary")
    const before = this.#accepted.get(slot) ?? view
    if (before < view) this.#reached("a slot proposed again in a higher ballot")
    this.#accepted.set(slot, Math.max(before, view))
    const committed = this.#committed.get(slot)
    if (committed === undefined || committed.view >= view || committed.digest === digest) return
    this.#stage.violated(
      `${node} accepts a batch for slot ${slot} in view ${view}, but another was committed in view ${committed.view}`,
    )
  }

  #begins({ changes, plan: { signature, signer, statement: { digests, first, view } } }: M.NewView): void {
    const known = this.#plans.get(view)
    if (known !== undefined) {
      if (known === signature || this.#liars.includes(signer)) return
      return this.#stage.violated(`${signer} begins view ${view} in two ways`)
    }
    this.#plans.set(view, signature)
    if (changes.some(({ statement }) => statement.prepared.length > 0)) {
      this.#reached("a view that began with prepared certificates")
    }
    if (first + digests.length > this.#ends.decided) this.#reached("a new leader while slots are in flight")
  }

  #primaryOf(view: number): NodeId | undefined {
    return this.#members[view % this.#members.length]
  }

  #reached(situation: typeof signingSituations[number] | typeof logSituations[number]): void {
    this.#stage.situations.reached(situation)
  }
}
