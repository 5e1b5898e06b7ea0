/**
 * The command that a primary puts into the log, and the check that each backup makes before it votes for one.
 *
 * @module
 */
import { Cause, Exit, Schema } from "effect"
import { nestsAtMost } from "../../../model/Json.ts"
import { NodeId } from "../../../model/NodeId.ts"
import * as SchemaCodec from "../../../runtime/SchemaCodec.ts"
import { IndexName } from "../../machine/Batch.ts"
import { uniqueIndexesOf } from "../../machine/commands/CommandMachine.ts"
import * as ClusterVersion from "../../machine/log/ClusterVersion.ts"
import { Key } from "../../machine/sessions/IdempotencyCache.ts"
import * as Limits from "../../machine/limits.ts"
import type { Fullness } from "../../machine/service/Service.ts"
import type { StateMachine } from "../../machine/StateMachine.ts"
import { Name } from "../../wire/calls.ts"
import { maxAheadMs, maxBehindMs, maxBundleBytes, maxBundleRequests, maxDepth } from "../../wire/limits.ts"
import { Bundle } from "../../wire/signed.ts"
import { checkPayload, Growth, refusalOfGrowth } from "../admission/payloads.ts"
import { type Bundles, isSame, type Verified } from "./Bundles.ts"

/**
 * What the primary's program has found out about a call: its keys, and its refusal if memory is full. A later version might
 * find something else, and an old entry must keep its outcome.
 */
const Note = Schema.Struct({
  index: Schema.Natural,
  keys: Schema.optionalKey(Schema.Array(Key)),
  refusal: Schema.optionalKey(Growth),
})
export type Note = typeof Note.Type

const Proposal = Schema.Struct({
  /** The run of the primary. Only that node passes on the logs and metrics of handlers. */
  origin: Name,
  /** The primary's wall clock. It is the service's time and the date. */
  nowMs: Schema.Natural,
  seed: Schema.Int,
  rules: Schema.Natural,
  unique: Schema.Array(IndexName),
  limits: Schema.optionalKey(Limits.Limits),
  full: Schema.optionalKey(Schema.Struct({ node: NodeId, keptBytes: Schema.Natural, mostBytes: Schema.Natural })),
  bundles: Schema.Array(Schema.Struct({ bundle: Bundle, notes: Schema.Array(Note) })),
})

/** A proposal without bundles is a tick. It declares no lengths: each replica measures them. */
export type Proposal = typeof Proposal.Type

export const codec: SchemaCodec.JsonCodec<Proposal> = SchemaCodec.make(Proposal, { onExcessProperty: "error" })

/** A backup agrees that memory is full, or is not, within this fraction of its own. */
const leeway = 0.1

/** The first of these bundles, as many as one proposal may hold, or as have this length. At least one. */
export const fitting = (bundles: Iterable<Verified>, maxLength: number = maxBundleBytes): Array<Verified> => {
  const taken: Array<Verified> = []
  let [length, requests] = [0, 0]
  for (const verified of bundles) {
    length += verified.bundle.text.length + verified.bundle.signature.length + 32
    requests += verified.requests.length
    if (taken.length > 0 && (length > maxLength || requests > maxBundleRequests)) break
    taken.push(verified)
  }
  return taken
}

/** The notes on the calls of a bundle. */
export const notesOn = ({ keys, requests }: Verified, machine: StateMachine, full?: Fullness): ReadonlyArray<Note> =>
  keys.size === 0 && full === undefined ? [] : requests.flatMap((request, index) => {
    const checked = full && request._tag === "Call" ? checkPayload(machine, request) : undefined
    const refusal = full && checked && checked.problem === undefined ? refusalOfGrowth(checked, full) : undefined
    const own = keys.get(index)
    return (own ?? refusal) === undefined ? [] : [{ index, ...own && { keys: own }, ...refusal && { refusal } }]
  })

/** What a backup compares a proposal with. */
export interface Own {
  readonly machine: StateMachine
  readonly bundles: Bundles
  readonly limits: Limits.Limits
  readonly memory: Fullness
  readonly wallMs: number
}

const problemWithHead = (
  { full, limits, nowMs, rules, unique }: Proposal,
  { limits: ownLimits, machine, memory, wallMs }: Own,
): string | undefined => {
  if (nowMs > wallMs + maxAheadMs) return `its time is ${nowMs - wallMs} ms ahead of this node's clock`
  if (nowMs < wallMs - maxBehindMs) return `its time is ${wallMs - nowMs} ms behind this node's clock`
  if (rules !== ClusterVersion.withCommands) {
    return `it follows rules ${rules}, and this node rules ${ClusterVersion.withCommands}`
  }
  if (JSON.stringify(unique) !== JSON.stringify(uniqueIndexesOf(machine))) return "it names other unique indexes"
  if (limits !== undefined && !Limits.equals(limits, ownLimits)) {
    return 'it sets other limits than those of this node: give all nodes the same "quota"'
  }
  const used = memory.keptBytes / memory.mostBytes
  if (full !== undefined && used < 1 - leeway) return "it says that memory is full, and this node has room"
  return full === undefined && used > 1 + leeway ? "it takes more data, and this node's memory is full" : undefined
}

/** Why a backup must not vote for a command; `undefined` if it may. No replica stops at a command that passes. */
export const problemWith = (command: Schema.Json, own: Own): string | undefined => {
  if (!nestsAtMost(command, 2 * maxDepth)) return "it nests too deeply"
  const decoded = codec.decode(command)
  if (Exit.isFailure(decoded)) {
    return `it is not a batch of client requests: ${Cause.prettyErrors(decoded.cause)[0]?.message}`
  }
  const { value: proposal } = decoded
  const ofHead = problemWithHead(proposal, own)
  if (ofHead !== undefined) return ofHead
  if (proposal.bundles.length > maxBundleRequests) return "it is too large"
  const all: Array<Verified> = []
  for (const { bundle, notes } of proposal.bundles) {
    const verified = own.bundles.verify(bundle)
    if (typeof verified === "string") return verified
    for (const problem of verified.problems.values()) return `a request cannot be applied: ${problem}`
    if (!isSame(notesOn(verified, own.machine, proposal.full), notes)) return "it has wrong keys or refusals for a call"
    all.push(verified)
  }
  return fitting(all).length < all.length ? "it is too large" : undefined
}
