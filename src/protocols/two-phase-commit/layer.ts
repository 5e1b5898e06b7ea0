import { Effect, Layer } from "effect"
import { checkOptions, type Forms } from "../../internal/options.ts"
import type { NodeId } from "../../model/NodeId.ts"
import { AtomicCommit } from "../AtomicCommit.ts"
import * as Commit from "../commit/layer.ts"
import { commitForms } from "../commit/layer.ts"
import { makeCoordinator, makeParticipant } from "./roles.ts"

/** The options of a node of two-phase commit. */
export interface Options extends Commit.Options {
  /** The member that decides all transactions. All members must name the same one. */
  readonly coordinator: NodeId
}

const forms: Forms<Options> = { ...commitForms, coordinator: "string" }

/** Starts a node of two-phase commit. Participants that have voted yes wait for as long as the coordinator is down. */
export const layer = (options: Options): Layer.Layer<AtomicCommit, Commit.Refused, Commit.Needs> => {
  checkOptions("TwoPhaseCommit.layer", options, forms)
  return Layer.effect(AtomicCommit)(Effect.gen(function* () {
    const { coordinator, id } = options
    const settings = yield* Commit.check(options, [coordinator])
    yield* Commit.claimDisk(id, "two-phase commit", [coordinator])
    const coordinating = id === coordinator ? [makeCoordinator(settings.stepMs)] : []
    const roles = [makeParticipant(coordinator, settings.stepMs), ...coordinating]
    return yield* Commit.start({ ...options, roles }, settings)
  }))
}
