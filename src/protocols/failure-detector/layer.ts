/**
 * Runs a failure detector on its own node, behind the `FailureDetector` interface.
 *
 * @module
 */
import { Effect, Layer, type Scope } from "effect"
import { checkOptions, type Forms } from "../../internal/options.ts"
import type { Network, NodeIdTaken } from "../../network/Network.ts"
import * as Node from "../../runtime/Node.ts"
import { memberForms } from "../../runtime/options.ts"
import type { Storage } from "../../storage/Storage.ts"
import type { Detector, InvalidDetector } from "../DetectorRole.ts"
import { FailureDetector, type FailureDetectorService, observe } from "../FailureDetector.ts"

export { observe }

/** The options of a node that detects failures. */
export interface NodeOptions extends Omit<Node.Options, "roles" | "onEvent"> {
  /** `heartbeat` or `phiAccrual`, with the same settings on every member. */
  readonly detector: Effect.Effect<Detector, InvalidDetector>
}

const forms: Forms<NodeOptions> = { ...memberForms, detector: "object", admitsAll: "boolean", retirement: "object" }

/** Why a node cannot take part. */
export type Refused = InvalidDetector | Node.InvalidNode | NodeIdTaken

/** Starts a node that only detects failures, and returns its `FailureDetector`. It stops when the scope closes. */
export const make: (
  options: NodeOptions,
) => Effect.Effect<FailureDetectorService, Refused, Network | Storage | Scope.Scope> = Effect.fnUntraced(
  function* (given) {
    checkOptions("Detectors.make", given, forms)
    const { detector, ...options } = given
    const role = yield* detector
    return yield* observe(yield* Node.make({ ...options, roles: [role] }), role)
  },
)

/**
 * Starts a node that only detects failures, and provides its `FailureDetector`.
 *
 * Its guarantees use the terms of Chandra and Toueg ("Unreliable failure detectors for reliable distributed systems", JACM
 * 1996). `limit` is how long a member may be silent, `tick` is a tenth of `every`, and `delay` is the longest time that a
 * heartbeat takes.
 *
 * - **Strong completeness.** On any network, all members that are up suspect a crashed one within `delay + limit + 2 tick`,
 *   and for as long as it is down.
 * - **No early suspicion.** A member that was heard within the last `limit` is not suspected.
 * - **Eventually strong accuracy,** and with it ◇P. With a fixed timeout, false suspicions end once heartbeats arrive no
 *   further apart than the timeout. With phi accrual at φ = 8, they end once no heartbeat is later than 5.6 times
 *   `minDeviation`. With a growing timeout, they end once delays are bounded and nothing is lost. It makes at most
 *   `(longest silence - timeout) / growth` mistakes per member, rounded up. A member that was down and returned counts as one.
 *
 * Beyond that, phi accrual adapts to the deviation that it sees. One in 10^φ heartbeats causes a false suspicion if their
 * intervals are normally distributed, and more if some are lost.
 */
export const layer = (options: NodeOptions): Layer.Layer<FailureDetector, Refused, Network | Storage> =>
  Layer.effect(FailureDetector, make(options))
