/**
 * Lets live queries and watches outlast their headers. If they are denied, the client's middleware runs again, since it may have a newer
 * credential by now.
 *
 * @module
 */
import { Effect, Option, type Schema, Stream } from "effect"
import type { Exit } from "../wire/calls.ts"
import type { Changed } from "../wire/messages.ts"
import type { Position } from "../wire/watches.ts"
import type { Procedure } from "./calls.ts"
import { type QueryError, Rejected } from "./errors.ts"

type Follow = (procedures: ReadonlyArray<Procedure>) => void
type All = (begin: (follow: Follow) => void) => Stream.Stream<ReadonlyArray<Exit>, QueryError>

/** For each live query: runs the client's middleware for it again. */
export const preparers: WeakMap<Procedure, Effect.Effect<Procedure, unknown>> = new WeakMap()

const isDenial = (exit: Exit): boolean => exit._tag === "Failure" && exit.isDenial === true

const isSame = (one: unknown, other: unknown): boolean => JSON.stringify(one) === JSON.stringify(other)

/** The queries behind one stream. */
class Queries {
  private wanted: ReadonlyArray<Procedure> = []
  /** What is asked in place of a wanted query. */
  private readonly renewed = new WeakMap<Procedure, Procedure>()
  /** The answers that the reader has last seen. */
  private last: ReadonlyArray<Exit> | undefined
  /** Whether it has asked again since. If that is denied too, the denial stands. */
  private isRetrying = false
  private ask: Follow = () => {}

  begin(ask: Follow): Follow {
    this.ask = ask
    return (procedures) => {
      this.wanted = procedures
      this.last = undefined
      this.askAll()
    }
  }

  /** Whether the reader should see these answers. */
  shows(exits: ReadonlyArray<Exit>): Effect.Effect<boolean> {
    const { isRetrying, last } = this
    this.isRetrying = exits.some(isDenial)
    if (this.isRetrying) return isRetrying ? Effect.succeed(true) : Effect.map(this.renewAll(), (isAsked) => !isAsked)
    this.last = exits
    return Effect.succeed(!isRetrying || !isSame(exits, last))
  }

  /** Asks again if any query has other headers now. Returns whether it has. */
  private renewAll(): Effect.Effect<boolean> {
    return Effect.map(Effect.forEach(this.wanted, (one) => this.renew(one)), (changed) => {
      if (changed.includes(true)) this.askAll()
      return changed.includes(true)
    })
  }

  private renew(wanted: Procedure): Effect.Effect<boolean> {
    const prepare = preparers.get(wanted)
    if (prepare === undefined) return Effect.succeed(false)
    return Effect.map(Effect.option(prepare), (next) => {
      if (Option.isNone(next) || isSame(next.value.headers, this.askedFor(wanted).headers)) return false
      this.renewed.set(wanted, next.value)
      return true
    })
  }

  private askedFor(wanted: Procedure): Procedure {
    return this.renewed.get(wanted) ?? wanted
  }

  private askAll(): void {
    this.ask(this.wanted.map((one) => this.askedFor(one)))
  }
}

export const withFreshHeaders = (all: All): All => (begin) =>
  Stream.suspend(() => {
    const queries = new Queries()
    return Stream.filterEffect(all((ask) => begin(queries.begin(ask))), (exits) => queries.shows(exits))
  })

export type DeniedWatch = Rejected & { readonly denial: Schema.Json }

export const isDeniedWatch = (error: unknown): error is DeniedWatch =>
  error instanceof Rejected && error.denial !== undefined

/** A watch that is denied after it has begun goes on from its position, if its headers are others by then. */
export const watchWithFreshHeaders = <R>(
  prepare: Effect.Effect<Procedure, unknown>,
  open: (prepared: Procedure, after: Position | undefined) => Stream.Stream<Changed, unknown, R>,
  start: Position | undefined,
): Stream.Stream<Changed, unknown, R> => {
  const follow = (prepared: Procedure, after: Position | undefined): Stream.Stream<Changed, unknown, R> => {
    let last: Position | undefined
    const changes = Stream.map(open(prepared, after), (changed) => last = changed)
    return Stream.catchIf(changes, isDeniedWatch, (denied) =>
      last === undefined ? Stream.fail(denied) : Stream.unwrap(
        Effect.map(
          prepare,
          (next) => isSame(next.headers, prepared.headers) ? Stream.fail(denied) : follow(next, last),
        ),
      ))
  }
  return Stream.unwrap(Effect.map(prepare, (prepared) => follow(prepared, start)))
}
