/** A short day with a chosen neighbour. */
import { Effect, Random } from "effect"
import { multiPaxos } from "../../../src/protocols/multipaxos/layer.ts"
import { type Config, setupOf } from "../../../src/testing/builtin/neighbours/day.ts"
import type { Neighbour } from "../../../src/testing/builtin/neighbours/Neighbour.ts"
import { neighbours } from "../../../src/testing/builtin/neighbours/subject.ts"
import { Day, Plan, type Subject } from "../../../src/testing/campaign/mod.ts"
import { Dice } from "../../../src/testing/faults/Dice.ts"

/** By default it is calm, and has one node. */
export const subjectWith = (neighbour: Neighbour, own: Partial<Config> = {}): Subject => {
  const config = { neighbour, isCalm: true, nodes: 1, latencyMs: 1, syncMs: 1, forMs: 4000, ...own }
  return { ...neighbours, draw: Effect.map(Random.Random, (random) => setupOf(config, multiPaxos, new Dice(random))) }
}

export const verdictOf = (subject: Subject, options?: Plan.Options) =>
  Effect.map(Effect.flatMap(Plan.plan(subject, 1, options), Day.live), ({ verdict }) => verdict)
