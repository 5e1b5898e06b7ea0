/**
 * Primary/backup on a node, behind the `ReplicatedLog` interface.
 *
 * @module
 */
import { Cause, Context, Duration, Effect, FiberHandle, Layer, Option, Schema, Stream } from "effect"
import { messageOf } from "../../internal/messageOf.ts"
import * as ThrottledLog from "../../internal/time/ThrottledLog.ts"
import { type Envelope, Network } from "../../network/Network.ts"
import type { Role } from "../../role/Role.ts"
import type { Storage } from "../../storage/Storage.ts"
import * as Log from "../log/layer.ts"
import type { ReplicaOptions } from "../log/ReplicaOptions.ts"
import { ReplicatedLog, type ReplicatedLogService } from "../ReplicatedLog.ts"
import { makeMember } from "./Member.ts"
import { NewView, Ping, viewService } from "./messages.ts"
import { makeServer, type ServerOptions } from "./Server.ts"
import { maxMissedPings, type Policy } from "./succession.ts"
import type { View } from "./View.ts"

// ---------------------------------------------------------------------------------------------------------------------
// How the pings of a server reach a view service, which is no member of its network.

/** The view service, as the servers of one group see it. */
export interface ViewSourceService {
  /** Delivers a ping, and returns the group's view. The server logs a failure, and pings again. */
  readonly ping: (ping: Ping, policy: Policy) => Effect.Effect<View, Error>
}

/** The source of this server's views. `ViewService.layer` provides it. */
export class ViewSource
  extends Context.Service<ViewSource, ViewSourceService>()("@synod/synod/protocols/primary-backup/ViewSource") {}

const isPing = Schema.is(Ping.schema)

/** The shortest time between two warnings about failed pings. */
const warnEveryMs = 10_000

/**
 * The network of one server, on which `ask` takes the messages for the view service, and may answer them. One ping is under
 * way at a time: pings that piled up would arrive together, and make the other servers look silent. Only the last ping of
 * a server that leaves takes the place of the one under way.
 */
export const relay = (
  ask: (message: Envelope["message"]) => Effect.Effect<Envelope["message"] | undefined, Error>,
  isLast: (message: Envelope["message"]) => boolean,
): Layer.Layer<Network, never, Network> =>
  Layer.effect(
    Network,
    Effect.gen(function* () {
      const network = yield* Network
      const log = yield* ThrottledLog.make
      const run = yield* FiberHandle.makeRuntime<never>()
      let deliver: ((envelope: Envelope) => void) | undefined
      const call = ({ from: server, message }: Envelope) =>
        Effect.matchCause(Effect.suspend(() => ask(message)), {
          onSuccess: (answer) => {
            // A node takes messages from members only.
            const from = { ...viewService, node: server.node }
            if (answer !== undefined) deliver?.({ from, to: server, message: answer })
          },
          onFailure: (cause) => {
            const line = `${server.node} cannot ping the view service: ${messageOf(Cause.squash(cause))}`
            log("ping", Effect.logWarning(line), warnEveryMs)
          },
        })
      return {
        ...network,
        attach: (node, own) => Effect.tap(network.attach(node, own), Effect.sync(() => deliver = own)),
        send: (envelope) => {
          const { node, role } = envelope.to
          if (node !== viewService.node || role !== viewService.role) network.send(envelope)
          else run(call(envelope), { onlyIfMissing: !isLast(envelope.message) })
        },
      }
    }),
  )

/** The network of one server, on which the address of the view service leads to the `ViewSource`. */
const gateway = (policy: Policy): Layer.Layer<Network, never, Network | ViewSource> =>
  Layer.unwrap(
    Effect.map(ViewSource, (source) =>
      relay((ping) =>
        isPing(ping)
          ? Effect.map(source.ping(ping, policy), (view) =>
            view.number > ping.view ? NewView({ view }) : undefined)
          : Effect.die(new Error("only pings go to the view service")), (ping) =>
        isPing(ping) && ping.leaves === true)),
  )

// ---------------------------------------------------------------------------------------------------------------------
// Primary/backup on a node, behind the `ReplicatedLog` interface.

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

/** How a node takes part in a group whose members decide the views. */
export interface PaxosOptions extends Options {
  /** Set it for a member that has lost its disk. Otherwise the first member would found the group again. Default: false. */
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
  const most = Math.max(0, members.length - 1)
  if (!Number.isInteger(backups) || backups < 0 || backups > most) {
    yield `backups is ${backups}; make it a whole number from 0 to ${most}, or add members`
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
      const policy = policyOf(options)
      const pingMs = Duration.toMillis(pingInterval)
      for (const problem of problems(options, policy, pingMs)) return yield* new InvalidGroup({ problem })
      const makeReplica = ({ electionTimeout: { maxMs, minMs }, ...settings }: ReplicaOptions) => {
        // A primary that misses a backup steps down in the end. First it waits for a view without that backup.
        const electionTimeout = { minMs, maxMs: maxMs + pingMs * (policy.missedPings + 1) }
        return makeRole({ ...settings, ...policy, electionTimeout, ackEarly, pingMs, rejoin })
      }
      // A write reaches all servers, so one of them can take over.
      const quorums = { phase1: 1, phase2: options.members.length }
      const log = yield* Log.make({ name: "primary-backup", makeReplica }, { ...common, quorums })
      yield* Effect.forkScoped(logPrimaries(log, options))
      return ackEarly ? { ...log, acksEarly: true } : log
    }),
  )

/** A server whose views come from a view service. */
export const layer = (options: Options): Layer.Layer<ReplicatedLog, Refused, Network | Storage | ViewSource> =>
  Layer.provide(layerOf(makeServer, options), gateway(policyOf(options)))

/** A server that decides the views with the other members, by Paxos. The first of `members` founds the group. */
export const layerPaxos = (options: PaxosOptions): Layer.Layer<ReplicatedLog, Refused, Network | Storage> =>
  layerOf(makeMember, options)
