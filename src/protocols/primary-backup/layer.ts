/**
 * Primary/backup on a node, behind the `ReplicatedLog` interface.
 *
 * @module
 */
import { Duration, Effect, Layer, Option, Schema, Stream } from "effect"
import { checkOptions, type Forms, only } from "../../internal/options.ts"
import type { Network } from "../../network/Network.ts"
import type { Role } from "../../role/Role.ts"
import { Storage } from "../../storage/Storage.ts"
import { maxMissedPings } from "../limits.ts"
import * as Log from "../log/layer.ts"
import { logForms } from "../log/layer.ts"
import type { ReplicaOptions } from "../log/settings.ts"
import { ReplicatedLog, type ReplicatedLogService } from "../ReplicatedLog.ts"
import { makeMember } from "./Member.ts"
import { viewService } from "./messages.ts"
import { makeNewcomer } from "./Newcomer.ts"
import type { ServerOptions } from "./Server.ts"
import type { Policy } from "./succession.ts"
import { gateway, type ViewSource } from "./viewSourceLayer.ts"

/** How a node takes part in a group. `members` are all its servers, idle ones too. Give each the same options. */
export interface Options extends Omit<Log.Options, "quorums" | "lease" | "detector" | "founds" | "rejoin"> {
  /** How many backups a view has, if enough servers are alive. Default: all members but the primary. */
  readonly backups?: number
  /** The time between two pings. Default: 100 milliseconds. */
  readonly pingInterval?: Duration.Input
  /** A server that misses this many pings in a row is taken for dead: 1 to 100. Default: 5. */
  readonly missedPings?: number
  /**
   * Lets `propose` return once the command is on the primary's disk. **A fail-over may then lose it.** Replicated services
   * refuse such a log, because they would wait for the lost command. Default: false.
   */
  readonly ackEarly?: boolean
}

const forms: Forms<PaxosOptions> = {
  ...logForms,
  backups: "number",
  pingInterval: "duration",
  missedPings: "number",
  ackEarly: "boolean",
}

/** How a node takes part in a group whose members decide the views. */
export interface PaxosOptions extends Options {
  /**
   * Set it for a member that has lost its disk. Otherwise the first member would found the group again. Default: false, but
   * a disk that was started as `"replaced"` implies it.
   */
  readonly rejoin?: boolean
}

/** No group can work with these options. */
export class InvalidGroup extends Schema.TaggedError<InvalidGroup>()("InvalidGroup", { problem: Schema.String }) {
  override get message(): string {
    return `primary/backup: ${this.problem}`
  }
}

/** Why a node cannot take part. */
export type Refused = InvalidGroup | Log.Refused

const policyOf = ({ members, backups = Math.max(0, members.length - 1), missedPings = 5 }: Options): Policy => ({
  backups,
  missedPings,
})

/** The faults of the options, each with its cure. */
function* problems({ members }: Options, { backups, missedPings }: Policy, pingMs: number): Generator<string> {
  const maxBackups = Math.max(0, members.length - 1)
  if (!Number.isInteger(backups) || backups < 0 || backups > maxBackups) {
    yield `backups is ${backups}; make it a whole number from 0 to ${maxBackups}, or add members`
  }
  if (!Number.isInteger(missedPings) || missedPings < 1 || missedPings > maxMissedPings) {
    yield `missedPings is ${missedPings}; make it a whole number from 1 to ${maxMissedPings}`
  }
  if (!(pingMs > 0 && pingMs < Infinity)) yield `pingInterval is ${pingMs} ms; give a finite time above 0`
  if (members.includes(viewService.node)) yield `the name "${viewService.node}" is reserved; rename that member`
}

/** Logs each change of the primary that a server knows. */
const logPrimaries = ({ leaderChanges }: ReplicatedLogService, { id }: Options): Effect.Effect<void> =>
  leaderChanges.pipe(
    Stream.filter(Option.isSome),
    Stream.map(({ value }) => value),
    Stream.changes,
    Stream.drop(1),
    Stream.runForEach((primary) => Effect.logInfo(`primary-backup at ${id}: ${primary} has taken over as primary`)),
    Effect.ignore,
  )

const layerOf = (makeRole: (options: ServerOptions & Policy) => Role, options: PaxosOptions) =>
  Layer.effect(
    ReplicatedLog,
    Effect.gen(function* () {
      const { ackEarly = false, pingInterval = "100 millis", rejoin = false, ...common } = options
      const { isReplaced = false } = yield* Storage
      const policy = policyOf(options)
      const pingMs = Duration.toMillis(pingInterval)
      for (const problem of problems(options, policy, pingMs)) return yield* new InvalidGroup({ problem })
      const makeReplica = ({ electionTimeout: { maxMs, minMs }, ...settings }: ReplicaOptions) => {
        // A primary that misses a backup steps down in the end. First it waits for a view without that backup.
        const electionTimeout = { minMs, maxMs: maxMs + pingMs * (policy.missedPings + 1) }
        return makeRole({ ...settings, ...policy, electionTimeout, ackEarly, pingMs, rejoin: rejoin || isReplaced })
      }
      // A write reaches all servers, so one of them can take over.
      const quorums = { phase1: 1, phase2: options.members.length }
      const log = yield* Log.make({ name: "primary-backup", makeReplica }, { ...only(logForms, common), quorums })
      yield* Effect.forkScoped(logPrimaries(log, options))
      return ackEarly ? { ...log, acksEarly: true } : log
    }),
  )

/** A server whose views come from a view service. */
export const layer = (options: Options): Layer.Layer<ReplicatedLog, Refused, Network | Storage | ViewSource> => {
  checkOptions("PrimaryBackup.layer", options, forms, ["checkCommand"])
  return Layer.provide(layerOf(makeNewcomer, options), gateway(policyOf(options)))
}

/** A server that decides the views with the other members, by Paxos. The first of `members` founds the group. */
export const layerPaxos = (options: PaxosOptions): Layer.Layer<ReplicatedLog, Refused, Network | Storage> => {
  checkOptions("PrimaryBackup.layerPaxos", options, forms, ["checkCommand"])
  return layerOf(makeMember, options)
}
