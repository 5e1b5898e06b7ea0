/**
 * The address of a role on a node, from which and to which messages go.
 *
 * @module
 */
import { Schema } from "effect"
import { NodeId } from "./NodeId.ts"

/**
 * The address of a role. Some roles run many independent instances side by side, for example one Paxos instance per
 * name. For those, `instance` says which one. Otherwise it is empty.
 */
export const Address = Schema.Struct({ node: NodeId, role: Schema.String, instance: Schema.String })
export type Address = typeof Address.Type

/** Makes the address of a role on a node. Leave out the instance if the role has only one. */
export const make = (node: NodeId, role: string, instance = ""): Address => ({ node, role, instance })

/** Whether both are the same instance of the same role on the same node. */
export const equals = (a: Address, b: Address): boolean =>
  a.node === b.node && a.role === b.role && a.instance === b.instance

/** Formats an address as `Acceptor@a`, or with an instance as `Acceptor/lunch@a`. */
export const format = ({ instance, node, role }: Address): string =>
  instance === "" ? `${role}@${node}` : `${role}/${instance}@${node}`
