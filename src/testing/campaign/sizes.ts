/**
 * The numbers of nodes and liars of a day, its quorums, and the faults that they allow. The seed draws them within the
 * claims of the protocol, unless the user fixes them.
 *
 * @module
 */
import { Context, Effect, Random, Schema } from "effect"
import { counted } from "../../internal/counted.ts"
import type { NodeId } from "../../model/NodeId.ts"
import * as Quorum from "../../model/Quorum.ts"
import { type Claims, formatSizes, nearestSize } from "../../protocols/Claims.ts"
import { oneOf } from "./chance.ts"
import { maxNodes } from "./limits.ts"
import type { Minority, Subject } from "./Subject.ts"

/** The fewest nodes that a subject can run with, and why. */
export interface Fewest {
  readonly nodes: number
  /** Completes the sentence "It needs at least 2 nodes, because …". */
  readonly because: string
}

/** Says why a subject cannot run with this many nodes; `undefined` if it can. */
type SizeCheck = (nodes: number) => string | undefined

/** Replaces the number of nodes that a seed has drawn. */
const ChooseNodeCount = Context.Reference<(drawn: number, problemWith: SizeCheck) => number>(
  "synod/campaign/NodeCount",
  {
    defaultValue: () => (drawn) => drawn,
  },
)

/**
 * The number of nodes of a day: the fixed one, or else one of `usual`. Repeat a number to make it more likely. A
 * subject supports `--nodes` by calling this in its `draw`.
 */
export const drawNodeCount = (
  usual: readonly [number, ...ReadonlyArray<number>],
  fewest?: Fewest,
): Effect.Effect<number> =>
  Effect.zipWith(
    ChooseNodeCount,
    oneOf(...usual),
    (choose, drawn) =>
      choose(drawn, (nodes) =>
        fewest === undefined || nodes >= fewest.nodes
          ? undefined
          : `it needs at least ${fewest.nodes}, because ${fewest.because}`),
  )

/** Like `drawNodeCount`, within the sizes that a protocol claims. */
export const drawNodeCountWithin = (
  claims: Pick<Claims, "sizes">,
  usual: readonly [number, ...ReadonlyArray<number>],
): Effect.Effect<number> =>
  Effect.zipWith(
    ChooseNodeCount,
    oneOf(...usual),
    (choose, drawn) =>
      choose(
        nearestSize(claims, drawn),
        (nodes) => nearestSize(claims, nodes) === nodes ? undefined : `it works with ${formatSizes(claims.sizes)}`,
      ),
  )

/** A subject cannot run with this number of nodes. */
export class WrongNodeCount extends Schema.TaggedError<WrongNodeCount>()("WrongNodeCount", {
  subject: Schema.String,
  nodes: Schema.Number,
  problem: Schema.String,
}) {
  override get message(): string {
    return `${this.subject} cannot run with ${counted(this.nodes, "node")}: ${this.problem}`
  }
}

/** Gives a subject this many nodes on every day. Fails if the subject needs more, or would ignore the number. */
export const withNodeCount: (subject: Subject, nodes: number) => Effect.Effect<Subject, WrongNodeCount> = Effect
  .fnUntraced(function* (subject, nodes) {
    const refuse = (problem: string) => new WrongNodeCount({ subject: subject.name, nodes, problem })
    if (!Number.isInteger(nodes) || nodes < 1 || nodes > maxNodes) return yield* refuse(`choose 1 to ${maxNodes}`)
    const problems: Array<string | undefined> = []
    const probe = Effect.provideService(subject.draw, ChooseNodeCount, (drawn, problemWith) => {
      problems.push(problemWith(nodes))
      return drawn
    })
    yield* Random.withSeed(probe, subject.name)
    if (problems.length === 0) return yield* refuse("it chooses its nodes itself; call drawNodeCount in its draw")
    for (const problem of problems) if (problem !== undefined) return yield* refuse(problem)
    return { ...subject, nodeCount: nodes, draw: Effect.provideService(subject.draw, ChooseNodeCount, () => nodes) }
  })

/** The sizes of a day, and what happens to the minority after its last fault. */
export interface Sizes {
  readonly nodes: number
  readonly quorums: Quorum.Quorums
  readonly minority: Minority
}

/** Draws the sizes of a day. It has one of the `usual` numbers of nodes, or the nearest that the protocol works with. */
export const drawSizes: (claims: Claims, usual: readonly [number, ...ReadonlyArray<number>]) => Effect.Effect<Sizes> =
  Effect.fnUntraced(function* (claims, counts) {
    const nodes = yield* drawNodeCountWithin(claims, counts)
    const usual = Quorum.majority(nodes)
    const cutOff = claims.bears.includes("omission") ? "is cut off" : "is down"
    const minority = yield* oneOf<Minority>("recovers too", "is down", cutOff)
    // If only a majority is left, no quorum may be larger than it.
    if (minority !== "recovers too" || !claims.flexibleQuorums) return { nodes, quorums: usual, minority }
    const flexible = (phase1: number): Quorum.Quorums => ({ phase1, phase2: nodes + 1 - phase1 })
    const larger = Math.min(usual.phase1 + 1, nodes)
    return { nodes, quorums: yield* oneOf(usual, usual, flexible(1), flexible(larger), flexible(nodes)), minority }
  })

/** How many nodes may be gone for good on a day of these sizes. */
export const spareOf = (claims: Claims, { nodes, quorums }: Pick<Sizes, "nodes" | "quorums">): number => {
  const claimed = Math.min(claims.nodesThatMayFail(nodes), nodes - 1)
  const largest = Math.max(quorums.phase1, quorums.phase2)
  return largest > Quorum.majority(nodes).phase1 ? Math.min(claimed, nodes - largest) : claimed
}

/** The members that must always come back with their disks: those that may lead a protocol without fail-over. */
export const neededOf = ({ failOver, firstLeader }: Claims, members: ReadonlyArray<NodeId>): ReadonlyArray<NodeId> =>
  failOver ? [] : members.filter((_, index) => typeof firstLeader !== "number" || index === firstLeader)

/** A subject cannot run with this number of liars. */
export class WrongLiars extends Schema.TaggedError<WrongLiars>()("WrongLiars", {
  subject: Schema.String,
  liars: Schema.Number,
  problem: Schema.String,
}) {
  override get message(): string {
    return `${this.subject} cannot run with ${counted(this.liars, "liar")}: ${this.problem}`
  }
}

/** The fewest nodes that can agree in spite of so many liars, as far as the subject and a day allow. */
const enoughFor = ({ protocol, claims = protocol }: Subject, liars: number): number => {
  const nodes = Math.min(3 * liars + 1, maxNodes)
  return claims === undefined ? nodes : nearestSize(claims, nodes)
}

/**
 * Gives a subject this many liars on every day. If any lie and the number of nodes is not fixed yet, there are 3 ×
 * `liars` + 1 nodes. Fails if the subject's checks would judge the liars, or if no correct node is left.
 */
export const withLiars: (subject: Subject, liars: number) => Effect.Effect<Subject, WrongLiars | WrongNodeCount> =
  Effect
    .fnUntraced(function* (subject, liars) {
      const refuse = (problem: string) => new WrongLiars({ subject: subject.name, liars, problem })
      if (!Number.isInteger(liars) || liars < 0) return yield* refuse("choose a whole number, 0 or more")
      if (liars === 0) return { ...subject, liarCount: 0 }
      if (subject.takesLiars !== true) {
        return yield* refuse(
          "its checks would judge the liars too. Choose a log, a consensus protocol, a register, " +
            "or a service on a Byzantine fault tolerant log",
        )
      }
      const nodes = subject.nodeCount ?? enoughFor(subject, liars)
      if (liars >= nodes) return yield* refuse(`no correct node is left among ${nodes}. Choose fewer liars`)
      return { ...subject.nodeCount === undefined ? yield* withNodeCount(subject, nodes) : subject, liarCount: liars }
    })
