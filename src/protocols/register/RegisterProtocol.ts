/**
 * A protocol for registers as a value.
 *
 * @module
 */
import { type Effect, Layer, type Scope } from "effect"
import type { Network } from "../../network/Network.ts"
import type { Storage } from "../../storage/Storage.ts"
import { type RegisterClaims, usualOfRegister } from "../Claims.ts"
import { Register, type RegisterService } from "../Register.ts"
import type { Definition as Common, Options, Refused, Roles } from "../Roles.ts"
import { make as makeNode } from "./layer.ts"

export type { Options, Patience, Refused, RoleOptions } from "../Roles.ts"
export * from "./messages.ts"

/** A protocol behind `Register`. One of its roles receives `Change`, which it answers with `Changed` or `Abandoned`. */
export interface RegisterProtocol extends Roles, RegisterClaims {
  readonly kind: "register"
  /** The `makeRoles` that its nodes run. `main` refuses a copy that has replaced only the other field. */
  readonly madeOf: Roles["makeRoles"]
  /** Starts a node and returns its `Register`. The node stops with the scope. */
  readonly make: (options: Options) => Effect.Effect<RegisterService, Refused, Network | Storage | Scope.Scope>
  /** Starts a node and provides its `Register`. */
  readonly layer: (options: Options) => Layer.Layer<Register, Refused, Network | Storage>
}

/** What makes such a protocol. */
export interface Definition extends Common, Partial<RegisterClaims> {}

/** The protocol that these roles speak. */
export const make = (definition: Definition): RegisterProtocol => {
  const roles = { ...usualOfRegister, ...definition }
  return {
    ...roles,
    kind: "register",
    madeOf: roles.makeRoles,
    make: (options) => makeNode(roles, options),
    layer: (options) => Layer.effect(Register, makeNode(roles, options)),
  }
}
