/**
 * A liar that understands the messages of PBFT. Each of its goals is a wrong step of a peer, and takes several values and
 * messages that fit together. Random changes almost never produce those.
 *
 * @module
 */
import { Effect, Predicate, Schema } from "effect"
import type { NodeId } from "../../../model/NodeId.ts"
import * as Signed from "../../../model/Signed.ts"
import { Slot } from "../../../model/Slot.ts"
import type { LogProtocol } from "../../../protocols/log/LogProtocol.ts"
import { type Between, primaryOf } from "../../../protocols/pbft/Action.ts"
import * as M from "../../../protocols/pbft/messages.ts"
import { quorum } from "../../../protocols/pbft/replica.ts"
import { type Means, Strategy } from "../../faults/Liar.ts"
import { vocabularyOf } from "./replicaChecks.ts"

/** The true messages that a goal may replace. */
const Occasion = Schema.Union(
  [M.Status, M.PrePrepare, M.ViewChange, M.NewView, M.Slots, M.Manifest].map(({ schema }) => schema),
)
type Occasion = typeof Occasion.Type

// Another lie may have changed anything, so these check the whole form.
const isOccasion = Schema.is(Occasion)
const isBatch = Schema.is(M.Batch)
const isAccepted = Schema.is(M.Accepted.schema)
const isReached = Schema.is(M.Reached.schema)
const isChange = Schema.is(Signed.schema(M.Left.schema))

/** The messages to send in place of a true one, given the latest status of its receiver. */
type Goal = (truth: Occasion, peer: M.Status, to: NodeId) => ReadonlyArray<Between>

class Attacker implements Strategy {
  readonly #with: Means
  readonly #quorum: number
  readonly #peers = new Map<NodeId, M.Status>()
  /** By digest. */
  readonly #batches = new Map<string, M.Batch>()
  /** The false batch for each slot. Several peers must get the same one to make a quorum. */
  readonly #rivals = new Map<number, M.Batch>()
  #latest: M.Batch = []

  constructor(means: Means) {
    this.#with = means
    this.#quorum = quorum(means.nodes.length)
  }

  note(from: NodeId, message: unknown): void {
    if (!Predicate.isTagged(message, "Status") && !Predicate.isTagged(message, "PrePrepare")) return
    if (!isOccasion(message)) return
    if (message._tag === "Status") this.#peers.set(from, message)
    else this.#batches.set(message.vote.statement.digest, this.#latest = message.batch)
  }

  pursue(number: number, to: NodeId, truth: unknown): ReadonlyArray<unknown> {
    const [peer, goal] = [this.#peers.get(to), this.#goals[number % this.#goals.length]]
    return peer && goal !== undefined && isOccasion(truth) ? goal(truth, peer, to) : [truth]
  }

  /** A peer decides a slot, or takes a checkpoint, that no quorum has signed. */
  readonly #decide: Goal = (truth, { begun, chosen }) => {
    if (truth._tag !== "Status") return [truth]
    const { dice } = this.#with
    if (dice.isDrawn(1 / 4)) return [truth, M.Stable({ certificate: this.#checkpoint(chosen) })]
    const slot = this.#near(chosen)
    const seen = dice.isDrawn(1 / 2) ? this.#accepted().findLast((one) => one.slot === slot) : undefined
    const { digest, view } = seen ?? this.#rivalVote(begun, slot)
    const batch = (dice.isDrawn(3 / 4) ? this.#batches.get(digest) : undefined) ?? this.#rival(slot)
    const commits = this.#certificate(M.Prepared({ view: view + dice.oneOf(0, 0, 1), slot, digest }))
    return [truth, M.Slots({ slots: [{ batch, commits }], chosen })]
  }

  /** A peer votes for a second batch, or for one in a view or a slot that is not open. */
  readonly #intrude: Goal = (truth, { begun, chosen, wish }) => {
    const { dice } = this.#with
    if (truth._tag === "PrePrepare") {
      return [truth, ...this.#propose(this.#rivalVote(truth.vote.statement.view, truth.vote.statement.slot))]
    }
    if (truth._tag === "NewView") {
      const { digests, first, view } = truth.plan.statement
      const slot = Slot.make(Math.max(0, first + dice.oneOf(0, digests.length) - 1))
      const lies = [slot, chosen].flatMap((one) => this.#propose(this.#rivalVote(view, one)))
      return [...lies, truth, ...lies]
    }
    const view = dice.oneOf(begun, wish, this.#ownViewFrom(begun), this.#ownViewFrom(begun - this.#with.nodes.length))
    const slot = dice.isDrawn(1 / 8) ? Slot.make(100 * Math.ceil(chosen / 100 + 1)) : this.#near(chosen)
    return [truth, ...this.#propose(this.#rivalVote(view, slot))]
  }

  /** Peers prepare different batches, or all of them one that no client has asked for. */
  readonly #split: Goal = (truth) => {
    if (truth._tag !== "PrePrepare") return [truth]
    const { slot, view } = truth.vote.statement
    return this.#with.dice.isDrawn(1 / 8)
      ? [{ ...truth, batch: this.#rival(slot) }]
      : this.#propose(this.#rivalVote(view, slot))
  }

  /** The next view begins with batches that have lost, or without those that have won. */
  readonly #mislead: Goal = (truth, peer, to) => {
    if (truth._tag === "Status") return this.#provoke(truth, to)
    if (truth._tag === "ViewChange") {
      const change = this.#falseChange(truth.change.statement, peer)
      const open = change.statement.prepared.filter(([{ statement }]) => statement.slot >= peer.chosen)
      const batches = open.map(([{ statement }]) => this.#batches.get(statement.digest))
        .filter(Predicate.isNotUndefined)
      return [M.ViewChange({ change }), ...batches.map((batch) => M.FetchedBatch({ batch }))]
    }
    if (truth._tag !== "NewView") return [truth]
    const changes = truth.changes.map((change) =>
      change.signer === this.#with.keys.node ? this.#falseChange(change.statement, peer) : change
    )
    return [this.#newView(truth.plan.statement.view, changes)]
  }

  /** A peer begins a view that no quorum has entered, or with a plan that does not follow from the view changes. */
  readonly #usurp: Goal = (truth, { begun, chosen }) => {
    const { dice, keys, signatures } = this.#with
    if (truth._tag === "NewView") {
      const { digests, first, view } = truth.plan.statement
      const rival = this.#rivalVote(view, chosen).digest
      const wrong = dice.oneOf<Partial<M.Begun>>(
        { digests: digests.slice(0, -1) },
        { digests: [...digests.slice(0, -1), rival] },
        { digests: [...digests, rival] },
        {},
        { first: this.#near(first) },
      )
      return [{ ...truth, plan: Signed.make(keys, { ...truth.plan.statement, ...wrong }) }]
    }
    if (truth._tag !== "Status") return [truth]
    const view = this.#ownViewFrom(begun + 1)
    const own = Signed.make(keys, M.Left({ view, stable: null, prepared: [] }))
    const seen = signatures.all.filter(({ signer, statement }) =>
      signer !== keys.node && statement._tag === "Left" && Reflect.get(statement, "view") === view
    ).filter(isChange)
    const changes = signatures.padded([own, ...seen.slice(0, this.#quorum - 2)], this.#quorum).filter(isChange)
    return [truth, this.#newView(view, changes)]
  }

  /** Peers keep changing their view, or wait for slots that do not exist. */
  readonly #stall: Goal = (truth, peer) => {
    const step = this.#with.dice.oneOf(1, 1000)
    const wish = peer.wish + step
    return truth._tag === "Status" ? [{ ...truth, wish, suspects: wish, chosen: Slot.make(peer.chosen + step) }] : []
  }

  /** A peer that catches up takes other data than the true proofs name. As the primary, the liar makes one lag. */
  readonly #poison: Goal = (truth, { begun }, to) => {
    const { dice, keys, nodes: members } = this.#with
    if (truth._tag === "PrePrepare") return primaryOf(begun + 2, { members }) === to ? [] : [truth]
    if (truth._tag === "Status") return [{ ...truth, chosen: Slot.make(truth.chosen + 1) }]
    if (truth._tag === "Manifest") {
      const parts = truth.digests.map(() => "forged")
      const digests = dice.oneOf(truth.digests, parts.map((part) => Signed.digestOf(keys, part)))
      return [{ ...truth, digests }, M.Parts({ end: M.endOf(truth.certificate), index: 0, parts })]
    }
    if (truth._tag !== "Slots") return [truth]
    const slots = truth.slots.map(({ batch, commits }) => {
      const [{ statement }] = commits
      const { slot, view } = statement
      return dice.oneOf<M.Committed>(
        { batch: this.#rival(slot), commits },
        { batch, commits: this.#certificate({ ...statement, view: view + 1 }) },
      )
    })
    return [{ ...truth, slots: slots.slice(dice.oneOf(0, 0, 1)) }]
  }

  /** View changes are rare, so the goal that needs one counts twice. */
  readonly #goals = [
    this.#decide,
    this.#intrude,
    this.#split,
    this.#mislead,
    this.#mislead,
    this.#usurp,
    this.#stall,
    this.#poison,
  ]

  /**
   * Asks for the next view. As the primary, the liar first gets its successor's vote for a batch that nobody else sees.
   * It claims to have prepared that, in a view change that comes before all others.
   */
  #provoke(truth: M.Status, to: NodeId): ReadonlyArray<Between> {
    const [{ keys, nodes: members, signatures }, { begun, chosen }] = [this.#with, truth]
    const status = { ...truth, wish: Math.max(truth.wish, begun + 1) }
    if (primaryOf(begun, { members }) !== keys.node) return [status]
    const claim = this.#accepted().findLast(({ digest, slot, view }) =>
      view === begun && slot >= chosen && this.#rivals.has(slot) && this.#rivalVote(view, slot).digest === digest
    )
    if (claim === undefined) {
      const isVictim = primaryOf(begun + 1, { members }) === to
      return isVictim ? [truth, ...this.#propose(this.#rivalVote(begun, Slot.make(chosen + 8)))] : [truth]
    }
    const reached = signatures.all.map(({ statement }) => statement).filter(isReached).find(({ end }) =>
      end === truth.stable
    )
    const stable = reached === undefined ? null : this.#certificate(reached)
    const change = Signed.make(keys, M.Left({ view: begun + 1, stable, prepared: [this.#certificate(claim)] }))
    return [status, M.ViewChange({ change })]
  }

  /** A view change that hides all certificates, or has one that the true one lacks. */
  #falseChange(truth: M.Left, { chosen }: M.Status): Signed.Signed<M.Left> {
    const { dice, keys } = this.#with
    const { prepared, stable, view } = truth
    const unreported = this.#accepted().filter((one) =>
      one.view < view && one.slot >= M.endOf(stable) &&
      !prepared.some(([{ statement }]) => statement.slot === one.slot && statement.digest === one.digest)
    )
    const [claim = this.#rivalVote(view - 1, this.#near(chosen))] = dice.isDrawn(3 / 4)
      ? dice.oneOf(unreported.toReversed(), dice.shuffled(unreported))
      : []
    const others = prepared.filter(([{ statement }]) => statement.slot !== claim.slot)
    const lie = dice.isDrawn(2 / 3)
      ? { prepared: dice.shuffled([...others, this.#certificate(claim)]) }
      : { prepared: [], stable: dice.oneOf(null, this.#checkpoint(this.#near(chosen))) }
    return Signed.make(keys, { ...truth, ...lie })
  }

  /** With the plan that a peer computes if it believes these view changes. */
  #newView(view: number, changes: M.NewView["changes"]): M.NewView {
    const { keys } = this.#with
    const first = Slot.make(Math.max(0, ...changes.map(({ statement }) => M.endOf(statement.stable))))
    const claims = changes.flatMap(({ statement }) => statement.prepared).map(([{ statement }]) => statement)
      .sort((one, other) => other.view - one.view)
    const digests = Array.from(
      { length: Math.max(first, ...claims.map(({ slot }) => slot + 1)) - first },
      (_, offset) => claims.find(({ slot }) => slot === first + offset)?.digest ?? Signed.digestOf(keys, []),
    )
    return M.NewView({ plan: Signed.make(keys, M.Begun({ view, first, digests })), changes })
  }

  /** The liar's part in all three phases. */
  #propose(accepted: M.Accepted): ReadonlyArray<Between> {
    const [{ keys }, { digest, slot, view }] = [this.#with, accepted]
    const vote = Signed.make(keys, accepted)
    const commit = M.Commit({ vote: Signed.make(keys, M.Prepared({ view, slot, digest })) })
    return [M.PrePrepare({ vote, batch: this.#rival(slot) }), M.Prepare({ vote }), commit]
  }

  /** An earlier batch again, the latest one with a change, or else a read that nobody has asked for. */
  #rival(slot: Slot): M.Batch {
    const { dice, forge } = this.#with
    const known = this.#rivals.get(slot)
    if (known !== undefined) return known
    const drawn = dice.isDrawn(1 / 4) ? dice.oneOf([], ...this.#batches.values()) : forge(this.#latest)
    const batch = isBatch(drawn) && drawn.length > 0 ? drawn : [{ ticket: `forged ${slot}`, commands: [] }]
    this.#rivals.set(slot, batch)
    return batch
  }

  #rivalVote(view: number, slot: Slot): M.Accepted {
    const digest = Signed.digestOf(this.#with.keys, this.#rival(slot))
    this.#batches.set(digest, this.#rival(slot))
    return M.Accepted({ view, slot, digest })
  }

  #checkpoint(end: Slot): M.Certificate<M.Reached> {
    return this.#certificate(M.Reached({ end, history: "", weight: 0, image: null }))
  }

  #certificate<A extends Signed.Statement>(statement: A): M.Certificate<A> {
    const { signatures } = this.#with
    return signatures.padded(signatures.of(statement), this.#quorum)
  }

  /** What other nodes have accepted. */
  #accepted(): ReadonlyArray<M.Accepted> {
    const { keys, signatures } = this.#with
    return signatures.all.filter(({ signer, statement }) => signer !== keys.node && statement._tag === "Accepted")
      .map(({ statement }) => statement).filter(isAccepted)
  }

  #near(slot: Slot): Slot {
    return Slot.make(Math.max(0, slot + this.#with.dice.oneOf(-1, 0, 0, 0, 1, 2)))
  }

  /** The first view from this one on in which the liar is the primary. */
  #ownViewFrom(view: number): number {
    const { keys, nodes } = this.#with
    return view >= 0 && primaryOf(view, { members: nodes }) === keys.node ? view : this.#ownViewFrom(view + 1)
  }
}

/** Makes attackers of the liars of a cluster that is starting, if its protocol uses the messages of PBFT. */
export const withAttackers = <A, E, R>(protocol: LogProtocol, start: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  vocabularyOf(protocol).signs ? Effect.provideService(start, Strategy, (means) => new Attacker(means)) : start
