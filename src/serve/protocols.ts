/**
 * The protocols by which the nodes of a cluster can agree.
 *
 * @module
 */
import { Effect, Schema } from "effect"
import type { NonEmptyReadonlyArray } from "effect/Array"
import type { TaggedErrorClass } from "../internal/TaggedError.ts"
import { majority } from "../model/Quorum.ts"
import { settle } from "../protocols/log/settings.ts"
import { clashAmong } from "../protocols/reconfiguration/clashes.ts"
import type { LogProtocol } from "../protocols/log/LogProtocol.ts"
import { multiPaxos } from "../protocols/multipaxos/layer.ts"
import { raft } from "../protocols/raft/layer.ts"
import { viewstamped } from "../protocols/viewstamped/layer.ts"
import type { Name } from "./settings/protocolNames.ts"

export * from "./settings/protocolNames.ts"

/** The protocols of a node. The first one gives the node's disk and messages their names, so it must never change. */
export type Protocols = NonEmptyReadonlyArray<LogProtocol>

/** The protocols that every node knows. */
export const builtIn: Protocols = [multiPaxos, raft, viewstamped]

/** The same protocols, by name. */
export const byName: { readonly [name in Name]: LogProtocol } = { "multi-paxos": multiPaxos, raft, viewstamped }

const ProtocolsClashBase: TaggedErrorClass<ProtocolsClash, "ProtocolsClash", { readonly problem: Schema.String }> =
  Schema
    .TaggedError<ProtocolsClash>()("ProtocolsClash", { problem: Schema.String })

/** Protocols cannot run in one node. */
export class ProtocolsClash extends ProtocolsClashBase {
  override get message(): string {
    return `the protocols of a node: ${this.problem}`
  }
}

/** The built-in protocols, followed by a program's own. */
export const including: (own: ReadonlyArray<LogProtocol>) => Effect.Effect<Protocols, ProtocolsClash> = Effect
  .fnUntraced(function* (own) {
    // Codecs are cached by the identity of this list.
    if (own.length === 0) return builtIn
    const all: Protocols = [...builtIn, ...own]
    const problem = clashAmong(all, yield* Effect.orDie(settle(majority(1))))
    return problem === undefined ? all : yield* new ProtocolsClash({ problem })
  })
