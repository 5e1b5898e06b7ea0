/**
 * The answer of `GET /v1/status`: what each node says about itself.
 *
 * @module
 */
import { Context, Effect, Result, Schema, Struct } from "effect"
import type { ReplicatedClientService } from "../../replicated/client/ReplicatedClientService.ts"
import { Progress, type Status, Traffic } from "../../replicated/wire/Status.ts"
import { Summary } from "../../partitions/operator/survey.ts"

const NodeStatus = Schema.Struct({
  leader: Schema.NullOr(Schema.String),
  allPropose: Schema.optionalKey(Schema.Boolean.annotate({ description: "Each node leads for its own clients" })),
  votes: Schema.Boolean,
  applied: Schema.Natural,
  lag: Schema.Natural.annotate({ description: "Slots that are decided at some node, but not applied at this one" }),
  diskBytes: Schema.Natural,
  version: Schema.String,
  services: Schema.Array(Schema.Struct({ name: Schema.String, version: Schema.String })),
  progress: Schema.Array(Progress),
  warnings: Schema.Array(Schema.String),
  traffic: Schema.NullOr(Traffic),
})

/** The status of a cluster. That of a node is `null` if the node did not answer. */
export const ClusterStatus = Schema.Struct({
  cluster: Schema.optionalKey(Schema.String),
  protocol: Schema.optionalKey(Schema.String),
  /** The node that has asked the others. */
  answeredBy: Schema.optionalKey(Schema.String),
  /** Absent if the cluster is the only partition, and has no split to report. `nodes` are those of `partition`. */
  partitions: Schema.optionalKey(Schema.Array(Summary)),
  partition: Schema.optionalKey(Schema.Natural),
  nodes: Schema.Array(
    Schema.Struct({ node: Schema.String, address: Schema.String, status: Schema.NullOr(NodeStatus) }),
  ),
})
export type ClusterStatus = typeof ClusterStatus.Type

/** The nodes of a cluster, with the answers that they have just given. */
export interface Survey extends Omit<ClusterStatus, "nodes"> {
  readonly nodes: ReadonlyArray<
    { readonly node: string; readonly address: string; readonly status?: Status | undefined }
  >
}

/** How a deployed node asks the nodes. Default: the API asks its client. */
export const CurrentSurvey: Context.Reference<Effect.Effect<Survey> | undefined> = Context.Reference<
  Effect.Effect<Survey> | undefined
>("@synod/synod/services/http/CurrentSurvey", { defaultValue: () => undefined })

/** A client knows a silent node only by its address. */
export const surveyBy = (client: ReplicatedClientService): Effect.Effect<Survey> =>
  Effect.map(client.status, (all) => ({
    nodes: all.map(({ address, status }) =>
      Result.isSuccess(status)
        ? { node: status.success.node, address, status: status.success }
        : { node: address, address }
    ),
  }))

/** The public part of a survey. Older nodes report no services, progress or traffic. */
export const clusterStatusOf = ({ nodes, ...rest }: Survey): ClusterStatus => {
  const decided = Math.max(...nodes.flatMap(({ status }) => status ? [status.decided, status.applied] : []))
  const shown = ({ progress = [], services = [], traffic, ...status }: Status) => ({
    ...Struct.pick(status, ["leader", "votes", "applied", "diskBytes", "version", "warnings"]),
    ...status.allPropose && { allPropose: true },
    lag: decided - status.applied,
    services: services.map(({ name, version }) => ({ name, version })),
    progress,
    traffic: traffic ?? null,
  })
  return { ...rest, nodes: nodes.map(({ status, ...node }) => ({ ...node, status: status ? shown(status) : null })) }
}
