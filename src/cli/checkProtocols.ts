/**
 * Checks the protocols that a program passes to `main`. Node and Deno run TypeScript without a type check, and a
 * misspelled claim would be ignored.
 *
 * @module
 */
import { Effect, Predicate, Result, Schema } from "effect"
import { messageOf } from "../internal/messageOf.ts"
import { majority } from "../model/Quorum.ts"
import { nearestSize } from "../protocols/Claims.ts"
import { Learn, Propose } from "../protocols/consensus/messages.ts"
import { settle } from "../protocols/log/settings.ts"
import type { Protocol } from "../protocols/Protocol.ts"
import { Change } from "../protocols/register/messages.ts"
import { patience, receiverOf } from "../protocols/Roles.ts"
import { Extensions } from "./Extensions.ts"
import { Protocols } from "./protocols.ts"

const makers = "LogProtocol.make, ConsensusProtocol.make or RegisterProtocol.make"

const isCount = Schema.is(Schema.Natural)

const isOneOf = (value: unknown, ...allowed: ReadonlyArray<unknown>): boolean => allowed.includes(value)

/** The faults of the claims, each with its cure. */
function* ofClaims(protocol: Protocol): Generator<string> {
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
  const flags = protocol.kind === "log" ? ["flexibleQuorums", "failOver", "handOver"] : ["flexibleQuorums", "failOver"]
  for (const flag of flags) if (!Predicate.isBoolean(Reflect.get(protocol, flag))) yield `${flag} must be true or false`
  const classes = ["crash", "omission", "timing", "response", "arbitrary"]
  if (!Array.isArray(bears) || !bears.every((one) => classes.includes(one))) {
    yield `bears must be a list out of ${classes.join(", ")}`
  }
  if (!isOneOf(firstLeader, "elected", "nobody") && !(isCount(firstLeader) && firstLeader < sizes.most)) {
    yield 'firstLeader must be the index of a member, "elected" or "nobody"'
  }
  if (protocol.kind === "log" && !isOneOf(protocol.reads, "leased", "confirmed", "custom", "none")) {
    yield 'reads must be "leased", "confirmed", "custom" or "none"'
  }
}

/** The faults of the roles, each with its cure. It throws if they cannot be made, or if no role serves the clients. */
function* ofRoles(protocol: Protocol): Generator<string> {
  const size = nearestSize(protocol, 3)
  const quorums = majority(size)
  if ((protocol.kind === "log" ? protocol.makeReplica : protocol.makeRoles) !== protocol.madeOf) {
    yield `it is a copy of another protocol with new roles, so its nodes would run the old ones: pass it through ${makers}`
  }
  if (protocol.kind === "log") {
    const { durable, name } = protocol.makeReplica(Effect.runSync(settle(quorums)))
    const cells = durable.map((field) => `${name}.${field}/`)
    if (!cells.includes(protocol.latest)) {
      yield `latest must name the field with the latest round: one of ${cells.join(", ")}`
    }
    return
  }
  const roles = protocol.makeRoles({ size, quorums, patience })
  const requests = protocol.kind === "consensus"
    ? [Propose({ value: null }), Learn({})]
    : [Change({ request: 0, operation: { _tag: "Read" } })]
  for (const request of requests) receiverOf(roles, request)
}

/** The faults of one protocol. `readyMade` shows which fields a protocol may have. */
function* ofProtocol(protocol: Protocol, readyMade: ReadonlyArray<Protocol>): Generator<string> {
  if (!/^[a-z][a-z0-9]*(-[a-z0-9]+)*$/.test(protocol.name)) {
    yield 'its name goes into flags and file names: use small letters, digits and hyphens, as in "fast-paxos"'
  }
  const known = new Set(readyMade.filter(({ kind }) => kind === protocol.kind).flatMap(Object.keys))
  for (const field of Object.keys(protocol).filter((field) => !known.has(field))) {
    const claims = "sizes, flexibleQuorums, bears, nodesThatMayFail, disksThatMayBeLost, firstLeader, failOver"
    yield `no tool reads its field "${field}". The claims are ${claims}${
      protocol.kind === "log" ? ", handOver, reads" : ""
    }`
  }
  yield* ofClaims(protocol)
  yield* ofRoles(protocol)
}

const isProtocol = (value: unknown): boolean =>
  Predicate.isObject(value) && isOneOf(value.kind, "log", "consensus", "register") && Predicate.isString(value.name)

/** The first fault of this program's protocols, with its cure; `undefined` if there is none. */
export const problemWithProtocols: Effect.Effect<string | undefined> = Effect.gen(function* () {
  const extensions = yield* Extensions
  const own = extensions.protocols ?? []
  if (!Array.isArray(extensions.protocols ?? [])) return "protocols must be a list, as in main({ protocols: [Chain] })"
  const stranger = own.findIndex((value) => !isProtocol(value))
  if (stranger >= 0) return `entry ${stranger + 1} of protocols is not a protocol: pass the result of ${makers}`
  const readyMade = yield* Effect.provideService(Protocols, Extensions, { ...extensions, protocols: [] })
  for (const protocol of own) {
    const first = Result.try((): string | undefined => ofProtocol(protocol, readyMade).next().value)
    const problem = Result.getOrElse(first, messageOf)
    if (problem !== undefined) return `the protocol "${protocol.name}": ${problem}`
  }
  const names = (yield* Protocols).map(({ name }) => name)
  const twice = names.find((name, index) => names.indexOf(name) !== index)
  return twice === undefined ? undefined : `two protocols are named "${twice}": give yours a name of its own`
})
