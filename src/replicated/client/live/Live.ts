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
import { Array as Arr, Effect, Stream } from "effect"
import type { Exit } from "../../wire/messages.ts"
import { ReplicatedClient } from "../ReplicatedClient.ts"
import { liveSources } from "../TypedClient.ts"

const liveQueries = Effect.flatMap(
  ReplicatedClient,
  ({ liveQueries }) =>
    liveQueries === undefined
      ? Effect.die(new Error('this ReplicatedClient has no "liveQueries"; pass on that of the client that it wraps'))
      : Effect.succeed(liveQueries),
)

const sourceOf = (name: string, stream: object) => {
  const source = liveSources.get(stream)
  if (source !== undefined) return { ...source, name }
  throw new TypeError(
    `"${name}" of Live.all is not a live query; pass what Service.live returns, and transform the stream of Live.all`,
  )
}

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
  const sources = Object.entries(queries).map(([name, stream]) => sourceOf(name, stream))
  const answers = Effect.gen(function* () {
    const procedures = yield* Effect.forEach(sources, ({ prepare }) => prepare)
    // An answer that has not changed stays the same object.
    const values = new WeakMap<Exit, unknown>()
    const entryOf = ([{ decode, name }, exit]: readonly [typeof sources[number], Exit]) =>
      Effect.map(values.has(exit) ? Effect.succeed(values.get(exit)) : decode(exit), (value) => {
        values.set(exit, value)
        return [name, value] as const
      })
    const decodeAll = (exits: ReadonlyArray<Exit>) => Effect.forEach(Arr.zip(sources, exits), entryOf)
    return (yield* liveQueries).all(procedures).pipe(Stream.mapEffect(decodeAll), Stream.map(Object.fromEntries))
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
