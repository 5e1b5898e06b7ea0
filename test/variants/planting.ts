/** Plants mistakes in the roles of a protocol without a log. */
import { Effect } from "effect"
import type { ConsensusProtocol, Protocol } from "../../src/protocols/mod.ts"
import type { Message, Role } from "../../src/role/mod.ts"
import { type Model, standardWorlds } from "../../src/testing/mod.ts"

/** A protocol's roles. */
export type MakeRoles = ConsensusProtocol.Definition["makeRoles"]

/** Changes the role of this name, and keeps the others. */
export const changing =
  (makeRoles: MakeRoles, name: string, change: (role: Role.Role) => Role.Role): MakeRoles => (options) =>
    makeRoles(options).map((role) => role.name === name ? change(role) : role)

/** A role that loses a field when it restarts. */
export const forgetting = (field: string) => (role: Role.Role): Role.Role => ({
  ...role,
  durable: role.durable.filter((other) => other !== field),
})

/** A role that handles one type of message as if its state, or the message, had these other fields. */
export const seeing = <M extends Message.Any>(
  kind: Message.Kind<M>,
  eyes: (message: M, state: object) => { readonly state?: object; readonly message?: Partial<M> },
) =>
(role: Role.Role): Role.Role => ({
  ...role,
  handle: (state, stimulus, context) => {
    if (stimulus._tag !== "Message" || stimulus.message._tag !== kind.tag) {
      return role.handle(state, stimulus, context)
    }
    const seen = eyes(stimulus.message as M, state)
    const message = { ...stimulus.message, ...seen.message }
    return role.handle({ ...state, ...seen.state }, { ...stimulus, message }, context)
  },
})

/** One of the worlds that `synod explore` checks. */
export const standard = (protocol: Protocol, name: string, commands?: number): Model.Model => {
  const world = Effect.runSync(standardWorlds(protocol, { commands })).find((world) => world.name === name)
  if (world === undefined) throw new Error(`${protocol.name} has no standard world "${name}"`)
  return world
}
