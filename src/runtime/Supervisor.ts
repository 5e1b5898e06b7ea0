/**
 * Restarts a role from its durable state after each crash, until it crashes too often or violates an invariant.
 *
 * @module
 */
import { Cause, Clock, Effect, Metric, Schema } from "effect"
import { InvariantViolation } from "../internal/invariant.ts"
import { messageOf } from "../internal/messageOf.ts"
import * as Address from "../model/Address.ts"
import { NodeId } from "../model/NodeId.ts"
import { Recorder } from "../model/Trace.ts"
import type { Role } from "../role/Role.ts"
import { RoleDefect } from "../role/runStep.ts"
import type { Contents, StorageError } from "../storage/Storage.ts"
import type { Mailbox } from "./Mailbox.ts"
import * as metrics from "./metrics.ts"
import * as RestartPolicy from "./RestartPolicy.ts"
import * as RoleFiber from "./RoleFiber.ts"

/**
 * A node stopped because its storage failed, a role violated an invariant, or a role crashed more often than its restart
 * policy allows.
 */
export class NodeFailed extends Schema.TaggedError<NodeFailed>()("NodeFailed", {
  node: NodeId,
  problem: Schema.String,
  /** The invariant that a role violated, if that stopped the node. */
  violation: Schema.optionalKey(Schema.String),
}) {
  override get message(): string {
    return `node "${this.node}" stopped: ${this.problem}`
  }
}

/** Names the violated invariant and the step, if that is the error. It leaves out the state, which holds users' data. */
const violationOf = (error: unknown): string | undefined => {
  if (!(error instanceof RoleDefect && error.cause instanceof InvariantViolation)) return undefined
  const { problem, self, stimulus } = error
  const step = stimulus._tag === "Message" ? ` on the message ${stimulus.message._tag}` : ""
  return `${Address.format(self)} violated an invariant${step}: ${problem}`
}

const cure =
  "This is a bug in the protocol, or a disk holds what its node never wrote. Nothing of that step was stored. " +
  "Keep a copy of this node's disk for a bug report, and replace the node"

/** Runs a role for as long as its restart policy allows. */
export const supervise: (
  role: Role,
  mailbox: Mailbox,
  load: Effect.Effect<Contents, StorageError>,
  policy: RestartPolicy.RestartPolicy,
  host: RoleFiber.Host,
) => Effect.Effect<never, NodeFailed> = Effect.fnUntraced(function* (role, mailbox, load, policy, host) {
  const { node } = host
  const self = Address.make(node, role.name)
  const recorder = yield* Recorder
  const clock = yield* Clock.Clock
  const mayRestart = RestartPolicy.counter(policy)
  const restarted = metrics.restarts(role.name)
  yield* Metric.update(restarted, 0)
  const onCrash = Effect.fnUntraced(function* (cause: Cause.Cause<StorageError>) {
    const error = Cause.squash(cause)
    const why = messageOf(error)
    if (Cause.hasFails(cause)) return yield* new NodeFailed({ node, problem: why })
    const violation = violationOf(error)
    if (violation !== undefined) {
      // A restart would go on from the same disk, and could spread the damage.
      return yield* new NodeFailed({ node, problem: `${violation}. ${cure}`, violation })
    }
    if (!mayRestart(clock.currentTimeMillisUnsafe())) {
      return yield* new NodeFailed({ node, problem: `role ${role.name} crashed too often; the last error was: ${why}` })
    }
    yield* Effect.logError(`${Address.format(self)} crashed; restarting it from its durable state`, cause)
    yield* Metric.update(restarted, 1)
    recorder?.({ _tag: "Restarted", self, why })
    // A crash loses the waiting messages, as the death of the process would.
    mailbox.clear()
  })
  const life = RoleFiber.run(role, mailbox, load, host)
  while (true) {
    yield* Effect.catchCause(life, (cause) => Cause.hasInterruptsOnly(cause) ? Effect.interrupt : onCrash(cause))
  }
})
