/**
 * The handshake: two nodes prove to each other that they know the cluster's secret, without sending it.
 *
 * A proof is an HMAC-SHA-256 (RFC 2104) over the side that proves itself, both nodes, the cluster, both version ranges
 * and a nonce from each side. So it is useless on another connection, in the other direction, for another version or
 * between other nodes. The connecting side proves itself first, so that a stranger gets nothing from which to guess the
 * secret.
 *
 * Nodes that have keys of their own sign the same text instead. Then no node can pose as another.
 *
 * @module
 */
import { Buffer } from "node:buffer"
import { createHmac, randomBytes, timingSafeEqual } from "node:crypto"
import { Effect, Redacted, Result, Schema } from "effect"
import type { Keys } from "../../model/Keys.ts"
import { Introduction } from "../../model/Membership.ts"
import { NodeId } from "../../model/NodeId.ts"
import { Closed, type Why } from "./Closed.ts"
import type { Admission } from "./settings.ts"
import type { Versions } from "./Wire.ts"

export interface LocalNode {
  readonly self: NodeId
  readonly cluster: string
  readonly secret: Redacted.Redacted<string> | Keys
  readonly versions: Versions
  /** A random text that identifies this process. */
  readonly life: string
  readonly admission?: Admission | undefined
}

/** The result of a handshake. */
export interface Agreement {
  readonly peer: NodeId
  /** The newest version that both speak. */
  readonly version: number
}

/** The accepting side also learns this about the peer. */
export interface Acceptance extends Agreement {
  /** The random text that identifies the peer's process; `undefined` if it runs an older version. */
  readonly life: string | undefined
  /** Whether the peer has a newer disk than before. */
  readonly hasLaterDisk: boolean
}

/** Exchanges texts with the other side. */
export interface Channel {
  readonly send: (text: string) => void
  readonly receive: Effect.Effect<string, Closed>
}

const Version = Schema.Natural
const hex256 = Schema.String.check(Schema.isPattern(/^[0-9a-f]{64}$/, { expected: "64 hexadecimal digits" }))

/** An HMAC, or a signature in base64. */
const Proof = Schema.String.check(Schema.isPattern(/^([0-9a-f]{64}|[\w+/]{86}==)$/))

const Hello = Schema.TaggedStruct("Hello", {
  cluster: Schema.String,
  from: NodeId,
  to: NodeId,
  oldest: Version,
  newest: Version,
  nonce: hex256,
})
const Challenge = Schema.TaggedStruct("Challenge", { oldest: Version, newest: Version, nonce: hex256 })
const Answer = Schema.TaggedStruct("Answer", {
  proof: Proof,
  life: Schema.optionalKey(Schema.String),
  introduction: Schema.optionalKey(Introduction),
})
const Welcome = Schema.TaggedStruct("Welcome", {
  proof: Proof,
  introduction: Schema.optionalKey(Introduction),
  /** Why this side refuses the other one. A close frame has no room for it. */
  problem: Schema.optionalKey(Schema.String),
})

export type Side = "connecting" | "accepting"

/** The messages that both proofs cover. */
interface Transcript {
  readonly hello: typeof Hello.Type
  readonly challenge: typeof Challenge.Type
}

const covered = (who: Side, { challenge, hello }: Transcript): string => {
  const { cluster, from, to } = hello
  const offers = [hello, challenge].flatMap(({ newest, nonce, oldest }) => [oldest, newest, nonce])
  return JSON.stringify(["synod", who, cluster, from, to, ...offers])
}

const prove = (secret: LocalNode["secret"], who: Side, transcript: Transcript): string =>
  Redacted.isRedacted(secret)
    ? createHmac("sha256", Redacted.value(secret)).update(covered(who, transcript)).digest("hex")
    : secret.sign(covered(who, transcript))

const refuse = (end: Why, problem: string) => Effect.fail(new Closed({ end, problem }))

const refuseMember = (problem: string) => refuse("WrongMembers", problem)

const receive = Effect.fnUntraced(function* <A extends { readonly _tag: string }>(
  channel: Channel,
  schema: Schema.Codec<A, unknown>,
  what: A["_tag"],
) {
  const text = yield* channel.receive
  return yield* Effect.mapError(
    Schema.decodeEffect(Schema.fromJsonString(schema))(text),
    () => new Closed({ end: "Malformed", problem: `expected the ${what} message of the handshake` }),
  )
})

const check = ({ secret }: LocalNode, who: Side, transcript: Transcript, proof: string) => {
  const peer = who === "connecting" ? transcript.hello.from : transcript.hello.to
  if (Redacted.isRedacted(secret) === proof.endsWith("=")) {
    return refuse("WrongProof", 'one node has keys, and the other a secret: give all nodes the same "protocol"')
  }
  if (Redacted.isRedacted(secret)) {
    return timingSafeEqual(Buffer.from(prove(secret, who, transcript)), Buffer.from(proof))
      ? Effect.void
      : refuse("WrongProof", "the secrets differ: give all nodes of the cluster the same one")
  }
  return secret.verify(peer, covered(who, transcript), proof) ? Effect.void : refuse(
    "WrongProof",
    `"${peer}" has not signed with its key, or has other keys of the nodes: give all nodes the same public keys`,
  )
}

const describe = ({ newest, oldest }: Versions) =>
  oldest === newest ? `version ${oldest}` : `versions ${oldest} to ${newest}`

/** The newest version that both speak. */
const agree = ({ self, versions: own }: LocalNode, other: Versions) => {
  const version = Math.min(own.newest, other.newest)
  return version >= Math.max(own.oldest, other.oldest) ? Effect.succeed(version) : refuse(
    "WrongVersion",
    `node "${self}" speaks ${describe(own)} of the protocol, and its peer ${describe(other)}: upgrade the older node`,
  )
}

const introductionTo = (peer: NodeId, { admission }: LocalNode) =>
  admission === undefined
    ? Effect.succeed({})
    : Effect.map(admission.introduce(peer), (introduction) => ({ introduction }))

const nonce = Effect.sync(() => randomBytes(32).toString("hex"))

/** Runs the handshake on the side that connects. */
export const connect: (
  local: LocalNode,
  peer: NodeId,
  channel: Channel,
) => Effect.Effect<Agreement, Closed> = Effect.fnUntraced(function* (local, peer, channel) {
  const { cluster, self, versions } = local
  const hello = Hello.make({ cluster, from: self, to: peer, ...versions, nonce: yield* nonce })
  channel.send(JSON.stringify(hello))
  const challenge = yield* receive(channel, Challenge, "Challenge")
  const version = yield* agree(local, challenge)
  const answer = Answer.make({
    proof: prove(local.secret, "connecting", { hello, challenge }),
    life: local.life,
    ...yield* introductionTo(peer, local),
  })
  channel.send(JSON.stringify(answer))
  const welcome = yield* receive(channel, Welcome, "Welcome")
  yield* check(local, "accepting", { hello, challenge }, welcome.proof)
  const { introduction, problem } = welcome
  if (local.admission !== undefined) yield* Effect.catch(local.admission.meet(peer, introduction), refuseMember)
  if (problem !== undefined) return yield* refuseMember(problem)
  return { peer, version }
})

/**
 * Runs the handshake on the side that accepts. `admit` fails for a node that is not a peer, or not the one that it
 * claims to be.
 */
export const accept: (
  local: LocalNode,
  admit: (node: NodeId) => Effect.Effect<void, Closed>,
  channel: Channel,
) => Effect.Effect<Acceptance, Closed> = Effect.fnUntraced(function* (local, admit, channel) {
  const hello = yield* receive(channel, Hello, "Hello")
  const { cluster, from, to } = hello
  const version = yield* agree(local, hello)
  if (cluster !== local.cluster) return yield* refuse("WrongCluster", `node "${local.self}" belongs to another cluster`)
  if (to !== local.self) {
    return yield* refuse("WrongNode", `this is node "${local.self}", not "${to}": correct the address`)
  }
  yield* admit(from)
  const challenge = Challenge.make({ ...local.versions, nonce: yield* nonce })
  channel.send(JSON.stringify(challenge))
  const answer = yield* receive(channel, Answer, "Answer")
  yield* check(local, "connecting", { hello, challenge }, answer.proof)
  const { introduction, life } = answer
  const met = yield* Effect.result(local.admission?.meet(from, introduction) ?? Effect.succeed(false))
  // A peer that has disk format 4 sends no introduction, and would not read the reason.
  if (Result.isFailure(met) && introduction === undefined) return yield* refuseMember(met.failure)
  const welcome = Welcome.make({
    proof: prove(local.secret, "accepting", { hello, challenge }),
    ...yield* introductionTo(from, local),
    ...Result.isFailure(met) ? { problem: met.failure } : {},
  })
  channel.send(JSON.stringify(welcome))
  if (Result.isFailure(met)) return yield* refuseMember(met.failure)
  return { peer: from, version, life, hasLaterDisk: met.success }
})
