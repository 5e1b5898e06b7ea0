import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { Explore, type Model } from "../../src/testing/explore/mod.ts"
import { casPaxos, fastPaxos } from "../../src/variants/mod.ts"
import { collision } from "./fast-paxos/world.ts"
import { standard } from "./planting.ts"

const explored = <H>(what: string, model: Model.Model<H>) =>
  it.effect(what, () =>
    Effect.map(Explore.check(model), ({ counterexamples, unreached, verdict }) => {
      expect({ counterexamples, unreached, verdict }).toEqual({ counterexamples: [], unreached: [], verdict: "holds" })
    }))

for (const name of ["duel", "comeback", "timers", "progress"]) {
  explored(`Fast Paxos holds in the standard world "${name}"`, standard(fastPaxos, name))
}

for (const recovery of ["coordinated", "classic"] as const) {
  explored(
    `Fast Paxos keeps the choice of a fast quorum of four acceptors in a ${recovery} recovery`,
    collision(recovery, { acceptors: 4, recovery }),
  )
}

for (const name of ["duel", "comeback", "reads", "timers", "progress"]) {
  explored(`CASPaxos holds in the standard world "${name}"`, standard(casPaxos, name))
}
