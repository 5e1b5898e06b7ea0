/**
 * Compares the digests of replicas, and decides whether this one has to stop.
 *
 * A replica stops only if a majority of the members agree against it, and have never been seen to differ among
 * themselves. So if a handler gives each replica another result, two that agree by chance cannot bring the others down
 * one after the other.
 *
 * @module
 */
import type { NodeId } from "../../model/NodeId.ts"
import type { Digests, Divergence } from "../wire/Digests.ts"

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

/** The facts of a run of a replica, oldest first. Two facts can be compared if their keys are equal. */
interface Report {
  readonly node: NodeId
  readonly run: string
  readonly facts: ReadonlyMap<string, Fact>
}

const reportOf = (node: NodeId, { checkpoints, run }: Digests): Report => {
  const facts = checkpoints.flatMap(({ end, from, log, services }): ReadonlyArray<Fact> => [
    ...log === null ? [] : [{ topic: `log ${log.since}`, service: null, from: undefined, end, digest: log.digest }],
    ...services.flatMap(({ name: service, outputs, schemas, state }) => [
      ...state === null ? [] : [{ topic: `state ${schemas} ${service}`, service, from: undefined, end, digest: state }],
      { topic: `outputs ${schemas} ${service}`, service, from, end, digest: outputs },
    ]),
  ])
  return { node, run, facts: new Map(facts.map((fact) => [`${fact.from} ${fact.end} ${fact.topic}`, fact])) }
}

/** The first difference between two replicas. Its cause lies after the last checkpoint at which they agreed. */
const firstDifference = (one: Report, other: Report): Divergence | undefined => {
  const agreed = new Map<string, number>()
  for (const [key, { digest, end, from, service, topic }] of one.facts) {
    const theirs = other.facts.get(key)?.digest
    if (theirs === digest) agreed.set(topic, end)
    else if (theirs !== undefined) {
      return { nodes: [one.node, other.node], service, from: from ?? agreed.get(topic) ?? 0, end }
    }
  }
  return undefined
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
      return digests === undefined ? [] : [reportOf(node, digests)]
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
    const voters = reports.filter(({ node }) => members.includes(node))
    return own === undefined || this.findings.length === 0 ? undefined : this.outvote(own, voters, members.length)
  }

  private between(one: NodeId, other: NodeId): Divergence | undefined {
    return this.divergences.find(({ nodes }) => one !== other && nodes.includes(one) && nodes.includes(other))
  }

  private outvote(own: Report, voters: ReadonlyArray<Report>, members: number): Outvoted | undefined {
    for (const [key, { digest }] of own.facts) {
      for (const voter of voters) {
        const theirs = voter.facts.get(key)?.digest
        const divergence = theirs === undefined || theirs === digest ? undefined : this.between(own.node, voter.node)
        if (divergence === undefined) continue
        const majority = [voter.node]
        for (const { facts, node } of voters) {
          const joins = node !== voter.node && facts.get(key)?.digest === theirs
          if (joins && majority.every((other) => this.between(node, other) === undefined)) majority.push(node)
        }
        const { end, from, service } = divergence
        if (2 * majority.length > members) return { majority, service, from, end }
      }
    }
    return undefined
  }
}
