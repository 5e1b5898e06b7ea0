/** Models that are broken in several ways, and their explorations. */
import type { Effect } from "effect"
import { blocking, impatient } from "../../../examples/explore-two-phase-commit.ts"
import { firstProposal } from "../../../examples/strawmen.ts"
import { Acceptor } from "../../../src/protocols/paxos/roles.ts"
import { Explore, type InvalidModel, type Model, type Report } from "../../../src/testing/explore/mod.ts"
import { PaxosWorlds } from "../../../src/testing/worlds/mod.ts"

/** Paxos whose acceptors store nothing on disk: an acceptor that restarts forgets its promise. */
const forgetful = PaxosWorlds.duel("Paxos whose acceptors forget", { acceptor: { ...Acceptor, durable: [] } })

const found = <H>(model: Model.Model<H>) => [model.name, Explore.check(model)] as const

/** Explorations by the model's name. Each finds a counterexample. */
export const broken: ReadonlyArray<readonly [name: string, Effect.Effect<Report.Report, InvalidModel>]> = [
  found(forgetful),
  found(impatient),
  found(blocking),
  found(firstProposal),
]
