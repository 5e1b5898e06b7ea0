/**
 * Checks the evidence on which correct replicas of PBFT act, and what they must remember. Two decisions differ only after
 * several wrong steps that fit together. This reports the first one.
 *
 * It shares no rule with the protocol, and asks only for what the proof of safety needs (Castro and Liskov 1999, 4.5.1).
 * So a variant may take larger quorums, skip invalid certificates, or leave out votes that are implied.
 *
 * @module
 */
import * as Log from "../../../model/Log.ts"
import type { NodeId } from "../../../model/NodeId.ts"
import * as Signed from "../../../model/Signed.ts"
import type { TraceEvent } from "../../../model/Trace.ts"
import type { Claims } from "../../../protocols/Claims.ts"
import { primaryOf } from "../../../protocols/pbft/Action.ts"
import * as M from "../../../protocols/pbft/messages.ts"
import { at, durable, type State } from "../../../protocols/pbft/state.ts"
import { is } from "../../../role/Message.ts"
import { simulatedKeys } from "../../simulation/World.ts"
import type { Stage } from "../Subject.ts"
import { valueIn, type Watcher } from "../watchedCluster.ts"

/** Each completes a sentence that begins with the name of a node. */
type Problems = Generator<string, void>

/** What a correct replica has told others, over all its lives, and its latest state. */
class Replica {
  state: State | undefined
  /** The latest view in which it has signed anything. */
  view = 0
  /** The replica's latest votes, by slot. */
  readonly accepted = new Map<number, M.Placement>()
  readonly prepared = new Map<number, M.Placement>()
  /** By view. */
  readonly plans = new Map<number, M.Begun>()
}

/** No timeouts take a replica this far beyond all others in one step. */
const farViews = 500

const isState = (state: object): state is State => durable.every((field) => field in state)

const where = ({ slot, view }: M.Placement): string => `for slot ${slot} in view ${view}`

const isSigned = (signed: Signed.Signed): boolean => Signed.isValid(simulatedKeys(signed.signer), signed)

const digestAt = (node: NodeId, value: unknown): string => Signed.digestOf(simulatedKeys(node), value)

/** Reports only one violation, since the later ones follow from it. */
export class Evidence implements Watcher {
  readonly #stage: Stage
  readonly #members: ReadonlyArray<NodeId>
  readonly #correct: ReadonlyArray<NodeId>
  readonly #tolerated: number
  readonly #quorum: number
  readonly #replicas = new Map<NodeId, Replica>()
  /** The plans that correct replicas have followed, by signature. */
  readonly #plans = new Map<string, M.Begun>()
  /** The pre-prepares of correct primaries. */
  readonly #proposed = new Set<string>()
  #isOver: boolean

  /** Among more liars than the protocol claims to tolerate, no replica is to blame. */
  constructor(stage: Stage, claims: Claims, members: ReadonlyArray<NodeId>, liars: ReadonlyArray<NodeId>) {
    const tolerated = claims.nodesThatMayFail(members.length)
    this.#stage = stage
    this.#members = members
    this.#correct = members.filter((node) => !liars.includes(node))
    this.#tolerated = tolerated
    this.#quorum = Math.ceil((members.length + tolerated + 1) / 2)
    this.#isOver = liars.length > tolerated
  }

  loaded(): void {}

  observe(event: TraceEvent): void {
    if (this.#isOver) return
    if (event._tag === "Sent") this.#report(event.from.node, this.#sent(event.from.node, event.message))
    else if (event._tag === "Changed" && isState(event.state)) {
      this.#report(event.self.node, this.#changed(event.self.node, event.state))
    }
  }

  #report(node: NodeId, [problem]: Problems): void {
    if (problem === undefined) return
    this.#isOver = true
    this.#stage.violated(`${node} ${problem}`)
  }

  *#sent(node: NodeId, message: unknown): Problems {
    const replica = this.#replicas.get(node)
    if (replica?.state === undefined) return
    if (is(M.ViewChange, message) || is(M.NewView, message)) {
      const changes = is(M.NewView, message) ? message.changes : [message.change]
      for (const { signer, statement } of changes) if (signer === node) yield* this.#leaves(replica, statement)
    } else if (is(M.PrePrepare, message) || is(M.Prepare, message) || is(M.Commit, message)) {
      const { signer, statement } = message.vote
      const votes = statement._tag === "Accepted" ? replica.accepted : replica.prepared
      if (signer !== node || votes.get(statement.slot) === statement) return
      votes.set(statement.slot, statement)
      replica.view = Math.max(replica.view, statement.view)
      if (statement._tag === "Accepted") yield* this.#accepts(node, replica, statement)
      yield* this.#remembers(replica, replica.state)
    }
  }

  *#accepts(node: NodeId, { plans }: Replica, vote: M.Accepted): Problems {
    const { digest, slot, view } = vote
    const [primary, key] = [this.#primaryOf(view), `${view} ${slot} ${digest}`]
    if (node === primary) this.#proposed.add(key)
    else if (this.#correct.includes(primary) && !this.#proposed.has(key)) {
      yield `accepts a batch ${where(vote)} that the primary has not proposed`
    }
    if (view === 0) return
    const plan = plans.get(view)
    if (plan === undefined) yield `accepts a batch ${where(vote)} before it knows how that view begins`
    else if (slot < plan.first || (plan.digests[slot - plan.first] ?? digest) !== digest) {
      yield `accepts a batch ${where(vote)} against the plan of that view`
    }
  }

  *#leaves(replica: Replica, { prepared, stable, view }: M.Left): Problems {
    replica.view = Math.max(replica.view, view)
    for (const own of replica.prepared.values()) {
      if (own.view >= view || own.slot < M.endOf(stable)) continue
      const isReported = prepared.some(([{ statement }]) => statement.slot === own.slot && statement.view >= own.view)
      if (!isReported && this.#matters(own)) yield `leaves its certificate ${where(own)} out of a view change`
    }
  }

  /** Whether a prepared batch may have been decided, and a correct replica could still decide another. */
  #matters({ digest, slot, view }: M.Placement): boolean {
    const drops = (plan: M.Begun) =>
      plan.view > view && slot >= plan.first && plan.digests[slot - plan.first] !== digest
    return !this.#plans.values().some(drops) &&
      this.#replicas.values().some(({ state }) => state !== undefined && state.chosen <= slot)
  }

  *#remembers({ accepted, prepared, view }: Replica, state: State): Problems {
    if (state.view < view) yield `is in view ${state.view}, but has signed a statement of view ${view}`
    for (const own of accepted.values()) {
      if (own.slot < state.chosen || own.view < state.view) accepted.delete(own.slot)
      else if (Log.get(state.votes, own.slot)?.view !== own.view) yield `has forgotten its vote ${where(own)}`
    }
    for (const own of prepared.values()) {
      if (own.slot < M.endOf(state.stable)) prepared.delete(own.slot)
      if (own.slot < state.chosen) continue
      const held = Log.get(state.votes, own.slot)?.prepared?.[0].statement
      if ((held === undefined || held.view < own.view) && this.#matters(own)) {
        yield `has sent a commit ${where(own)}, but does not hold its certificate`
      }
    }
  }

  *#changed(node: NodeId, state: State): Problems {
    const replica = valueIn(this.#replicas, node, () => new Replica())
    const before = replica.state ?? state
    replica.state = state
    if (
      state.wish > before.wish + farViews && this.#replicas.values().every(({ view }) => state.wish > view + farViews)
    ) {
      yield `wishes for view ${state.wish}, which only a liar has asked for`
    }
    if (state.newView !== before.newView && state.newView !== null) {
      const { signature, statement } = state.newView.plan
      for (const problem of this.#problemsOf(state.newView)) yield `begins view ${statement.view} ${problem}`
      replica.plans.set(statement.view, statement)
      this.#plans.set(signature, statement)
    }
    if (state.votes !== before.votes) yield* this.#prepares(node, before, state)
    if (state.votes !== before.votes || state.view !== before.view) yield* this.#remembers(replica, state)
    if (state.chosen > before.chosen) yield* this.#decides(node, before, state)
    for (const field of ["stable", "snapshot"] as const) {
      if (state[field] === before[field] || this.#isReached(state[field])) continue
      yield `takes the checkpoint at slot ${M.endOf(state[field])} without a valid certificate`
    }
    const image = state.snapshot === before.snapshot ? undefined : state.snapshot?.[0].statement.image
    if (image && image.digest !== digestAt(node, Array.from(state.digests).slice(0, image.parts))) {
      yield `holds another snapshot at slot ${M.endOf(state.snapshot)} than its certificate names`
    }
  }

  *#prepares(node: NodeId, before: State, { chosen, votes }: State): Problems {
    for (let slot: number = chosen; slot < Log.endIndex(votes); slot++) {
      const vote = Log.get(votes, slot)
      if (!vote?.prepared || vote.prepared === Log.get(before.votes, slot)?.prepared) continue
      const [{ statement }] = vote.prepared
      if (statement.slot !== slot || statement.digest !== vote.digest || !this.#isPrepared(vote.prepared, node)) {
        yield `takes a batch for slot ${slot} as prepared without a valid certificate`
      }
    }
  }

  *#decides(node: NodeId, before: State, { log, proofs }: State): Problems {
    for (let slot = Math.max(before.chosen, Log.firstIndex(proofs)); slot < Log.endIndex(proofs); slot++) {
      const { commits } = at(proofs, slot)
      const [{ statement }] = commits
      const isAboutIt = statement.slot === slot && statement.digest === digestAt(node, Log.get(log, slot) ?? null)
      if (!isAboutIt || this.#signersOf(commits).size < this.#quorum) {
        yield `decides slot ${slot} without the commits of a quorum for its batch`
      }
    }
  }

  /** A liar could have kept quiet about what it has prepared, so only the claims of correct replicas bind a plan. */
  *#problemsOf({ changes, plan }: M.NewView): Problems {
    const { digests, first, view } = plan.statement
    const valid = changes.filter((change) =>
      change.statement.view >= view && this.#members.includes(change.signer) && isSigned(change)
    )
    if (new Set(valid.map(({ signer }) => signer)).size < this.#quorum) yield "without the view changes of a quorum"
    if (plan.signer !== this.#primaryOf(view) || !isSigned(plan)) yield "with a plan that its primary has not signed"
    const binding = valid.filter(({ signer }) => this.#correct.includes(signer)).map(({ statement }) => statement)
    if (binding.some(({ stable }) => M.endOf(stable) > first)) yield `at slot ${first}, below a stable checkpoint`
    if (!valid.some(({ statement: { stable } }) => M.endOf(stable) >= first && this.#isReached(stable))) {
      yield `at slot ${first}, which no valid checkpoint has reached`
    }
    const isProven = (slot: number, since: number) =>
      valid.some(({ signer, statement }) =>
        statement.prepared.some((votes) => {
          const [{ statement: claim }] = votes
          return claim.slot === slot && claim.view >= since && claim.digest === digests[slot - first] &&
            (this.#correct.includes(signer) || this.#isPrepared(votes, signer))
        })
      )
    for (const [{ statement: claim }] of binding.flatMap(({ prepared }) => prepared)) {
      if (claim.slot >= first && !isProven(claim.slot, claim.view)) yield `without the batch prepared ${where(claim)}`
    }
    // No service checks the batches of a plan.
    const none = digestAt(plan.signer, [])
    const unproven = digests.findIndex((digest, offset) => digest !== none && !isProven(first + offset, 0))
    if (unproven >= 0) yield `with a batch for slot ${first + unproven} that has no valid certificate`
  }

  /** The votes of the holder and of the primary are implied. */
  #isPrepared(votes: M.Certificate<M.Accepted>, holder: NodeId): boolean {
    return this.#signersOf(votes).add(holder).add(this.#primaryOf(votes[0].statement.view)).size >= this.#quorum
  }

  /** One correct signer is enough for safety. */
  #isReached(votes: M.Certificate<M.Reached> | null): boolean {
    return votes === null || this.#signersOf(votes).size > this.#tolerated
  }

  /** The members that did sign the first statement. */
  #signersOf(votes: M.Certificate<Signed.Statement>): Set<NodeId> {
    const text = Signed.textOf(votes[0].statement)
    const valid = votes.filter(({ signature, signer }) =>
      this.#members.includes(signer) && simulatedKeys(signer).verify(signer, text, signature)
    )
    return new Set(valid.map(({ signer }) => signer))
  }

  #primaryOf(view: number): NodeId {
    return primaryOf(view, { members: this.#members })
  }
}
