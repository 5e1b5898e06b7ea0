/**
 * A protocol for consensus on single values as a value.
 *
 * @module
 */
import { type Effect, Layer, type Scope } from "effect"
import type { Network } from "../../network/Network.ts"
import type { Storage } from "../../storage/Storage.ts"
import { usual } from "../Claims.ts"
import { Consensus, type ConsensusService } from "../Consensus.ts"
import type { Definition, Options, Refused, Roles } from "../Roles.ts"
import { make as makeNode } from "./layer.ts"

export type { Definition, Options, Patience, Refused, RoleOptions } from "../Roles.ts"
export * from "./messages.ts"

/**
 * A protocol behind `Consensus`. One of its roles receives `Propose`, and one receives `Learn`, which it answers with
 * `Decided`. A client repeats both until it has the answer.
 */
export interface ConsensusProtocol extends Roles {
  readonly kind: "consensus"
  /** The `makeRoles` that its nodes run. `main` refuses a copy that has replaced only the other field. */
  readonly madeOf: Roles["makeRoles"]
  /** Starts a node and returns its `Consensus`. The node stops with the scope. */
  readonly make: (options: Options) => Effect.Effect<ConsensusService, Refused, Network | Storage | Scope.Scope>
  /** Starts a node and provides its `Consensus`. */
  readonly layer: (options: Options) => Layer.Layer<Consensus, Refused, Network | Storage>
}

/** The protocol that these roles speak. */
export const make = (definition: Definition): ConsensusProtocol => {
  const roles = { ...usual, ...definition }
  return {
    ...roles,
    kind: "consensus",
    madeOf: roles.makeRoles,
    make: (options) => makeNode(roles, options),
    layer: (options) => Layer.effect(Consensus, makeNode(roles, options)),
  }
}
