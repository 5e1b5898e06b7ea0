/**
 * Turns a watch or a live query into a stream.
 *
 * @module
 */
import { type Array as Arr, Effect, Stream } from "effect"
import { releaseSuspensions } from "../../internal/private/deno.ts"
import type { Unavailable } from "./errors.ts"

/** Something that fails when its client closes. */
export interface OpenStream {
  readonly fail: (error: Unavailable) => void
}

interface Source<A, E> extends OpenStream {
  readonly read: Effect.Effect<Arr.NonEmptyReadonlyArray<A>, E>
  readonly end: () => void
}

const release = Effect.sync(releaseSuspensions)

/** Makes a source whenever the stream is run, and ends it with the stream. In between, the source is in `open`. */
export const streamOf = <A, E, S>(
  open: Set<OpenStream>,
  make: () => S & Source<A, E>,
  begin: (source: S) => void,
): Stream.Stream<A, E> => {
  const acquire = Effect.sync(() => {
    const source = make()
    open.add(source)
    begin(source)
    return source
  })
  const scoped = Effect.acquireRelease(acquire, (source) =>
    Effect.sync(() => {
      open.delete(source)
      source.end()
    }))
  return Stream.unwrap(Effect.map(scoped, ({ read }) => Stream.fromPull(Effect.succeed(Effect.andThen(release, read)))))
}
