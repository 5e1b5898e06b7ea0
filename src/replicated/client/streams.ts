/**
 * Turns a watch or a live query into a stream.
 *
 * @module
 */
import { type Array as Arr, Effect, Stream } from "effect"
import type { Timers } from "../../internal/time/Timers.ts"
import type { Unavailable } from "./errors.ts"
import { warnAfterMs } from "./limits.ts"

/** Something that fails when its client closes. */
export interface OpenStream {
  readonly fail: (error: Unavailable) => void
}

interface Source<A, E> extends OpenStream {
  readonly read: Effect.Effect<Arr.NonEmptyReadonlyArray<A>, E>
  readonly end: () => void
}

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
  return Stream.unwrap(Effect.map(scoped, ({ read }) => Stream.fromPull(Effect.succeed(read))))
}

/** Streams have no timeout, so this tells of those that wait long. It warns once, until none of them waits. */
export class LongWaits {
  private readonly cancels = new Map<object, () => void>()
  private hasWarned = false
  private readonly after: Timers["after"]
  private readonly warn: (warning: string) => void

  constructor(after: Timers["after"], warn: (warning: string) => void) {
    this.after = after
    this.warn = warn
  }

  /** Notes that something waits, unless it does already. `describe` gives its name, and the reason. */
  begin(waiter: object, describe: () => { readonly name: string; readonly problem: string }): void {
    if (this.cancels.has(waiter)) return
    const warn = () => {
      if (this.hasWarned) return
      this.hasWarned = true
      const { name, problem } = describe()
      this.warn(`${name} has had no answer for ${warnAfterMs / 1000} seconds, and the client keeps trying (${problem})`)
    }
    this.cancels.set(waiter, this.after(warnAfterMs, warn))
  }

  end(waiter: object): void {
    this.cancels.get(waiter)?.()
    if (this.cancels.delete(waiter) && this.cancels.size === 0) this.hasWarned = false
  }
}
