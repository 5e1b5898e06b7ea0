import { Effect, Layer } from "effect"
import { checkOptions, type Forms } from "../../internal/options.ts"
import { AtomicCommit } from "../AtomicCommit.ts"
import * as Commit from "../commit/layer.ts"
import { commitForms } from "../commit/layer.ts"
import { makeAcceptor, makeLeader, makeParticipant } from "./roles.ts"

const forms: Forms<Commit.FaultTolerantOptions> = { ...commitForms, faults: "number" }

/** Starts a node of Paxos Commit. Transactions end as long as a majority of the coordinators is up and connected. */
export const layer = (
  options: Commit.FaultTolerantOptions,
): Layer.Layer<AtomicCommit, Commit.Refused, Commit.Needs> => {
  checkOptions("PaxosCommit.layer", options, forms)
  return Layer.effect(AtomicCommit)(Effect.gen(function* () {
    const coordinators = yield* Commit.coordinatorsOf(options)
    const settings = yield* Commit.check(options, coordinators)
    yield* Commit.claimDisk(options.id, "Paxos Commit", coordinators)
    const coordinating = coordinators.includes(options.id)
      ? [makeLeader(coordinators, settings.stepMs), makeAcceptor(coordinators)]
      : []
    const roles = [makeParticipant(coordinators, settings.stepMs), ...coordinating]
    return yield* Commit.start({ ...options, roles }, settings)
  }))
}
