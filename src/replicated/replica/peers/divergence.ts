/**
 * Takes this replica's digests, compares them with those of the others, and decides whether it has to stop.
 *
 * A replica stops only if a majority of the members agree against it, and have never been seen to differ among
 * themselves. So if a handler gives each replica another result, two that agree by chance cannot bring the others down
 * one after the other.
 *
 * @module
 */
import { Schema } from "effect"
import { once } from "../../../internal/memoize.ts"
import { NodeId } from "../../../model/NodeId.ts"
import { inCharge } from "../../machine/engines.ts"
import type { StateMachine } from "../../machine/StateMachine.ts"
import { Checkpoint, type Digests, type Divergence } from "../../wire/Status.ts"

/** One digest of a checkpoint. */
interface Fact {
  /** What it is the digest of, apart from its slots. */
  readonly topic: string
  readonly service: string | null
  /** `undefined` if it covers all slots below `end`. */
  readonly from: number | undefined
  readonly end: number
  readonly digest: number
}

/** Oldest first. Two facts can be compared if their keys are equal. */
type Facts = ReadonlyMap<string, Fact>

/** What a run of a replica has computed. */
interface Report extends Digests {
  readonly node: NodeId
  readonly facts: () => Facts
}

/** The facts in these checkpoints, by their keys. */
const factsOf = (checkpoints: ReadonlyArray<Checkpoint>): Facts => {
  const facts = checkpoints.flatMap(({ end, from, log, services }): ReadonlyArray<Fact> => [
    ...log === null ? [] : [{ topic: `log ${log.since}`, service: null, from: undefined, end, digest: log.digest }],
    ...services.flatMap(({ errors, name: service, outputs, schemas, state, stateSchema = schemas }) => [
      // An older node has a state only under `schemas`.
      ...state === null ? [] : [stateSchema, schemas]
        .map((shape) => ({ topic: `state ${shape} ${service}`, service, from: undefined, end, digest: state })),
      { topic: `outputs ${schemas} ${service}`, service, from, end, digest: outputs },
      ...errors === undefined ? [] : [{ topic: `errors ${schemas} ${service}`, service, from, end, digest: errors }],
    ]),
  ])
  return new Map(facts.map((fact) => [`${fact.from} ${fact.end} ${fact.topic}`, fact]))
}

const isSame = Schema.toEquivalence(Checkpoint)

/** Nearly always, two replicas have the very same checkpoints. That is much quicker to see than their facts. */
const areAlike = (one: Digests, other: Digests): boolean =>
  one.checkpoints.every((ours) => other.checkpoints.every((theirs) => ours.end !== theirs.end || isSame(ours, theirs)))

/** The first difference between two replicas. Its cause lies after the last checkpoint at which they agreed. */
const firstDifference = (one: Report, other: Report): Divergence | undefined => {
  if (areAlike(one, other)) return undefined
  const agreed = new Map<string, number>()
  for (const [key, { digest, end, from, service, topic }] of one.facts()) {
    const theirs = other.facts().get(key)?.digest
    if (theirs === digest) agreed.set(topic, end)
    else if (theirs !== undefined) {
      return { nodes: [one.node, other.node], service, from: from ?? agreed.get(topic) ?? 0, end }
    }
  }
  return undefined
}

/** The ends of the checkpoints that two replicas share; `undefined` if the other one contradicts this one. */
export const sharedEnds = (own: Digests, { checkpoints, replay }: Digests): ReadonlyArray<number> | undefined => {
  const theirs = factsOf(checkpoints)
  const differs = factsOf(own.checkpoints).entries().some(([key, fact]) =>
    (theirs.get(key) ?? fact).digest !== fact.digest
  )
  if (differs || replay === "refused") return undefined
  return checkpoints.map(({ end }) => end).filter((end) => own.checkpoints.some((one) => one.end === end))
}

/** A difference, and the runs of the two replicas. */
interface Finding {
  readonly divergence: Divergence
  readonly runs: readonly [string, string]
}

/** This replica differs from these, which are a majority. */
export interface Outvoted extends Omit<Divergence, "nodes"> {
  readonly majority: ReadonlyArray<NodeId>
}

/** The differences that a replica has seen. Each stays until one of its two nodes restarts, or leaves the cluster. */
export class Comparison {
  private findings: ReadonlyArray<Finding> = []
  private readonly self: NodeId

  constructor(self: NodeId) {
    this.self = self
  }

  get divergences(): ReadonlyArray<Divergence> {
    return this.findings.map(({ divergence }) => divergence)
  }

  /** Compares the digests of all nodes that have answered, this one included. `listed` are the members and the learners. */
  compare(
    heard: ReadonlyMap<NodeId, Digests>,
    members: ReadonlyArray<NodeId>,
    listed: ReadonlyArray<NodeId>,
  ): Outvoted | undefined {
    const reports = listed.flatMap((node) => {
      const digests = heard.get(node)
      return digests === undefined ? [] : [{ ...digests, node, facts: once(() => factsOf(digests.checkpoints)) }]
    })
    this.findings = this.findings.filter(({ divergence: { nodes }, runs }) =>
      nodes.every((node, side) => listed.includes(node) && (heard.get(node)?.run ?? runs[side]) === runs[side])
    )
    for (const [index, one] of reports.entries()) {
      for (const other of reports.slice(index + 1)) {
        const divergence = this.between(one.node, other.node) === undefined ? firstDifference(one, other) : undefined
        if (divergence !== undefined) this.findings = [...this.findings, { divergence, runs: [one.run, other.run] }]
      }
    }
    const own = reports.find(({ node }) => node === this.self)
    const voters = reports.filter(({ node, replay }) => members.includes(node) && replay === undefined)
    return own === undefined || this.findings.length === 0 ? undefined : this.outvote(own, voters, members.length)
  }

  private between(one: NodeId, other: NodeId): Divergence | undefined {
    return this.divergences.find(({ nodes }) => one !== other && nodes.includes(one) && nodes.includes(other))
  }

  private outvote(own: Report, voters: ReadonlyArray<Report>, members: number): Outvoted | undefined {
    for (const [key, { digest }] of own.facts()) {
      for (const voter of voters) {
        const theirs = voter.facts().get(key)?.digest
        const divergence = theirs === digest ? undefined : this.between(own.node, voter.node)
        if (theirs === undefined || divergence === undefined) continue
        const majority = [voter.node]
        for (const { facts, node } of voters) {
          const joins = node !== voter.node && facts().get(key)?.digest === theirs
          if (joins && majority.every((other) => this.between(node, other) === undefined)) majority.push(node)
        }
        const { end, from, service } = divergence
        if (2 * majority.length > members) return { majority, service, from, end }
      }
    }
    return undefined
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// Checkpoints. Each replica takes its digests after every slot that takes the service's time into another second. So
// all choose the same slots, without a message.

/** Peers ask every few seconds, so they see each checkpoint several times. */
const maxCheckpoints = 12

const secondOf = ({ nowMs }: StateMachine): number => Math.floor(nowMs / 1000)

/** The latest checkpoints of a replica. */
export class Checkpoints {
  /** All slots below are applied. */
  end = 0
  private taken: ReadonlyArray<Checkpoint> = []
  private from = 0
  private second = 0
  /** It stays true if a slot cannot be applied. The machine then holds half a slot, and would differ from every peer. */
  private isWithinSlot = false
  private readonly machine: StateMachine

  constructor(machine: StateMachine) {
    this.machine = machine
  }

  /** The latest checkpoints, and the present digests. Replicas that are at rest can compare those. */
  get latest(): ReadonlyArray<Checkpoint> {
    return this.isAtOne || this.isWithinSlot ? this.taken : [...this.taken, this.present]
  }

  /** Whether the last slot has ended with a checkpoint. */
  get isAtOne(): boolean {
    return this.end === this.taken.at(-1)?.end
  }

  /** Notes that the next slot begins to change the state. */
  applying(): void {
    this.isWithinSlot = true
  }

  /** Notes that the slots below `end` are applied. */
  applied(end: number): void {
    this.isWithinSlot = false
    this.end = end
    if (secondOf(this.machine) === this.second) return
    this.taken = [...this.taken, this.present].slice(-maxCheckpoints)
    this.begin()
  }

  /** Notes that a snapshot of the slots below `end` has replaced the state. */
  restored(end: number): void {
    this.end = end
    this.taken = []
    this.begin()
  }

  private get present(): Checkpoint {
    const { batches, logDigest } = this.machine
    return {
      from: this.from,
      end: this.end,
      log: logDigest === undefined ? null : { since: logDigest.since, digest: logDigest.digest },
      // Until the first batch, a state is only the `initial` of this node's code. A log of write sets replaces it.
      services: batches === 0 ? [] : inCharge(this.machine).digests(),
    }
  }

  private begin(): void {
    this.from = this.end
    this.second = secondOf(this.machine)
    inCharge(this.machine).checkpointed?.()
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// Tells the operator that replicas differ, and what to do.

const where = ({ end, from, service }: Omit<Divergence, "nodes">): string => {
  const slots = end - from > 1 ? `slots ${from} to ${end - 1}` : end === 0 ? "its initial state" : `slot ${end - 1}`
  return `${service === null ? "in the log" : `in service "${service}"`}, because of ${slots}`
}

const causeOf = (service: string | null): string =>
  service === null
    ? "A disk has lost writes, or was replaced by a copy"
    : "Check the disks and the memory. With many leaders, as under Mencius, or before rules 3, also check that all " +
      "nodes run the same code, and that its handlers use no Date.now, Math.random or other outside state"

/** The warning about two replicas that differ. */
export const warningOf = (divergence: Divergence): string =>
  `${divergence.nodes.join(" and ")} differ ${where(divergence)}. ${
    causeOf(divergence.service)
  }. A node that differs from ` +
  "a majority stops by itself; otherwise see docs/monitoring.md#replicas-differ"

/** This replica differs from a majority: in a service, or in its log (`null`). The cause lies in the slots from `from` up to `end`. */
export class Diverged extends Schema.TaggedError<Diverged>()("Diverged", {
  node: NodeId,
  majority: Schema.Array(NodeId),
  service: Schema.NullOr(Schema.String),
  from: Schema.Natural,
  end: Schema.Natural,
  /** What to do, if an empty disk does not help. */
  cure: Schema.optionalKey(Schema.String),
}) {
  override get message(): string {
    const cure = this.cure ??
      `Then move its directory away, and start ${this.node} on an empty one with --disk replaced (docs/monitoring.md#replicas-differ)`
    return `${this.node} differs from the majority (${this.majority.join(", ")}) ${where(this)}. ${
      causeOf(this.service)
    }. ${cure}`
  }
}
