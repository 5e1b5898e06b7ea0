/**
 * The number of nodes of a day. The seed draws it, unless the user fixes it.
 *
 * @module
 */
import { Context, Effect, Random, Schema } from "effect"
import { counted } from "../../internal/counted.ts"
import { type Claims, formatSizes, nearestSize } from "../../protocols/Claims.ts"
import { oneOf } from "./chance.ts"
import type { Subject } from "./Subject.ts"

/** The most nodes that a day can have. */
export const maxNodes = 7

/** The fewest nodes that a subject can run with, and why. */
export interface Fewest {
  readonly nodes: number
  /** Completes the sentence "It needs at least 2 nodes, because …". */
  readonly because: string
}

/** Says why a subject cannot run with this many nodes; `undefined` if it can. */
type Objection = (nodes: number) => string | undefined

/** Replaces the number of nodes that a seed has drawn. */
const Choose = Context.Reference<(drawn: number, objection: Objection) => number>("synod/campaign/NodeCount", {
  defaultValue: () => (drawn) => drawn,
})

/**
 * The number of nodes of a day: the fixed one, or else one of `usual`. Repeat a number to make it more likely. A subject
 * supports `--nodes` by calling this in its `draw`.
 */
export const drawNodeCount = (
  usual: readonly [number, ...ReadonlyArray<number>],
  fewest?: Fewest,
): Effect.Effect<number> =>
  Effect.zipWith(
    Choose,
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
    Choose,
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

/** The same subject, with this many nodes on every day. Fails if the subject needs more, or would ignore the number. */
export const withNodeCount: (subject: Subject, nodes: number) => Effect.Effect<Subject, WrongNodeCount> = Effect
  .fnUntraced(function* (subject, nodes) {
    const refuse = (problem: string) => new WrongNodeCount({ subject: subject.name, nodes, problem })
    if (!Number.isInteger(nodes) || nodes < 1 || nodes > maxNodes) return yield* refuse(`choose 1 to ${maxNodes}`)
    const objections: Array<string | undefined> = []
    const probe = Effect.provideService(subject.draw, Choose, (drawn, objection) => {
      objections.push(objection(nodes))
      return drawn
    })
    yield* Random.withSeed(probe, subject.name)
    if (objections.length === 0) return yield* refuse("it chooses its nodes itself; call drawNodeCount in its draw")
    for (const objection of objections) if (objection !== undefined) return yield* refuse(objection)
    return { ...subject, nodeCount: nodes, draw: Effect.provideService(subject.draw, Choose, () => nodes) }
  })
