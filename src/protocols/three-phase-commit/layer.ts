import { Effect, Layer } from "effect"
import { checkOptions } from "../../internal/options.ts"
import { AtomicCommit } from "../AtomicCommit.ts"
import * as Commit from "../commit/layer.ts"
import { commitForms } from "../commit/layer.ts"
import { makeSite } from "./Site.ts"

/**
 * Starts a node of three-phase commit. It is safe only if every running node answers within `stepTimeout`. If the
 * network is cut or a node stalls, one participant may commit while another aborts.
 */
export const layer = (options: Commit.Options): Layer.Layer<AtomicCommit, Commit.Refused, Commit.Needs> => {
  checkOptions("ThreePhaseCommit.layer", options, commitForms)
  return Layer.effect(AtomicCommit)(Effect.gen(function* () {
    const settings = yield* Commit.check(options, [])
    yield* Commit.claimDisk(options.id, "three-phase commit", [])
    const roles = [makeSite(settings.stepMs)]
    return yield* Commit.start({ ...options, roles }, settings)
  }))
}
