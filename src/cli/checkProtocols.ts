/**
 * Checks the protocols that a program passes to `main`. Node and Deno run TypeScript without a type check, and a
 * misspelled claim would be ignored.
 *
 * @module
 */
import { Array as Arr, Effect, Predicate, Result, Schema } from "effect"
import { messageOf } from "../internal/messageOf.ts"
import { didYouMean } from "../internal/options.ts"
import { NodeId } from "../model/NodeId.ts"
import { majority } from "../model/Quorum.ts"
import {
  allPropose,
  checkDefinition,
  formsOf,
  names as claims,
  namesOfLog,
  namesOfRegister,
  nearestSize,
  usualOfGeneric,
} from "../protocols/Claims.ts"
import { Learn, Propose } from "../protocols/consensus/messages.ts"
import { clientMessages } from "../protocols/generic/messages.ts"
import { readsAndWrites } from "../protocols/generic/relations.ts"
import { contradictions, undeclared } from "../protocols/log/leaderless.ts"
import { settle } from "../protocols/log/settings.ts"
import type { AnyProtocol } from "../protocols/Protocol.ts"
import { Change } from "../protocols/register/messages.ts"
import { receiverOf, serving } from "../protocols/Roles.ts"
import { defaultTimeouts } from "../protocols/Timeouts.ts"
import type { Role } from "../role/Role.ts"
import { disjointQuorums, impossibleQuorums, miscountedQuorums } from "../serve/protocols.ts"
import { Extensions } from "./Extensions.ts"
import { Protocols } from "./protocols.ts"

const makers = "LogProtocol.make, ConsensusProtocol.make, RegisterProtocol.make or GenericProtocol.make"

const claimsOf = { log: namesOfLog, consensus: claims, register: namesOfRegister, generic: Object.keys(usualOfGeneric) }

const isCount = Schema.is(Schema.Natural)

const isOneOf = (value: unknown, ...allowed: ReadonlyArray<unknown>): boolean => allowed.includes(value)

/** The faults of the claims, each with its cure. */
function* ofClaims(protocol: AnyProtocol): Generator<string> {
  const { bears, firstLeader, sizes } = protocol
  const hasSizes = Predicate.isObject(sizes) && isCount(sizes.least) && sizes.least > 0 && sizes.least <= sizes.most
  if (!hasSizes) yield "sizes must be like { least: 3, most: 5 }, where most may be Infinity"
  const size = nearestSize(protocol, 3)
  for (const claim of ["nodesThatMayFail", "disksThatMayBeLost"] as const) {
    const count = Predicate.isFunction(protocol[claim]) ? protocol[claim](size) : undefined
    if (!isCount(count) || count >= size) {
      yield `${claim} must be a function from the number of members to a smaller whole number, such as () => 0`
    }
  }
  const flags = ["flexibleQuorums", "failOver", "handOver", "swaps"].filter((flag) =>
    claimsOf[protocol.kind].includes(flag)
  )
  for (const flag of flags) if (!Predicate.isBoolean(Reflect.get(protocol, flag))) yield `${flag} must be true or false`
  const { maxClockSkewMs = Infinity } = protocol
  if (!isCount(maxClockSkewMs) && maxClockSkewMs !== Infinity) {
    yield "maxClockSkewMs must be a whole number of milliseconds, 0 or more"
  }
  const classes = ["crash", "omission", "timing", "response", "arbitrary"]
  if (!Array.isArray(bears) || !bears.every((one) => classes.includes(one))) {
    yield `bears must be a list out of ${classes.join(", ")}`
  }
  if (!isOneOf(firstLeader, "elected", "nobody") && !isCount(firstLeader)) {
    yield 'firstLeader must be the index of a member, "elected" or "nobody"'
  }
  if (isCount(firstLeader) && firstLeader >= size) {
    const last = size - 1
    yield `firstLeader is ${firstLeader}, but ${size} members have the indexes 0 to ${last}: lower it, or claim larger sizes`
  }
  if (protocol.kind === "log" && !isOneOf(protocol.reads, "leased", "confirmed", "custom", "none")) {
    yield 'reads must be "leased", "confirmed", "custom" or "none"'
  }
  if (protocol.kind === "generic" && !isOneOf(protocol.orderedAt, "commit", "execution")) {
    yield 'orderedAt must be "commit" or "execution"'
  }
  if (protocol.kind === "log") yield* contradictions(protocol)
}

/** The faults of one role in a cluster of this size, each with its cure. */
function* ofRole(role: Role, size: number): Generator<string> {
  yield* role.mistakes?.() ?? []
  const members = Arr.makeBy(size, (index) => NodeId.make(`n${index}`))
  const initial = role.initial({ self: { node: members[0], role: role.name, instance: "" }, members })
  if (Schema.is(role.state)(initial)) return
  if (!Predicate.isObject(initial)) {
    return yield `${role.name}: initial must return an object, as in () => ({ count: 0 })`
  }
  for (const [field, schema] of Object.entries(role.fields)) {
    if (!Schema.is(Schema.Struct({ [field]: schema }))(initial)) {
      yield `${role.name}: the initial value of "${field}" is missing, or does not match its Schema`
    }
  }
}

const isRole = (value: unknown): boolean => Predicate.hasProperty(value, "handle")

/** The faults of the roles, each with its cure. It throws if they cannot be made, or if no role serves the clients. */
function* ofRoles(protocol: AnyProtocol): Generator<string> {
  const size = nearestSize(protocol, 3)
  const quorums = majority(size)
  if ((protocol.kind === "log" ? protocol.makeReplica : protocol.makeRoles) !== protocol.madeOf) {
    yield `it is a copy of another protocol with new roles, so its nodes would run the old ones: pass it through ${makers}`
  }
  if (protocol.kind === "log") {
    const replica = protocol.makeReplica?.(Effect.runSync(settle(quorums)))
    if (!isRole(replica)) return yield "makeReplica must be a function that returns the result of Role.make"
    yield* ofRole(replica, size)
    if (allPropose(protocol)) return yield* undeclared(protocol, replica)
    const cells = replica.durable.map((field) => `${replica.name}.${field}/`)
    if (!cells.includes(protocol.latest)) {
      yield `latest must name the field with the latest round: one of ${cells.join(", ")}` +
        (protocol.latest === "" ? '. If nobody leads, claim proposers: "all"' : "")
    }
    return
  }
  const options = { size, quorums, patience: defaultTimeouts }
  const roles = protocol.kind === "generic"
    ? protocol.makeRoles?.({ ...options, ...readsAndWrites })
    : protocol.makeRoles?.(options)
  if (!Array.isArray(roles) || !roles.every(isRole)) return yield "makeRoles must return a list of roles from Role.make"
  for (const role of roles) yield* ofRole(role, size)
  if (protocol.kind === "generic") return void serving(clientMessages, roles)
  const requests = protocol.kind === "consensus"
    ? [Propose({ value: null }), Learn({})]
    : [Change({ request: 0, operation: { _tag: "Read" } })]
  for (const request of requests) receiverOf(roles, request)
}

function* ofProtocol(protocol: AnyProtocol): Generator<string> {
  if (!/^[a-z][a-z0-9]*(-[a-z0-9]+)*$/.test(protocol.name)) {
    yield 'its name goes into flags and file names: use small letters, digits and hyphens, as in "fast-paxos"'
  }
  const known = Object.keys(formsOf[protocol.kind])
  for (const field of Object.keys(protocol).filter((field) => !known.includes(field))) {
    yield `no tool reads its field "${field}". The claims are ${claimsOf[protocol.kind].join(", ")}` +
      didYouMean(field, known)
  }
  yield* ofClaims(protocol)
  checkDefinition(protocol.kind, protocol)
  yield* ofRoles(protocol)
  const impossible = impossibleQuorums(protocol)
  if (impossible !== undefined) yield impossible
}

const isProtocol = (value: unknown): boolean =>
  Predicate.isObject(value) && isOneOf(value.kind, ...Object.keys(claimsOf))

/** The first fault of this program's protocols, with its cure; `undefined` if there is none. */
export const problemWithProtocols: Effect.Effect<string | undefined> = Effect.gen(function* () {
  const extensions = yield* Extensions
  const own = extensions.protocols ?? []
  if (!Array.isArray(extensions.protocols ?? [])) return "protocols must be a list, as in main({ protocols: [Chain] })"
  const invalid = own.findIndex((value) => !isProtocol(value))
  if (invalid >= 0) return `entry ${invalid + 1} of protocols is not a protocol: pass the result of ${makers}`
  const nameless = own.findIndex(({ name }) => !Predicate.isString(name))
  if (nameless >= 0) return `entry ${nameless + 1} of protocols has no name: add one, as in name: "my-log"`
  for (const protocol of own) {
    const first = Result.try((): string | undefined => ofProtocol(protocol).next().value)
    const problem = Result.getOrElse(first, messageOf)
    // A protocol that refuses to make its roles names itself.
    if (problem !== undefined) return `the protocol "${protocol.name}": ${problem.replace(`${protocol.name}: `, "")}`
  }
  const names = (yield* Protocols).map(({ name }) => name)
  const twice = names.find((name, index) => names.indexOf(name) !== index)
  return twice === undefined ? undefined : `two protocols are named "${twice}": give yours a name of its own`
})

/**
 * Warnings about the quorums of those protocols that this command line tests. They are no refusals, because an author
 * may want to see a tool find the violation. A deployed node refuses quorums that do not meet.
 */
export const warningsAbout = (own: ReadonlyArray<AnyProtocol>, args: ReadonlyArray<string>): ReadonlyArray<string> => {
  if (!isOneOf(args[0], "check", "explore", "simulate", "compare")) return []
  const words = args.flatMap((arg) => arg.split(/[=,]/))
  return own.filter(({ name }) => !words.includes("--protocol") || words.includes(name))
    .flatMap((protocol) => disjointQuorums(protocol) ?? miscountedQuorums(protocol) ?? [])
}
