/**
 * Days with a fixed number of liars, whatever the subject tolerates.
 *
 * @module
 */
import { Effect, Schema } from "effect"
import { counted } from "../../internal/counted.ts"
import { nearestSize } from "../../protocols/Claims.ts"
import { maxNodes, withNodeCount, type WrongNodeCount } from "./nodeCount.ts"
import type { Subject } from "./Subject.ts"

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
const enoughFor = ({ protocol }: Subject, liars: number): number => {
  const nodes = Math.min(3 * liars + 1, maxNodes)
  return protocol === undefined ? nodes : nearestSize(protocol, nodes)
}

/**
 * The same subject, with this many liars on every day. If any lie and the number of nodes is not fixed yet, there are
 * 3 × `liars` + 1 nodes. Fails if the subject's checks would judge the liars, or if no correct node is left.
 */
export const withLiars: (subject: Subject, liars: number) => Effect.Effect<Subject, WrongLiars | WrongNodeCount> =
  Effect
    .fnUntraced(function* (subject, liars) {
      const refuse = (problem: string) => new WrongLiars({ subject: subject.name, liars, problem })
      if (!Number.isInteger(liars) || liars < 0) return yield* refuse("choose a whole number, 0 or more")
      if (liars === 0) return { ...subject, liarCount: 0 }
      if (subject.takesLiars !== true) {
        return yield* refuse(
          "its checks would judge the liars too. Choose a log, a consensus protocol, a register, or a service on a log that bears lies",
        )
      }
      const nodes = subject.nodeCount ?? enoughFor(subject, liars)
      if (liars >= nodes) return yield* refuse(`no correct node is left among ${nodes}. Choose fewer liars`)
      return { ...subject.nodeCount === undefined ? yield* withNodeCount(subject, nodes) : subject, liarCount: liars }
    })
