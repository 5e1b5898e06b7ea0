/**
 * Which protocols a cluster can run, and what their claims mean for it.
 *
 * @module
 */
import { Schema } from "effect"
import { NodeId } from "../../model/NodeId.ts"
import { type LogClaims, usual, usualOfLog } from "../Claims.ts"
import type { ReplicaOptions } from "../log/settings.ts"
import type { Protocol } from "./Setup.ts"
import { fieldsOf } from "./state.ts"

/** A protocol as the planner of changes sees it. */
export interface Known extends LogClaims {
  readonly name: string
  /** Whether a node is taken to know it without being asked. */
  readonly isCommon: boolean
  /** Why this node cannot run it. */
  readonly problem: string | undefined
}

/** The claims of a protocol, with those that it leaves out. */
export const claimsOf = (protocol: Protocol): LogClaims & Protocol => ({ ...usualOfLog(protocol), ...protocol })

/** Whether the protocol serves with any majority, around this size. Then an even member adds nothing. */
export const goesByMajority = ({ failOver, nodesThatMayFail }: LogClaims, members: number): boolean =>
  failOver && [members, members + 1].every((size) => nodesThatMayFail(size) === usual.nodesThatMayFail(size))

/** Whether the protocol claims that no member recovers from a lost disk. Of a single member, every protocol does. */
export const takesNoneBack = ({ disksThatMayBeLost }: Partial<LogClaims>, members: number): boolean =>
  disksThatMayBeLost?.(Math.max(members, 2)) === 0

/** Views keep the fields of all protocols in one state. Returns the first clash of names, if any, with its cure. */
export const clashAmong = (protocols: ReadonlyArray<Protocol>, options: ReplicaOptions): string | undefined => {
  const twice = protocols.find(({ name }, index) => protocols.findIndex((other) => other.name === name) !== index)
  if (twice !== undefined) return `two protocols are named "${twice.name}": give each a name of its own`
  const reserved = fieldsOf(Schema.Never)
  const owners = new Map<string, { readonly name: string; readonly schema: Schema.Top }>()
  for (const { engineOf, name } of protocols) {
    for (const [field, schema] of Object.entries(engineOf(options).role.fields)) {
      // The modes of all protocols form a union.
      if (field === "mode") continue
      if (Object.hasOwn(reserved, field)) return `"${name}" has a field "${field}", which views reserve: rename it`
      const owner = owners.get(field)
      if (owner === undefined) owners.set(field, { name, schema })
      else if (owner.schema !== schema) {
        return `"${name}" and "${owner.name}" both have a field "${field}", with different Schemas: rename it`
      }
    }
  }
}

/** The cluster runs a protocol that the program does not have, or has run one whose state is still on the disk. */
export class ProtocolMissing extends Schema.TaggedError<ProtocolMissing>()("ProtocolMissing", {
  node: NodeId,
  protocol: Schema.String,
  isPast: Schema.Boolean,
}) {
  override get message(): string {
    const { isPast, node, protocol } = this
    return `the cluster ${isPast ? "has run" : "runs"} "${protocol}", which this program does not know. ` +
      `For node ${node}, use a program that has it among its "protocols"` +
      (isPast ? ", or replace its disk, which still holds the state of that protocol" : "")
  }
}
