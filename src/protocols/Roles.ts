/**
 * Starts a node of a protocol without a log: each member runs the same roles, once per instance. Logs share the check
 * of the members and quorums.
 *
 * @module
 */
import { type Duration, Effect, Formatter, Schema, type Scope } from "effect"
import { invariant } from "../internal/invariant.ts"
import { messageOf } from "../internal/messageOf.ts"
import { checkOptions, type Forms, only } from "../internal/options.ts"
import * as Configuration from "../model/Configuration.ts"
import type { NodeId } from "../model/NodeId.ts"
import { InvalidQuorums, majority, type Quorums, type Sets } from "../model/Quorum.ts"
import type { Network, NodeIdTaken } from "../network/Network.ts"
import type * as Message from "../role/Message.ts"
import { throwFirst } from "../role/mistakes.ts"
import type { Role } from "../role/Role.ts"
import * as Node from "../runtime/Node.ts"
import { hostForms } from "../runtime/options.ts"
import type { Listener } from "../runtime/Router.ts"
import { isDiskLost, type Storage } from "../storage/Storage.ts"
import { type Claims, problemWithSize, usual } from "./Claims.ts"
import { defaultTimeouts, type Timeouts } from "./Timeouts.ts"

/** The configuration of a node, if the protocol claims to work with it. */
export const configure: (
  protocol: Partial<Claims> & { readonly name: string },
  members: ReadonlyArray<NodeId>,
  quorums: Quorums | undefined,
) => Effect.Effect<Configuration.Configuration, Configuration.InvalidConfiguration | InvalidQuorums> = Effect
  .fnUntraced(
    function* ({ flexibleQuorums = usual.flexibleQuorums, name, sizes = usual.sizes }, members, quorums) {
      const misfit = members.length === 0 ? undefined : problemWithSize({ name, sizes }, members.length)
      if (misfit !== undefined) return yield* new Configuration.InvalidConfiguration({ members, problem: misfit })
      // An even group is usually told to drop a member. At the least size of its protocol, it cannot.
      const usualQuorums = members.length === sizes.least ? majority(members.length) : undefined
      const configuration = yield* Configuration.make(members, quorums ?? usualQuorums)
      const { phase1, phase2 } = configuration.quorums
      const { phase1: size } = majority(members.length)
      if (flexibleQuorums || (phase1 === size && phase2 === size)) return configuration
      const problem = `${name} works only with majorities; make both ${size}`
      return yield* new InvalidQuorums({ acceptors: members.length, phase1, phase2, problem })
    },
  )

/** The settings of the roles, the same at every member. */
export interface RoleOptions {
  /** The number of members. */
  readonly size: number
  readonly quorums: Quorums
  readonly patience: Timeouts
}

/** The roles of a protocol, with its name and claims. */
export interface Roles extends Claims {
  /** As users write it: "fast-paxos". */
  readonly name: string
  /** The roles that each member runs. */
  readonly makeRoles: (options: RoleOptions) => ReadonlyArray<Role>
  /** The sets that its roles take for quorums, given these sizes. `main` checks that they meet. Default: not known. */
  readonly setsOf?: (quorums: Quorums) => Sets
}

/** What makes such a protocol. */
export interface Definition extends Pick<Roles, "name" | "makeRoles" | "setsOf">, Partial<Claims> {}

/** The options of a node. */
export interface Options extends Omit<Node.Options, "roles"> {
  /** Default: a majority in both phases, which requires an odd number of members. */
  readonly quorums?: Quorums
  readonly patience?: Timeouts
  /** How long a request may take before it fails. Default: 5 seconds. */
  readonly timeout?: Duration.Input
}

export const forms: Forms<Options> = {
  ...hostForms,
  quorums: { phase1: "number", phase2: "number" },
  patience: { timeout: "duration", backoff: "duration", poll: "duration" },
  timeout: "duration",
}

/** Why a node cannot take part. */
export type Refused = Configuration.InvalidConfiguration | InvalidQuorums | Node.InvalidNode | NodeIdTaken

/** The role to which a client sends this message. */
export const receiverOf = (roles: ReadonlyArray<Role>, message: Message.Any): Role => {
  const [role, ...more] = roles.filter(({ receives }) => Schema.is(receives)(message))
  invariant(role !== undefined, `no role receives the clients' ${message._tag}: add it to the "receives" of one`)
  invariant(more.length === 0, `several roles receive the clients' ${message._tag}: give the others their own message`)
  return role
}

const isJson = Schema.is(Schema.Json)

/** A copy, so that a caller and the roles never share an object. Throws if the value is not JSON. */
export const copyOf = (holder: string, value: Schema.Json): Schema.Json => {
  if (isJson(value)) return structuredClone(value)
  throw new TypeError(`${holder} holds only JSON, and ${Formatter.format(value)} is not: encode it first`)
}

export interface Started {
  readonly node: Node.Node
  readonly roles: ReadonlyArray<Role>
}

/** Examples of the messages between an interface and the roles behind it. */
export interface ClientMessages {
  readonly requests: ReadonlyArray<Message.Any>
  readonly answer?: Message.Any
  readonly events?: ReadonlyArray<Message.Any>
}

/** Returns the roles. Throws if they cannot serve the clients. */
export const serving = (
  { answer, events = [], requests }: ClientMessages,
  roles: ReadonlyArray<Role>,
): ReadonlyArray<Role> => {
  for (const role of roles) throwFirst(role.mistakes?.() ?? [])
  for (const request of requests) receiverOf(roles, request)
  if (answer !== undefined) {
    const isAnswered = roles.some(({ sends }) => Schema.is(sends)(answer))
    invariant(isAnswered, `no role sends the clients ${answer._tag}: add it to the "sends" of one`)
  }
  for (const event of events) {
    const isEmitted = roles.some(({ emits }) => Schema.is(emits)(event))
    invariant(isEmitted, `no role emits ${event._tag}: add it to the "emits" of one`)
  }
  return roles
}

/** Starts the roles on a node, until the scope closes. A listener hears all roles, in place of `onEvent`. */
export const start: (
  protocol: Roles,
  messages: ClientMessages,
  options: Options,
  listener?: Listener,
) => Effect.Effect<Started, Refused, Network | Storage | Scope.Scope> = Effect.fnUntraced(
  function* (protocol, messages, options, listener) {
    checkOptions(protocol.name, options, forms)
    const { patience = defaultTimeouts } = options
    const { members, quorums } = yield* configure(protocol, options.members, options.quorums)
    const roles = yield* Effect.try({
      try: () => serving(messages, protocol.makeRoles({ size: members.length, quorums, patience })),
      catch: (cause) => new Node.InvalidNode({ node: options.id, problem: `in ${protocol.name}, ${messageOf(cause)}` }),
    })
    if (yield* isDiskLost) {
      const problem =
        `its disk is lost, and ${protocol.name} cannot recover what the node has promised; put that disk back, or leave the node off`
      return yield* new Node.InvalidNode({ node: options.id, problem })
    }
    const listening = listener && { onEvent: Object.fromEntries(roles.map(({ name }) => [name, listener])) }
    return { roles, node: yield* Node.make({ ...only(hostForms, options), ...listening, roles }) }
  },
)
