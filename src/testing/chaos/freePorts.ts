/**
 * Finds free ports on this computer.
 *
 * @module
 */
import { randomInt } from "node:crypto"
import { createServer } from "node:net"
import { Effect } from "effect"
import { hostname } from "./links/Proxy.ts"

/** The system does not assign these ports by itself; programs must ask for them by number. */
const [leastPort, mostPort] = [10_000, 32_000]

const isFree = (port: number): Effect.Effect<boolean> =>
  Effect.callback((resume) => {
    const server = createServer()
    server.once("error", (cause) => {
      const isTaken = "code" in cause && cause.code === "EADDRINUSE"
      resume(isTaken ? Effect.succeed(false) : Effect.die(cause))
    })
    server.listen({ host: hostname, port }, () => server.close(() => resume(Effect.succeed(true))))
  })

/** Finds `count` consecutive ports that are free right now. Returns the first. */
export const freePorts: (count: number) => Effect.Effect<number> = Effect.fnUntraced(function* (count) {
  while (true) {
    // Not drawn from the seed: two runs with the same seed would take the same ports.
    const first = randomInt(leastPort, mostPort)
    const ports = Array.from({ length: count }, (_, index) => first + index)
    if ((yield* Effect.forEach(ports, isFree)).every((free) => free)) return first
  }
})
