/**
 * Encodes the positions of a watch as event ids, which a browser sends back in `Last-Event-ID`.
 *
 * An id is a decimal number. Its integer part is the revision. The fraction holds the epoch, after enough zeros that a
 * program which parses the id as a number still gets the revision. Nodes that know only rules 0 parse it like that, and
 * may continue such a stream while a cluster is upgraded.
 *
 * @module
 */
import { Schema, SchemaTransformation } from "effect"
import type { Position } from "../../replicated/wire/Position.ts"

const zeros = "0".repeat(16)
const digits = 10

const pattern = new RegExp(`^(\\d+)(?:\\.${zeros}(\\d{${digits}}))?$`)

/** A watch continues from the next revision, which must also be an exact number. */
const greatest = Number.MAX_SAFE_INTEGER - 1

const decode = (id: string): Position => {
  const [, index, epoch] = pattern.exec(id) ?? []
  return {
    index: Math.min(Number(index), greatest),
    ...epoch === undefined ? {} : { epoch: Number(epoch) },
  }
}

/** Formats a position as an id. */
export const of = ({ epoch, index }: Position): string =>
  epoch === undefined ? `${index}` : `${index}.${zeros}${String(epoch).padStart(digits, "0")}`

/** The Schema of a position in an event id. */
export const EventId: Schema.Codec<Position, string> = Schema.String.check(Schema.isPattern(pattern)).pipe(
  Schema.decodeTo(
    Schema.Struct({ index: Schema.Natural, epoch: Schema.optional(Schema.Natural) }),
    SchemaTransformation.transform({ decode, encode: of }),
  ),
)
