/**
 * The options of a replica, and their checks.
 *
 * @module
 */
import { Effect, Result, Schema } from "effect"
import { messageOf } from "../../internal/messageOf.ts"
import type { Forms } from "../../internal/options.ts"
import { NodeId } from "../../model/NodeId.ts"
import type { RowStores } from "../../model/RowStore.ts"
import * as ClusterVersion from "../machine/log/ClusterVersion.ts"
import type { ResultLog } from "../machine/commands/results.ts"
import { reachOf } from "../machine/run/InnerCalls.ts"
import * as Limits from "../machine/limits.ts"
import { compile, type Compiled } from "../machine/service/Procedure.ts"
import type * as Service from "../machine/service/Service.ts"
import { reservedNames } from "../wire/envelopes.ts"
import type { Host } from "./peers/cluster.ts"
import type { Peer } from "./peers/PeerMonitor.ts"
import type { Clusters } from "./transactions/CommitCoordinator.ts"
import type { CrashNotes } from "./turns/Crashes.ts"

/** The options of a replica. */
export interface Options {
  /** The node whose `ReplicatedLog` this is. */
  readonly id: NodeId
  /** The services, in any order. */
  readonly services: ReadonlyArray<Service.Any>
  /** The limits that this node sets when it leads. */
  readonly limits?: Partial<Omit<Limits.Limits, "quota">>
  /** The longest payload, in UTF-16 units of JSON, roughly. Default: 1,048,576. */
  readonly maxPayloadLength?: number
  /**
   * Makes a snapshot after this many applied UTF-16 units, or after half the length of the last snapshot if that is longer.
   * Default: 4,194,304.
   */
  readonly compactAfterLength?: number
  /**
   * The most bytes of data at this node, counted as its latest snapshot and the commands since. A leader refuses calls that
   * need more. Default: `Infinity`.
   */
  readonly mostBytes?: number
  /**
   * What the other nodes have room for, which rules they know, and their digests. A leader refuses calls for which the
   * smallest node has no room, and proposes by rules that all nodes know. A replica that differs from a majority stops.
   */
  readonly others?: Effect.Effect<ReadonlyArray<Peer>>
  /** The deployed node that runs the replica. Without it, the cluster gets no id. */
  readonly host?: Host
  /**
   * The latest rules that all replicas of the log know (docs/upgrading.md). Default: a new log gets the latest rules, and one
   * from an older version keeps its own. A deployed node finds out by itself.
   */
  readonly rules?: number
  /** Where a deployed node keeps the results of the commands that it has run. */
  readonly results?: ResultLog | undefined
  /** Where a deployed node notes the run that is under way, in case that ends its process. */
  readonly crashNotes?: CrashNotes | undefined
  /** The clusters that a deployed node reaches. Without them, the replica has only transactions of its own cluster. */
  readonly clusters?: Clusters
  /** The setting `partition` of a deployed node. Default: 0. */
  readonly partition?: number
  /** The size of the disk's contents in bytes, for `Status`. Default: 0, which means unknown. */
  readonly diskBytes?: Effect.Effect<number>
  /** How large the disk's contents may grow before a leader refuses calls. Default: `Infinity`. */
  readonly mostDiskBytes?: Effect.Effect<number>
  /** Where a deployed node keeps the tables beyond a total length. Its log must be on the same disk. */
  readonly rows?: { readonly stores: RowStores; readonly heapLength: number } | undefined
  /** The format of the disk, for `Status`. Default: 0, which means unknown. */
  readonly diskFormat?: number
  /** The version of the node's program, for `Status`. Default: empty, which means unknown. */
  readonly version?: string
  /** Warnings for the node's operator, for `Status`. Default: none. */
  readonly warnings?: Effect.Effect<ReadonlyArray<string>>
}

export const replicaForms: Forms<Options> = {
  id: "string",
  services: "array",
  limits: {
    sessionTimeToLiveMs: "number",
    sessions: "number",
    answersPerSession: "number",
    answersLength: "number",
    historyCalls: "number",
    historyLength: "number",
  },
  maxPayloadLength: "number",
  compactAfterLength: "number",
  mostBytes: "number",
  others: "object",
  host: "object",
  rules: "number",
  results: "object",
  crashNotes: "object",
  clusters: "object",
  partition: "number",
  diskBytes: "object",
  mostDiskBytes: "object",
  rows: { stores: "object", heapLength: "number" },
  diskFormat: "number",
  version: "string",
  warnings: "object",
}

/** The options of a replica are invalid. */
export class InvalidReplica extends Schema.TaggedError<InvalidReplica>()("InvalidReplica", {
  node: NodeId,
  problem: Schema.String,
}) {
  override get message(): string {
    return `the replica of node "${this.node}": ${this.problem}`
  }
}

/** Prepares the services for running. */
export const compileAll = (
  { id, rules = ClusterVersion.latest, services }: Options,
): Result.Result<ReadonlyArray<Compiled>, InvalidReplica> => {
  const refuse = (problem: string) => Result.fail(new InvalidReplica({ node: id, problem }))
  if (!Number.isInteger(rules) || rules < ClusterVersion.assumed || rules > ClusterVersion.latest) {
    return refuse(
      `its option "rules" is ${rules}; use a whole number from ${ClusterVersion.assumed} to ${ClusterVersion.latest}`,
    )
  }
  const names = services.map(({ name }) => name)
  const twice = names.find((name, index) => names.indexOf(name) !== index)
  if (twice !== undefined) return refuse(`two services are named "${twice}"; give each a name of its own`)
  const taken = names.find((name) => reservedNames.includes(name))
  if (taken !== undefined) return refuse(`the name "${taken}" is taken; choose another`)
  try {
    const compiled = services.map(compile)
    for (const service of compiled) reachOf(service, compiled)
    return Result.succeed(compiled)
  } catch (error) {
    return refuse(messageOf(error))
  }
}

/** Checks the services and starts nothing. Call it before you create something that only a running node needs. */
export const check = (options: Options): Effect.Effect<void, InvalidReplica> =>
  Effect.asVoid(Effect.fromResult(compileAll(options)))

/** The limits, with their defaults. */
export const settle = (
  { id, limits }: Options,
): Result.Result<Limits.Limits, InvalidReplica> =>
  limits !== undefined && "quota" in limits
    ? Result.fail(new InvalidReplica({ node: id, problem: "only a deployed node has a quota; use Server.layer" }))
    : Result.mapError(
      Schema.decodeUnknownResult(Limits.Limits)({ ...Limits.standard, ...limits }),
      ({ message }) => new InvalidReplica({ node: id, problem: `its limits are not whole numbers from 1: ${message}` }),
    )
