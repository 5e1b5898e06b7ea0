/**
 * Checks the messages and disks of the Paxos roles against the protocol. It shares only the messages and the invariants
 * with the implementation.
 *
 * @module
 */
import { Schema } from "effect"
import * as Address from "../../../model/Address.ts"
import * as Ballot from "../../../model/Ballot.ts"
import { NodeId } from "../../../model/NodeId.ts"
import type { Quorums } from "../../../model/Quorum.ts"
import type { TraceEvent } from "../../../model/Trace.ts"
import { type Acceptances, agree, atLeast, chosen, record } from "../../../protocols/paxos/invariants.ts"
import {
  type Accept,
  Accepted,
  type Decided,
  type Learn,
  type Nack,
  type Prepare,
  type Promise,
  Proposal,
} from "../../../protocols/paxos/messages.ts"
import { makeRoles } from "../../../protocols/paxos/roles.ts"
import type { Roles } from "../../../protocols/Roles.ts"
import { defaultTimeouts } from "../../../protocols/Timeouts.ts"
import type { Role } from "../../../role/Role.ts"
import { runStep } from "../../../role/runStep.ts"
import type { Output } from "../../../role/Step.ts"
import type { Contents } from "../../../storage/Storage.ts"
import { Relays } from "../Relays.ts"
import type { Stage } from "../Subject.ts"
import { names, valueIn, variantsOf, type Watcher } from "../watchedCluster.ts"

/** The situations that a campaign of Paxos should reach. */
export const paxosSituations = [
  "a proposer outbid by another",
  "a proposer that adopted an accepted value",
  "a value that was accepted but not chosen",
] as const

/** What a node has claimed to others about one instance, over all its lives. */
class Commitments {
  /** The lowest ballot that its acceptor may still accept. */
  promised = Ballot.zero
  /** The highest ballot in which its acceptor has accepted. */
  accepted = Ballot.zero
  /** Every ballot in which its acceptor has accepted. */
  readonly acceptedIn = new Set<string>()
  /** The last round that its proposer has prepared, and the node's life at that time. */
  prepared = { round: 0, life: 0 }

  accepts(ballot: Ballot.Ballot): void {
    this.accepted = Ballot.max(this.accepted, ballot)
    this.acceptedIn.add(Ballot.format(ballot))
  }
}

/** Everything known about one instance. */
class Instance {
  readonly commitments = new Map<NodeId, Commitments>()
  /** The value proposed in each ballot. */
  readonly proposals = new Map<string, Schema.Json>()
  acceptances: Acceptances = {}
}

const decodeBallot = Schema.decodeUnknownSync(Ballot.Ballot)
const decodeAccepted = Schema.decodeUnknownSync(Schema.NullOr(Proposal))

/** Checks the invariants of Paxos at every event. */
export class PaxosChecker implements Watcher {
  readonly #stage: Stage
  readonly #phase2: number
  readonly #instances = new Map<string, Instance>()
  readonly #life = new Map<NodeId, number>()
  readonly #relays = new Relays(() => true)

  constructor(stage: Stage, phase2: number) {
    this.#stage = stage
    this.#phase2 = phase2
  }

  observe(event: TraceEvent): void {
    switch (event._tag) {
      case "Started":
        return this.#lives(event.node)
      case "Restarted":
        return this.#lives(event.self.node)
      case "Received":
        return this.#relays.received(event.from.node, event.to.node, event.message)
      case "Sent":
        if (this.#relays.passesOn(event.from.node, event.message)) return
        // Acceptors and proposers send only these messages.
        if (event.from.role === "Acceptor") this.#answers(event.from, event.message as Promise | Nack | Accepted)
        if (event.from.role === "Proposer") this.#asks(event.from, event.message as Prepare | Accept | Learn)
        return
      case "Emitted":
        // Only learners emit events, and only this one.
        return this.#decides(event.self, event.event as Decided)
    }
  }

  loaded(node: NodeId, { cells }: Contents, isFirst: boolean): void {
    for (const [name, instance] of this.#instances) {
      // The node may have stored more than it has claimed, if it crashed before it could send it.
      const commitments = valueIn(instance.commitments, node, () => new Commitments())
      const cell = <A>(part: string, decode: (stored: unknown) => A, none: A): A => {
        const stored = cells.get(`${part}/${name}`)
        return stored === undefined ? none : decode(stored)
      }
      const accepted = cell("Acceptor.accepted", decodeAccepted, null)?.ballot ?? Ballot.zero
      // Only before the first role starts is nothing new claimed. When a later role starts, the others may have claimed
      // more.
      if (isFirst) {
        const missing = (what: string) => this.#stage.violated(`${what} of ${name} is not on the disk of ${node}`)
        const promised = cell("Acceptor.promised", decodeBallot, Ballot.zero)
        const round = cell("Proposer.round", Number, 0)
        if (Ballot.isLessThan(promised, commitments.promised)) {
          missing(`the promise ${Ballot.format(commitments.promised)}`)
        }
        if (Ballot.isLessThan(accepted, commitments.accepted)) {
          missing(`the acceptance ${Ballot.format(commitments.accepted)}`)
        }
        if (round < commitments.prepared.round) missing(`the round ${commitments.prepared.round}`)
      }
      commitments.accepts(accepted)
    }
  }

  #lives(node: NodeId): void {
    this.#life.set(node, this.#lifeOf(node) + 1)
  }

  #answers(from: Address.Address, message: Promise | Nack | Accepted): void {
    switch (message._tag) {
      case "Promise":
        return this.#promises(from, message.ballot)
      case "Nack":
        this.#stage.situations.reached("a proposer outbid by another")
        return this.#promises(from, message.promised)
      case "Accepted":
        return this.#accepts(from, message.proposal)
    }
  }

  #promises(from: Address.Address, ballot: Ballot.Ballot): void {
    const commitments = this.#commitmentsOf(from)
    if (Ballot.isLessThan(ballot, commitments.promised)) this.#goesBack(from, "promises", ballot, commitments.promised)
    commitments.promised = Ballot.max(commitments.promised, ballot)
  }

  #accepts(from: Address.Address, proposal: Proposal): void {
    const { ballot } = proposal
    const commitments = this.#commitmentsOf(from)
    // It may repeat an acceptance from before its promise.
    const isNew = !commitments.acceptedIn.has(Ballot.format(ballot))
    if (isNew && Ballot.isLessThan(ballot, commitments.promised)) {
      this.#goesBack(from, "accepts", ballot, commitments.promised)
    }
    commitments.accepts(ballot)
    commitments.promised = Ballot.max(commitments.promised, ballot)
    const instance = this.#instanceOf(from)
    const before = instance.acceptances
    instance.acceptances = record(before, from.node, proposal)
    if (instance.acceptances !== before && !agree(this.#chosen(instance))) {
      this.#stage.violated(`${this.#chosen(instance).join(" and ")} are chosen for ${from.instance}`)
    }
  }

  #asks(from: Address.Address, message: Prepare | Accept | Learn): void {
    if (message._tag === "Prepare") this.#prepares(from, message.ballot)
    if (message._tag === "Accept") this.#proposes(from, message.proposal)
  }

  #prepares(from: Address.Address, ballot: Ballot.Ballot): void {
    const { round } = ballot
    const commitments = this.#commitmentsOf(from)
    const life = this.#lifeOf(from.node)
    const { prepared } = commitments
    // It sends the same ballot to each acceptor, but only within one life.
    const isNew = round > prepared.round || round === prepared.round && life === prepared.life
    if (!isNew || ballot.node !== from.node) this.#goesBack(from, "prepares", ballot, { ...prepared, node: from.node })
    commitments.prepared = { round, life }
  }

  #proposes(from: Address.Address, { ballot, value }: Proposal): void {
    const { proposals } = this.#instanceOf(from)
    if (!proposals.has(Ballot.format(ballot)) && [...proposals.values()].includes(value)) {
      this.#stage.situations.reached("a proposer that adopted an accepted value")
    }
    const first = valueIn(proposals, Ballot.format(ballot), () => value)
    if (first !== value) {
      this.#stage.violated(`${Address.format(from)} proposes ${first} and ${value} in ${Ballot.format(ballot)}`)
    }
  }

  #decides(self: Address.Address, { value }: Decided): void {
    const instance = this.#instanceOf(self)
    const chosen = this.#chosen(instance)
    const accepted = Object.values(instance.acceptances).flatMap((ballots) => Object.values(ballots).flat())
    if (accepted.some((one) => one !== value)) {
      this.#stage.situations.reached("a value that was accepted but not chosen")
    }
    if (!chosen.includes(value)) {
      this.#stage.violated(
        `${Address.format(self)} decides ${value}, but the chosen value is ${chosen.join(" and ") || "none"}`,
      )
    }
  }

  #goesBack(who: Address.Address, does: string, ballot: Ballot.Ballot, after: Ballot.Ballot): void {
    this.#stage.violated(`${Address.format(who)} ${does} ${Ballot.format(ballot)} after ${Ballot.format(after)}`)
  }

  #chosen({ acceptances }: Instance): ReadonlyArray<Schema.Json> {
    return chosen(acceptances, atLeast(this.#phase2))
  }

  #lifeOf(node: NodeId): number {
    return this.#life.get(node) ?? 0
  }

  #instanceOf({ instance }: Address.Address): Instance {
    return valueIn(this.#instances, instance, () => new Instance())
  }

  #commitmentsOf(address: Address.Address): Commitments {
    return valueIn(this.#instanceOf(address).commitments, address.node, () => new Commitments())
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// Finds out from its roles whether a protocol may be held to the rules of Paxos. Its name says nothing, and neither do
// the tags of its messages: a correct variant may use them in another way.

/** Whether a role has the name and the fields of another, and sends and emits only messages that the other does. */
const speaksLike = (role: Role, model: Role): boolean =>
  role.name === model.name && Object.keys(model.fields).every((field) => field in role.fields) &&
  (["sends", "emits"] as const).every((part) =>
    variantsOf(role[part].ast).every((message) => variantsOf(model[part].ast).includes(message))
  )

/** Whether a learner decides once these acceptors have accepted a proposal. */
const decides = (learner: Role, members: ReadonlyArray<NodeId>, acceptors: ReadonlyArray<NodeId>): boolean => {
  const self = Address.make(NodeId.make("a"), learner.name)
  const message = Accepted({ proposal: { ballot: Ballot.above(Ballot.zero, self.node), value: null } })
  const outputs: Array<Output> = []
  let state = learner.initial({ self, members })
  for (const acceptor of acceptors) {
    const step = { self, members, from: Address.make(acceptor, "Acceptor"), outputs, randomInt: () => 0, now: () => 0 }
    state = runStep(learner, state, { _tag: "Message", message }, step)
  }
  return outputs.some(({ _tag }) => _tag === "Emit")
}

const subsetsOf = <A>(all: ReadonlyArray<A>): ReadonlyArray<ReadonlyArray<A>> =>
  Array.from({ length: 2 ** all.length }, (_, bits) => all.filter((_, index) => bits >> index & 1))

/**
 * Whether the roles speak only the messages of Paxos, the acceptor has its handlers, and the learner counts to a quorum
 * of phase 2.
 */
export const followsPaxos = (protocol: Roles, size: number, quorums: Quorums): boolean => {
  const roles = protocol.makeRoles({ size, quorums, patience: defaultTimeouts })
  const models = makeRoles(quorums)
  const members = names(size)
  const follows = (role: Role, model: Role): boolean =>
    speaksLike(role, model) && (role.name !== "Acceptor" || role.handle === model.handle) &&
    (role.name !== "Learner" ||
      subsetsOf(members).every((some) => decides(role, members, some) === some.length >= quorums.phase2))
  return roles.length === models.length && models.every((model) => roles.some((role) => follows(role, model)))
}
