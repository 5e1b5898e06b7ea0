/**
 * Finds free ports on this computer.
 *
 * @module
 */
import { randomInt } from "node:crypto"
import { createServer } from "node:net"
import { Effect, Option, Schema } from "effect"
import { hostname } from "./links/Proxy.ts"

/** The system does not assign these ports by itself; programs must ask for them by number. */
const [leastPort, mostPort] = [10_000, 32_000]

const lastPort = 65_535

const isFree = (port: number): Effect.Effect<boolean> =>
  Effect.callback((resume) => {
    const server = createServer()
    server.once("error", (cause) => {
      const isTaken = "code" in cause && (cause.code === "EADDRINUSE" || cause.code === "EACCES")
      resume(isTaken ? Effect.succeed(false) : Effect.die(cause))
    })
    server.listen({ host: hostname, port }, () => server.close(() => resume(Effect.succeed(true))))
  })

/** The first of these ports that this process cannot listen on. */
const takenAmong = (first: number, count: number): Effect.Effect<Option.Option<number>> =>
  Effect.findFirst(
    Array.from({ length: count }, (_, index) => first + index),
    (port) => port > lastPort ? Effect.succeed(true) : Effect.map(isFree(port), (free) => !free),
  )

/** Finds `count` consecutive ports that are free right now. Returns the first. */
export const freePorts: (count: number) => Effect.Effect<number> = Effect.fnUntraced(function* (count) {
  while (true) {
    // Not drawn from the seed: two runs with the same seed would take the same ports.
    const first = randomInt(leastPort, mostPort)
    if (Option.isNone(yield* takenAmong(first, count))) return first
  }
})

/** One of the ports that were asked for cannot be used. */
export class PortTaken extends Schema.TaggedError<PortTaken>()("PortTaken", {
  port: Schema.Int,
  first: Schema.Int,
  count: Schema.Int,
}) {
  override get message(): string {
    const { count, first, port } = this
    return `this run needs the ports ${first} to ${
      first + count - 1
    }, and cannot listen on ${port}; choose another --port`
  }
}

/** Checks that `count` ports from `first` on are free right now. Returns `first`. */
export const portsFrom = (first: number, count: number): Effect.Effect<number, PortTaken> =>
  Effect.flatMap(
    takenAmong(first, count),
    Option.match({ onNone: () => Effect.succeed(first), onSome: (port) => new PortTaken({ port, first, count }) }),
  )
