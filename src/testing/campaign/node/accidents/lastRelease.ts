/**
 * A cluster that the last release has founded, and its upgrade node by node.
 *
 * A node of that release is today's node without what the release lacks: it neither sends nor reads the newer parts of
 * an introduction, knows no id of its cluster and no transactions, and compares no digests.
 *
 * @module
 */
import { Context, Effect, Layer, Predicate, Random, type Schema } from "effect"
import type { Introduction } from "../../../../model/Membership.ts"
import type { NodeId } from "../../../../model/NodeId.ts"
import { ReplicatedLog, type ReplicatedLogService } from "../../../../protocols/ReplicatedLog.ts"
import { Replica } from "../../../../replicated/replica/Replica.ts"
import type { RunningReplica } from "../../../../replicated/replica/make.ts"
import { Invalid } from "../../../../replicated/wire/messages.ts"
import { service } from "../../../../replicated/wire/transactions.ts"
import { Parts } from "../../../../serve/Parts.ts"
import type { Stage } from "../../Subject.ts"
import type { Installation } from "../Deployment.ts"
import type { Accident } from "../Mix.ts"
import type { Operator } from "../Operator.ts"

/**
 * The latest rules for batches that the release knows, and the fields of its batches. It may safely ignore `bytes`, and
 * `unique` too, because it runs no service with a table.
 */
const rules = 1
const batchFields = ["origin", "number", "seen", "nowMs", "seed", "rules", "unique", "length", "bytes", "entries"]

const asReleased = ({ address, disk, members, past, protocol, view, yours }: Introduction): Introduction => ({
  ...{ members, disk, past, yours },
  ...protocol !== undefined && { protocol },
  ...view !== undefined && { view },
  ...address !== undefined && { address },
})

const isUnderstood = (batch: Schema.Json): boolean =>
  Predicate.isObject(batch) && Object.keys(batch).every((field) => batchFields.includes(field)) &&
  Number(batch.rules) <= rules

/** Today's replica names fields that the release never wrote. */
const asProposed = (batch: Schema.Json): Schema.Json =>
  Object.fromEntries(Object.entries<Schema.Json>(Object(batch)).filter(([field]) => batchFields.includes(field)))

/** A log that proposes batches in the release's form, and reports those which the release would apply differently. */
const checked = (log: ReplicatedLogService, node: NodeId, { violated }: Stage): ReplicatedLogService => ({
  ...log,
  propose: (batch) => log.propose(asProposed(batch)),
  follow: (from, take) =>
    log.follow(from, (decided) => {
      const batch = decided.commands.find((batch) => !isUnderstood(batch))
      if (batch !== undefined) violated(`${node} runs the last release, but has to apply ${JSON.stringify(batch)}`)
      return take(decided)
    }),
})

/** The release takes a request about transactions for one of an unknown service. */
const withoutTransactions = (replica: RunningReplica): RunningReplica => ({
  ...replica,
  connect: (respond, onParked) => {
    const connection = replica.connect(respond, onParked)
    return {
      close: () => connection.close(),
      request: (request) =>
        "service" in request && request.service === service
          ? respond(Invalid({ id: request.id, problem: `there is no service "${service}"` }))
          : connection.request(request),
    }
  },
})

/** Runs a node of the last release. */
export const lastRelease = (stage: Stage): Installation => ({ node, references, settings }) => {
  const parts = Context.get(references, Parts)
  const replica: Parts["replica"] = ({ host: _, others: __, ...options }) =>
    Layer.provide(
      Layer.provide(
        Layer.effect(Replica, Effect.map(Replica, withoutTransactions)),
        parts.replica({ ...options, rules }),
      ),
      Layer.effect(ReplicatedLog, Effect.map(ReplicatedLog, (log) => checked(log, node, stage))),
    )
  return {
    node,
    settings,
    references: Context.add(references, Parts, { ...parts, replica }),
    admission: ({ introduce, meet }) => ({
      introduce: (peer) => Effect.map(introduce(peer), asReleased),
      meet: (peer, told) => meet(peer, told && asReleased(told)),
    }),
  }
}

/** Upgrades the nodes in any order. Then the cluster must get an id by itself. */
export const upgrade = Effect.fnUntraced(function* (operator: Operator, { pauseMs }: Accident) {
  const { members, start } = operator.deployment
  for (const node of yield* Random.shuffle(members())) yield* Effect.andThen(start(node), operator.pause(pauseMs))
  yield* operator.awaitId(members())
  operator.reached("a cluster that got its id after an upgrade from the last release")
})
