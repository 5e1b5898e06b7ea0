/**
 * Streams server-sent events that survive broken connections and proxies.
 *
 * @module
 */
import { Schema, SchemaTransformation, Stream } from "effect"
import * as Sse from "effect/encoding/Sse"
import * as HttpServerResponse from "effect/http/HttpServerResponse"
import type { ChangesCompacted } from "../../replicated/client/errors.ts"
import type { Position } from "../../replicated/wire/watches.ts"

// ---------------------------------------------------------------------------------------------------------------------
// Encodes the positions of a watch as event ids, which a browser sends back in `Last-Event-ID`.
//
// An id is a decimal number. Its integer part is the revision. The fraction holds the epoch, after enough zeros that a
// program which parses the id as a number still gets the revision. Nodes that know only rules 0 parse it like that, and
// may continue such a stream while a cluster is upgraded.

const zeros = "0".repeat(16)
const digits = 10

const pattern = new RegExp(`^(\\d+)(?:\\.${zeros}(\\d{${digits}}))?$`)

/** A watch continues from the next revision, which must also be an exact number. */
const maxIndex = Number.MAX_SAFE_INTEGER - 1

const decode = (id: string): Position => {
  const [, index, epoch] = pattern.exec(id) ?? []
  return {
    index: Math.min(Number(index), maxIndex),
    ...epoch === undefined ? {} : { epoch: Number(epoch) },
  }
}

export const eventIdOf = ({ epoch, index }: Position): string =>
  epoch === undefined ? `${index}` : `${index}.${zeros}${String(epoch).padStart(digits, "0")}`

export const EventId: Schema.Codec<Position, string> = Schema.String.check(Schema.isPattern(pattern)).pipe(
  Schema.decodeTo(
    Schema.Struct({ index: Schema.Natural, epoch: Schema.optional(Schema.Natural) }),
    SchemaTransformation.transform({ decode, encode: eventIdOf }),
  ),
)

// ---------------------------------------------------------------------------------------------------------------------
// The stream.

/** A part of a stream. Without an `event`, it is only an id, which a browser remembers without notifying the page. */
export interface Part {
  readonly id?: string | undefined
  readonly event?: string | undefined
  readonly data?: string | undefined
}

/** The event with the changes of one position. */
export const changesWith = <Data extends Schema.Top>(data: Data) =>
  Schema.Struct({ event: Schema.Literal("changes"), id: Schema.String, data: Schema.fromJsonString(data) })

/** The last event of a failed stream. */
export const Ended = Schema.Struct({
  event: Schema.Literal("ended"),
  data: Schema.fromJsonString(Schema.Struct({ detail: Schema.String })),
})
const encodeEnded = Schema.encodeSync(Ended)

/** The last event of a watch whose next changes are no longer kept. */
export const Compacted = Schema.Struct({
  event: Schema.Literal("compacted"),
  id: Schema.optional(Schema.String),
  data: Schema.fromJsonString(Schema.Struct({ first: Schema.Natural, detail: Schema.String })),
})
const encodeCompacted = Schema.encodeSync(Compacted)

/** The event that tells a client to read the state again. After that, it can continue from the id. */
export const compacted = ({ end, first, message }: ChangesCompacted): Part =>
  encodeCompacted({ event: "compacted", id: end && eventIdOf(end), data: { first, detail: message } })

/** How long to wait for a node to start a watch. */
export const startTimeout = "10 seconds"

/** How often a stream sends something. Many proxies close a connection that is silent for 60 seconds. */
const heartbeat = "15 seconds"

const text = ({ data, event, id }: Part): string =>
  event === undefined || data === undefined ? `id: ${id}\n\n` : Sse.encoder.write({ _tag: "Event", id, event, data })

/**
 * Formats a stream as text. Every 15 seconds it contains a comment with the latest id. An id without an event is sent
 * at the start, and later only with a comment.
 */
export const textOf = <E, R>(parts: Stream.Stream<Part, E, R>): Stream.Stream<string, E, R> =>
  Stream.merge(parts, Stream.drop(Stream.tick(heartbeat), 1), { haltStrategy: "left" }).pipe(
    Stream.mapAccum((): string | undefined => undefined, (last, part) => {
      if (part === undefined) return [last, [last === undefined ? ":\n\n" : `:\nid: ${last}\n\n`]]
      const isDue = part.event !== undefined || last === undefined
      return [part.id ?? last, isDue ? [text(part)] : []]
    }),
  )

/** Responds with a stream of events. If the stream fails, its last event says why. */
export const respond = <E extends { readonly message: string }>(
  parts: Stream.Stream<Part, E>,
): HttpServerResponse.HttpServerResponse => {
  const all = Stream.catch(
    parts,
    ({ message }) => Stream.succeed(encodeEnded({ event: "ended", data: { detail: message } })),
  )
  return HttpServerResponse.stream(Stream.encodeText(textOf(all)), {
    contentType: "text/event-stream",
    // The second header stops nginx from buffering events.
    headers: { "cache-control": "no-store", "x-accel-buffering": "no" },
  })
}
