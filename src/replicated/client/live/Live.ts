/**
 * Works with several live queries of a client at once.
 *
 * @example
 * ```ts
 * import { KeyValue, Live } from "@synod/synod"
 * import { Effect } from "effect"
 *
 * const menu = Live.all({ soup: KeyValue.live.Get({ key: "soup" }), pie: KeyValue.live.Get({ key: "pie" }) })
 *
 * const order = Effect.gen(function* () {
 *   yield* (yield* KeyValue.client).Put({ key: "soup", value: "leek" })
 *   yield* Live.caughtUp
 * })
 * ```
 *
 * @module
 */
import { Effect, Stream } from "effect"
import type { ReplicatedClient } from "../ReplicatedClient.ts"
import { decodeAll, liveQueries, prepare, sourceOf } from "./sources.ts"

export { type Pages, pages, type PagesOptions } from "./pages.ts"

/** Live queries by name. */
export type Queries = { readonly [name: string]: Stream.Stream<unknown, unknown, unknown> }

/**
 * Combines live queries into one stream. Each element has all their answers, as of one moment: a row that moves from one
 * to another is never in both, or in neither. Throws if a stream is not one that `Service.live` has returned.
 */
export const all = <const Q extends Queries>(queries: Q): Stream.Stream<
  { readonly [Name in keyof Q]: Stream.Success<Q[Name]> },
  Stream.Error<Q[keyof Q]>,
  Stream.Services<Q[keyof Q]> | ReplicatedClient
> => {
  const sources = Object.entries(queries).map(([name, stream]) => sourceOf(`"${name}" of Live.all`, stream))
  const answers = Effect.gen(function* () {
    const [names, prepared] = [Object.keys(queries), yield* Effect.forEach(sources, prepare)]
    return (yield* liveQueries).all((follow) => follow(prepared.map(({ procedure }) => procedure))).pipe(
      Stream.mapEffect((exits) => decodeAll(prepared, exits)),
      Stream.map((values) => Object.fromEntries(names.map((name, at) => [name, values[at]]))),
    )
  })
  // Each query decodes its own answers and errors.
  return Stream.unwrap(answers) as ReturnType<typeof all<Q>>
}

/**
 * Waits until the client's open live queries show all that was acknowledged before, such as its own last call. It waits for
 * a node as long as necessary.
 */
export const caughtUp: Effect.Effect<void, never, ReplicatedClient> = Effect.flatMap(
  liveQueries,
  ({ caughtUp }) => caughtUp,
)
