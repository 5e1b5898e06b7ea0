/** Bugs on the way from a call to its write set, for the days of deploys to find. */
import { Effect, Schema } from "effect"
import type { Part } from "../../src/replicated/machine/log/Chain.ts"
import type { LeaderEvaluator, Policy } from "../../src/replicated/machine/LeaderEvaluator.ts"
import { StateMachine } from "../../src/replicated/machine/StateMachine.ts"
import { deploys, type Subject } from "../../src/testing/campaign/mod.ts"
import type { Bug } from "./Bug.ts"
import { campaigning, type Mistake } from "./campaigning.ts"
import { type DeployScript, lostBatch, onDeploys, repeatedEntry } from "./witnesses/deploys.ts"

const isCheap = Schema.is(Schema.Struct({
  nodes: Schema.Literal(1),
  mishaps: Schema.Literal(0.1),
  maxLength: Schema.Null,
  stock: Schema.Struct({ count: Schema.Literal(12) }),
}))

/** Only the days of one node, a small table, and a log with mishaps. */
const cheap = (machine: typeof StateMachine): Subject => {
  const subject = deploys({ machine })
  return { ...subject, draw: Effect.repeat(subject.draw, { until: ({ mix }) => isCheap(mix) }) }
}

const planted = (
  name: string,
  machine: typeof StateMachine,
  { script, ...told }: Pick<Mistake, "from" | "source" | "violation"> & { readonly script: DeployScript },
): Bug =>
  campaigning(name, {
    ...told,
    seeds: 20,
    right: cheap(StateMachine),
    wrong: cheap(machine),
    witness: { right: onDeploys(script), wrong: onDeploys(script, { machine }) },
  })

class Unchained extends StateMachine {
  override link(part: Part) {
    return super.link({ ...part, after: this.chain.last })
  }
}

class Stubborn extends StateMachine {
  #evaluator: LeaderEvaluator | undefined

  override fork(policy: Policy) {
    // With its own count of batches, a leader's assertion would stop it before any harm is done.
    return Object.assign(this.#evaluator ??= super.fork(policy), { batches: this.batches })
  }
}

export const ofDeploys: ReadonlyArray<Bug> = [
  planted("a duplicate log entry that is applied twice", Unchained, {
    source: "Ongaro 2014, 6.3; rabbitmq/ra#145",
    script: repeatedEntry,
    violation: /took effect twice/,
    // On most days, a replica stops before the judge sees that.
    from: 52,
  }),
  planted("speculation that survives a lost batch", Stubborn, {
    source: "Junqueira, Reed and Serafini, DSN 2011 (primary order)",
    script: lostBatch,
    violation: /was acknowledged, but is lost|but the calls before it give/,
    from: 21,
  }),
]
