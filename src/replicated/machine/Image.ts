/**
 * Writes a state machine as text, for snapshots. Equal machines have equal texts.
 *
 * The first part is a header with the length and the SHA-256 of the rest. The rest is JSON, cut into parts.
 *
 * @module
 */
import { Cause, Exit, Schema } from "effect"
import type { TaggedErrorClass } from "../../internal/TaggedError.ts"
import { messageOf } from "../../internal/messageOf.ts"
import { maxPartLength } from "../../protocols/ReplicatedLog.ts"
import * as Edge from "../../runtime/Edge.ts"
import { sha256 as digest } from "../../internal/sha256.ts"
import { read } from "./JsonReader.ts"
import { cut, piecesOf } from "./JsonWriter.ts"
import { StateMachineImage } from "./StateMachine.ts"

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

/**
 * Writes an image in parts of at most `partLength` UTF-16 units. This blocks the program for about 5 ms per megabyte.
 */
export const encode = (value: StateMachineImage, partLength: number = usualLength): ReadonlyArray<string> => {
  const parts = Array.from(cut(piecesOf(value), partLength))
  const length = parts.reduce((sum, part) => sum + part.length, 0)
  const first = header.encode({ format: "synod services", version: versionOf(value), length, sha256: digest(parts) })
  return [JSON.stringify(first), ...parts]
}

/** Reads an image from its parts. Throws an `InvalidImage` that says what is wrong with them. */
export const decode = ([first = "", ...rest]: ReadonlyArray<string>): StateMachineImage => {
  const head = header.decode(parse([first], "its header is damaged"))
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
  if (digest(rest) !== sha256) throw new InvalidImage({ problem: `its checksum does not match; ${cure}` })
  const decoded = image.decode(parse(rest, "its JSON is damaged"))
  if (Exit.isFailure(decoded)) {
    const fault = Cause.prettyErrors(decoded.cause)[0]?.message
    throw new InvalidImage({
      problem: `it claims format ${written}, but does not match it: ${fault}; run the program that wrote it`,
    })
  }
  return decoded.value
}

const cure = "it is damaged: start this node with an empty disk, and another node will send it a new one"

const parse = (parts: ReadonlyArray<string>, problem: string): unknown => {
  try {
    return read(parts)
  } catch {
    throw new InvalidImage({ problem: `${problem}; ${cure}` })
  }
}
