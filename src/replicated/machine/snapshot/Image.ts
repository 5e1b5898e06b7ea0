/**
 * What a snapshot holds, and its text. Equal machines without a store have equal texts.
 *
 * The first part is a header with the length and the SHA-256 of the rest. The rest is JSON, cut into parts. The parts
 * of a store's checkpoint may follow.
 *
 * @module
 */
import { Cause, Exit, Option, Schema } from "effect"
import { cut } from "../../../internal/cut.ts"
import { Sha256 } from "../../../internal/hashes.ts"
import { knobs } from "../../../internal/knobs.ts"
import { messageOf } from "../../../internal/messageOf.ts"
import * as SchemaCodec from "../../../runtime/SchemaCodec.ts"
import { IndexName, Restoration } from "../Batch.ts"
import { Chain } from "../log/Chain.ts"
import { nameFinder } from "../commands/ambiguous.ts"
import { ServiceImage } from "../commands/CommandEvaluator.ts"
import { Limits } from "../limits.ts"
import * as LogDigest from "../log/LogDigest.ts"
import { StoreImage } from "../rows/StoredTables.ts"
import { RecordImage } from "../ServiceRecord.ts"
import { SessionImage } from "../sessions/Sessions.ts"
import { TransactionsImage } from "../transactions/TransactionRecords.ts"
import { LazyJson, listed, piecesOf, read } from "./json.ts"
import { finish, type Work } from "./Work.ts"

/** The contents of a snapshot: the whole state machine. */
export const StateMachineImage = Schema.Struct({
  nowMs: Schema.Natural,
  dateMs: Schema.optionalKey(Schema.Int),
  ordinal: Schema.Natural,
  batches: Schema.Natural,
  origin: Schema.String,
  since: Schema.Natural,
  history: Schema.optionalKey(LogDigest.LogDigest),
  restoration: Schema.optionalKey(Restoration),
  adoptedRules: Schema.optionalKey(Schema.Natural),
  /** The unique indexes that the latest batch named, if any. */
  unique: Schema.optionalKey(Schema.Array(IndexName)),
  limits: Limits,
  sessions: Schema.Array(SessionImage),
  /** The idempotency cache. It is checked in slices, when it is restored. */
  remembered: Schema.optionalKey(Schema.Array<Schema.Codec<unknown>>(Schema.Any)),
  /** Only where nodes may lie: each signer, its latest number, and when it used that. */
  signers: Schema.optionalKey(Schema.Array(Schema.Tuple([Schema.String, Schema.Natural, Schema.Natural]))),
  transactions: Schema.optionalKey(TransactionsImage),
  /** The services while the log holds commands, and once it holds write sets. */
  services: Schema.Array(ServiceImage),
  stored: Schema.optionalKey(Schema.Struct({ chain: Chain, records: Schema.Array(RecordImage) })),
  store: Schema.optionalKey(StoreImage),
})
export type StateMachineImage = typeof StateMachineImage.Type

/** A snapshot that this replica cannot start from: it is damaged, has another format, or belongs to other services. */
export class InvalidImage extends Schema.TaggedError<InvalidImage>()("InvalidImage", { problem: Schema.String }) {
  override get message(): string {
    return `the snapshot of the services cannot be used: ${this.problem}`
  }
}

/** Turns an error from the attempt to start from a snapshot into an `InvalidImage`. */
export const toInvalid = (error: unknown): InvalidImage =>
  error instanceof InvalidImage ? error : new InvalidImage({ problem: messageOf(error) })

/** The version of the format. A change that older versions cannot read needs a new one. */
export const version = 8

/** The oldest format that can hold an image; see docs/upgrading.md. */
const versionOf = ({ services, store, stored, transactions }: StateMachineImage, namesTypes: boolean): number => {
  if (namesTypes) return 8
  if (store !== undefined) return 7
  if (stored !== undefined) return 6
  if (transactions !== undefined) return 5
  return services.some(({ raw }) => raw !== undefined) ? 4 : 3
}

const Header = Schema.Struct({
  format: Schema.Literal("synod services"),
  version: Schema.Natural,
  length: Schema.Natural,
  sha256: Schema.String,
})

const header = SchemaCodec.make(Header)
const image = SchemaCodec.make(StateMachineImage)

/** A state sits two levels below the list of services, and its own lists and records one more. */
const levelsOfService = 2

/** Writes an image in parts of at most `partLength` UTF-16 units. Gives each to `add`, except for the first, which it returns. */
export function* writing(
  value: StateMachineImage,
  add: (part: string) => void,
  partLength: number = knobs.imagePartLength,
): Work<string> {
  const lazy = (all: ReadonlyArray<unknown>, levels: number) =>
    new LazyJson(() => listed("[", all.map((one) => piecesOf(one, levels)), "]"))
  const stored = value.stored && { ...value.stored, records: lazy(value.stored.records, levelsOfService + 1) }
  const services = lazy(value.services, levelsOfService)
  const hash = new Sha256()
  const findName = stored === undefined ? nameFinder() : () => false
  let [length, namesTypes] = [0, false]
  for (const part of cut(piecesOf({ ...value, services, stored }), partLength)) {
    add(part)
    hash.add(part)
    namesTypes = findName(part)
    length += part.length
    yield part.length
  }
  return JSON.stringify(
    header.encode({ format: "synod services", version: versionOf(value, namesTypes), length, sha256: hash.hex() }),
  )
}

/** Writes an image at once. */
export const encode = (value: StateMachineImage, partLength?: number): ReadonlyArray<string> => {
  const rest: Array<string> = []
  return [finish(writing(value, (part) => rest.push(part), partLength)), ...rest]
}

/** Reads an image at once. */
export const decode = (parts: Iterable<string>): StateMachineImage => finish(reading(parts))

/** Hashing a text takes about a quarter of the time of writing it. */
const costOfHash = 0.25

/** The length of an image by its first part, without any checkpoint; `undefined` if that part is damaged. */
export const lengthIn = (first: string | undefined): number | undefined =>
  Option.getOrUndefined(Schema.decodeUnknownOption(Schema.fromJsonString(Header))(first))?.length

/** Reads an image, and each of its parts only once. It leaves those of a checkpoint in their iterator. Throws an `InvalidImage` that says what is wrong with them. */
export function* reading(all: Iterable<string>, cureOfLoss?: string): Work<StateMachineImage> {
  const cure = cureOfLoss === undefined ? usualCure : `it is damaged. ${cureOfLoss}`
  const parts = Iterator.from(all)
  const first = yield* parse([parts.next().value ?? ""])
  if (first === undefined) throw new InvalidImage({ problem: `its header is damaged; ${cure}` })
  const head = header.decode(first)
  if (Exit.isFailure(head)) throw new InvalidImage({ problem: "it has no valid header, so no replica has written it" })
  const { length, sha256, version: written } = head.value
  if (written < 3 || written > version) {
    const cure = written > version
      ? "run a newer version"
      : "run the older version that wrote it, and copy its data into a new cluster of this version"
    throw new InvalidImage({ problem: `it is of format ${written}, and this version reads ${version}: ${cure}` })
  }
  const hash = new Sha256()
  let there = 0
  const rest = (function* () {
    for (let next; (written !== 7 || there < length) && (next = parts.next()).done !== true; yield next.value) {
      hash.add(next.value)
      there += next.value.length
    }
  })()
  const json = yield* parse(rest)
  // Damage may have ended the JSON early.
  for (const part of rest) yield costOfHash * part.length
  if (there !== length) throw new InvalidImage({ problem: `it has ${there} of ${length} characters; ${cure}` })
  if (hash.hex() !== sha256) throw new InvalidImage({ problem: `its checksum does not match; ${cure}` })
  if (json === undefined) throw new InvalidImage({ problem: `its JSON is damaged; ${cure}` })
  const decoded = image.decode(json)
  if (Exit.isFailure(decoded)) {
    const fault = Cause.prettyErrors(decoded.cause)[0]?.message
    throw new InvalidImage({
      problem: `it claims format ${written}, but does not match it: ${fault}; run the program that wrote it`,
    })
  }
  return decoded.value
}

const usualCure = "it is damaged: start this node with an empty disk, and another node will send it a new one"

/** The value of a text; `undefined` if it is not JSON. */
function* parse(parts: Iterable<string>): Work<unknown> {
  try {
    return yield* read(parts)
  } catch (error) {
    if (error instanceof SyntaxError) return undefined
    throw error
  }
}
