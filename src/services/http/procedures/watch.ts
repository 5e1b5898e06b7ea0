/**
 * Streams the changes of a service as server-sent events.
 *
 * @module
 */
import { Effect, Schema, Stream } from "effect"
import { HttpServerRequest, ParsedSearchParams } from "effect/http/HttpServerRequest"
import { Unavailable } from "../../../replicated/client/errors.ts"
import { ReplicatedClient } from "../../../replicated/client/ReplicatedClient.ts"
import type { Changed } from "../../../replicated/wire/messages.ts"
import * as EventId from "../EventId.ts"
import { compacted, type Part, respond, startTimeout } from "../events.ts"
import { blank, clusterProblemOf } from "../problems.ts"
import { Access, callerOf } from "./Access.ts"
import * as Failures from "./Failures.ts"
import type { Offer } from "./Offer.ts"

const text = Schema.optional(Schema.String)

/** The parameters of a watch: one topic or a range of topics, and the index of the first changes. */
export const query = { topic: text, prefix: text, from: text, to: text, index: Schema.optional(Schema.Natural) }

/** The headers of a watch. */
export const headers = { "last-event-id": Schema.optional(EventId.EventId) }

const decodeQuery = Schema.decodeUnknownEffect(Schema.toCodecStringTree(Schema.Struct(query)), {
  onExcessProperty: "error",
})
const decodeHeaders = Schema.decodeUnknownEffect(Schema.Struct(headers))

const malformed = ({ message }: { readonly message: string }) => blank(400, message)

const partOf = ({ changes, epoch, index }: Changed): Part => {
  const id = EventId.of({ index, epoch })
  return changes.length === 0 ? { id } : { event: "changes", id, data: JSON.stringify({ index, changes }) }
}

/** What the request asks to watch. */
const askedOf = Effect.fnUntraced(function* (service: Offer["service"]) {
  const { index, topic, ...range } = yield* Effect.mapError(decodeQuery(yield* ParsedSearchParams), malformed)
  const { "last-event-id": last } = yield* Effect.mapError(decodeHeaders((yield* HttpServerRequest).headers), malformed)
  const hasRange = Object.keys(range).length > 0
  if (hasRange && topic !== undefined) return yield* Effect.fail(blank(400, "give a topic or a range, not both"))
  const topics = hasRange ? range : topic
  if (topics !== undefined && service.topics === undefined) {
    return yield* Effect.fail(blank(400, `${service.name} names no topics: watch all its changes`))
  }
  return { topics, epoch: last?.epoch, from: last === undefined ? index ?? null : last.index + 1 }
})

/** Streams the changes after an event, from an index on, or from now on. */
export const watch = Effect.fnUntraced(function* ({ service, watch }: Offer) {
  if (watch === undefined) return yield* Effect.fail(blank(404, `${service.name} declares no changes to watch`))
  const { from, ...asked } = yield* askedOf(service)
  const options = {
    ...asked,
    ...callerOf(watch.rpc, yield* Access, (yield* HttpServerRequest).headers),
    progress: true,
  }
  const pull = yield* (yield* ReplicatedClient).watch(service.name, from, options).pipe(
    Stream.map(partOf),
    Stream.catchTag("ChangesCompacted", (error) => Stream.succeed(compacted(error))),
    Stream.toPull,
  )
  // A watch with progress begins at once. Until then, a refusal can still set the status.
  const first = yield* pull.pipe(
    Effect.catchTag("Done", Effect.die),
    Effect.timeoutOrElse({
      duration: startTimeout,
      orElse: () => Effect.fail(new Unavailable({ problem: "no node started the watch in time" })),
    }),
    Effect.mapError((error) =>
      error._tag === "Rejected" && error.denial !== undefined
        ? Failures.problemOf(service.name, watch.denials, error.denial)
        : clusterProblemOf(error)
    ),
  )
  return respond(Stream.concat(Stream.fromArray(first), Stream.fromPull(Effect.succeed(pull))))
})
