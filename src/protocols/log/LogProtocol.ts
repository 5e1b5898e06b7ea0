/**
 * A protocol for a replicated log as a value, so that a program can take the protocol as a parameter.
 *
 * @module
 */
import { Effect, Layer, type Scope } from "effect"
import type { Network } from "../../network/Network.ts"
import type * as Message from "../../role/Message.ts"
import type { Role } from "../../role/Role.ts"
import { isDiskLost, Storage } from "../../storage/Storage.ts"
import { allPropose, checkDefinition, type LogClaims, usualOfLog } from "../Claims.ts"
import { ReplicatedLog, type ReplicatedLogService } from "../ReplicatedLog.ts"
import type { LogRules } from "./Action.ts"
import type { Engine, Replaceable } from "./Engine.ts"
import { check, type Invalid, make as makeNode, type Options, type Protocol, type Refused } from "./layer.ts"
import type { ReplicaOptions } from "./settings.ts"

/** A protocol for a replicated log. */
export interface LogProtocol extends Protocol, LogClaims {
  readonly kind: "log"
  /** The `makeReplica` that its nodes run. `main` refuses a copy that has replaced only the other field. */
  readonly madeOf: Protocol["makeReplica"]
  /**
   * The cell on a replica's disk that holds the latest leadership in which it takes part, such as `Raft.term/`: a round, or a
   * ballot. It is there as soon as the replica has voted. Empty if every member proposes.
   */
  readonly latest: string
  /** Checks the options and starts nothing. Call it before you create something that only a running node needs. */
  readonly check: (options: Options) => Effect.Effect<void, Invalid>
  /** Starts a node and returns its side of the log. The node stops with the scope. */
  readonly make: (options: Options) => Effect.Effect<ReplicatedLogService, Refused, Network | Storage | Scope.Scope>
  /** A node as the `ReplicatedLog` of the services on it. */
  readonly layer: (options: Options) => Layer.Layer<ReplicatedLog, Refused, Network | Storage>
  /** A replica with these settings, for a view to run. A protocol with fixed members has none, and may throw. */
  readonly engineOf: (options: ReplicaOptions) => Engine
}

/** The fields that a protocol may leave out if it is written as a literal. The tools fill in their defaults. */
export type Optional = Exclude<keyof LogClaims, "disksThatMayBeLost"> | "kind" | "madeOf"

/** What makes a protocol. */
export interface Definition<State extends Replaceable, Receives extends Message.Any>
  extends Pick<LogProtocol, "name" | "latest" | "leastToElect">, Partial<LogClaims> {
  readonly makeReplica: (options: ReplicaOptions) => Role<State, Receives>
  readonly rulesOf: (options: ReplicaOptions) => Pick<LogRules<State>, "isOrdered" | "ballotOf" | "enter">
}

/** What makes a protocol in which every member proposes. Its role may have any state. */
export interface LeaderlessDefinition extends Pick<LogProtocol, "name" | "makeReplica">, Partial<LogClaims> {
  readonly proposers: "all"
  readonly rulesOf?: undefined
}

/** On a replaced disk, the node rejoins. If its quorums rule that out, it is refused, unless it has run on that disk before. */
const start = Effect.fnUntraced(function* (protocol: Protocol, options: Options) {
  checkDefinition("log", protocol)
  const { isReplaced = false } = yield* Storage
  const rejoining = { ...options, rejoin: true, founds: false }
  const rejoins = isReplaced && ((yield* Effect.isSuccess(check(protocol, rejoining))) || (yield* isDiskLost))
  return yield* makeNode(protocol, rejoins ? rejoining : options)
})

/** The protocol that these replicas speak. */
export const make = <State extends Replaceable, Receives extends Message.Any>(
  definition: Definition<State, Receives> | LeaderlessDefinition,
): LogProtocol => {
  const { makeReplica, rulesOf: _, ...protocol } = definition
  return {
    ...usualOfLog(protocol),
    latest: "",
    ...protocol,
    kind: "log",
    madeOf: makeReplica,
    makeReplica,
    check: (options) => check({ ...protocol, makeReplica }, options),
    make: (options) => start({ ...protocol, makeReplica }, options),
    layer: (options) => Layer.effect(ReplicatedLog, start({ ...protocol, makeReplica }, options)),
    engineOf: (options) => {
      checkDefinition("log", definition)
      if (allPropose(protocol)) throw new TypeError(`${protocol.name} has fixed members: views need a leader`)
      if (typeof definition.rulesOf === "function") {
        return { ...definition.rulesOf(options), role: definition.makeReplica(options) }
      }
      throw new TypeError(`${protocol.name}: rulesOf must be a function that returns isOrdered, ballotOf and enter`)
    },
  }
}
