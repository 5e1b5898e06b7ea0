/**
 * What must hold once faults have ended: the operator finishes, every member votes, and the traffic calms down.
 *
 * @module
 */
import { Deferred, Effect, Fiber, Option } from "effect"
import type { NodeId } from "../../../model/NodeId.ts"
import { checkCalm } from "../log/calming.ts"
import { boundMs } from "../log/Mix.ts"
import type { Stage } from "../Subject.ts"
import { machinesOf } from "./Mix.ts"
import type { Operator } from "./Operator.ts"

/** How long the operator may take to cure an accident: several commands, each of which may wait for an election. */
const cureMs = 4 * boundMs

/** How long a member may take to vote again: an election, and then its catching up. */
const voteMs = 2 * boundMs

/** How long the recovery may take. */
export const recoveryMs: number = cureMs + voteMs

/** Checks the recovery of a day. */
export class Recovery {
  /** The machines that are healed, and that have all peers which they need. */
  readonly healed = new Set<NodeId>()
  readonly #operator: Operator
  readonly #violated: Stage["violated"]

  constructor(operator: Operator) {
    this.#operator = operator
    this.#violated = operator.stage.violated
  }

  /** Lets the operator finish its work, and waits until all healed members vote. */
  readonly begin = Effect.fnUntraced({ self: this }, function* (work: Fiber.Fiber<void>) {
    const operator = this.#operator
    const { members, traffic } = operator.deployment
    traffic.begin()
    yield* Deferred.succeed(operator.faultsEnded, undefined)
    if (Option.isNone(yield* Effect.timeoutOption(Fiber.join(work), cureMs))) {
      this.#violated(`${cureMs} ms after the last fault, the operator is still ${operator.doing}`, "liveness")
      yield* Fiber.interrupt(work)
    }
    yield* this.votes(() => members().filter((node) => this.healed.has(node)), "the last fault")
  })

  /** Waits until these nodes vote. */
  readonly votes = Effect.fnUntraced({ self: this }, function* (nodes: () => ReadonlyArray<NodeId>, after: string) {
    const { statusOf, until } = this.#operator.deployment.site
    if (Option.isSome(yield* Effect.timeoutOption(until(nodes, ({ votes }) => votes), voteMs))) return
    const others = yield* Effect.filter(
      nodes(),
      (node) => Effect.map(statusOf(node), (status) => status?.votes !== true),
    )
    this.#violated(`${voteMs} ms after ${after}, ${others.join(", ")} still had no vote`, "liveness")
  })

  /** Checks the bytes that the recovery has cost, and those of an idle cluster. Call it once the load has stopped. */
  get checkTraffic(): Effect.Effect<void> {
    const { deployment: { traffic }, mix, stage } = this.#operator
    return checkCalm(traffic, machinesOf(mix).length, stage, { calmMs: 1000, idleSeconds: 2 })
  }
}
