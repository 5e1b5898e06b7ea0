/**
 * Writes a state machine as text, for snapshots. Equal machines have equal texts.
 *
 * The first part is a header with the length and the SHA-256 of the rest. The rest is JSON, cut into parts.
 *
 * @module
 */
import { Cause, Exit, Schema } from "effect"
import type { TaggedErrorClass } from "../../../internal/TaggedError.ts"
import { messageOf } from "../../../internal/messageOf.ts"
import { maxPartLength } from "../../../protocols/ReplicatedLog.ts"
import * as Edge from "../../../runtime/Edge.ts"
import { Sha256 } from "../../../internal/sha256.ts"
import { read } from "./JsonReader.ts"
import { cut, LazyJson, listed, piecesOf } from "./JsonWriter.ts"
import { StateMachineImage } from "../StateMachine.ts"
import { finish, type Work } from "./Work.ts"

const InvalidImageBase: TaggedErrorClass<InvalidImage, "InvalidImage", { readonly problem: Schema.String }> = Schema
  .TaggedError<InvalidImage>()("InvalidImage", { problem: Schema.String })

/** A snapshot that this replica cannot start from: it is damaged, has another format, or belongs to other services. */
export class InvalidImage extends InvalidImageBase {
  override get message(): string {
    return `the snapshot of the services cannot be used: ${this.problem}`
  }
}

/** Turns an error from the attempt to start from a snapshot into an `InvalidImage`. */
export const toInvalid = (error: unknown): InvalidImage =>
  error instanceof InvalidImage ? error : new InvalidImage({ problem: messageOf(error) })

/** The version of the format. A change that older versions cannot read needs a new one. */
export const version = 4

/** The version of the format that an image needs. Only version 4 can hold states that their Schemas refuse. */
const versionOf = ({ services }: StateMachineImage): number =>
  services.some(({ raw }) => raw !== undefined) ? version : 3

const Header = Schema.Struct({
  format: Schema.Literal("synod services"),
  version: Schema.Natural,
  length: Schema.Natural,
  sha256: Schema.String,
})

const header = Edge.make(Header)
const image = Edge.make(StateMachineImage)

/** Four texts of this length fit on a page of V8's heap, but only three of the longest permitted parts. */
const usualLength = maxPartLength - 336

/** A state sits two levels below the list of services, and its own lists and records one more. */
const levelsOfService = 2

/** Writes an image in parts of at most `partLength` UTF-16 units. */
export function* writing(value: StateMachineImage, partLength: number = usualLength): Work<ReadonlyArray<string>> {
  const services = new LazyJson(() => listed("[", value.services.map((one) => piecesOf(one, levelsOfService)), "]"))
  const parts: Array<string> = []
  const hash = new Sha256()
  let length = 0
  for (const part of cut(piecesOf({ ...value, services }), partLength)) {
    parts.push(part)
    hash.add(part)
    length += part.length
    yield part.length
  }
  const first = header.encode({ format: "synod services", version: versionOf(value), length, sha256: hash.hex() })
  return [JSON.stringify(first), ...parts]
}

/** Writes an image at once. */
export const encode = (value: StateMachineImage, partLength?: number): ReadonlyArray<string> =>
  finish(writing(value, partLength))

/** Reads an image at once. */
export const decode = (parts: ReadonlyArray<string>): StateMachineImage => finish(reading(parts))

/** Hashing a text takes about a quarter of the time of writing it. */
const costOfHash = 0.25

/** Reads an image from its parts. Throws an `InvalidImage` that says what is wrong with them. */
export function* reading([first = "", ...rest]: ReadonlyArray<string>): Work<StateMachineImage> {
  const head = header.decode(yield* parse([first], "its header is damaged"))
  if (Exit.isFailure(head)) throw new InvalidImage({ problem: "it has no valid header, so no replica has written it" })
  const { length, sha256, version: written } = head.value
  if (written < 3 || written > version) {
    const cure = written > version
      ? "run a newer version"
      : "run the older version that wrote it, and copy its data into a new cluster of this version"
    throw new InvalidImage({ problem: `it is of format ${written}, and this version reads ${version}: ${cure}` })
  }
  const there = rest.reduce((sum, part) => sum + part.length, 0)
  if (there !== length) throw new InvalidImage({ problem: `it has ${there} of ${length} characters; ${cure}` })
  const hash = new Sha256()
  for (const part of rest) {
    hash.add(part)
    yield costOfHash * part.length
  }
  if (hash.hex() !== sha256) throw new InvalidImage({ problem: `its checksum does not match; ${cure}` })
  const decoded = image.decode(yield* parse(rest, "its JSON is damaged"))
  if (Exit.isFailure(decoded)) {
    const fault = Cause.prettyErrors(decoded.cause)[0]?.message
    throw new InvalidImage({
      problem: `it claims format ${written}, but does not match it: ${fault}; run the program that wrote it`,
    })
  }
  return decoded.value
}

const cure = "it is damaged: start this node with an empty disk, and another node will send it a new one"

function* parse(parts: ReadonlyArray<string>, problem: string): Work<unknown> {
  try {
    return yield* read(parts)
  } catch {
    throw new InvalidImage({ problem: `${problem}; ${cure}` })
  }
}
