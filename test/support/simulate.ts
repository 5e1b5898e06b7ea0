/** Runs a test's programs on a simulated network whose links are all alike. */
import { Effect, Option, type Scope } from "effect"
import { Link, type Links, type MemoryNetwork, Network } from "../../src/network/mod.ts"
import { Simulation } from "../../src/testing/simulation/mod.ts"

/** The services that a simulated program can use. */
export type World = Network | MemoryNetwork | Scope.Scope

/** The one-way delay of the links, unless a test says otherwise. A round trip takes twice as long. */
export const delayMs = 10

/** Runs a program in a simulated world and returns its value. */
export const simulate = <A, E>(
  program: Effect.Effect<A, E, World>,
  { links = { ...Link.perfect, delay: Link.constant(delayMs) }, seed = 1 }: {
    readonly links?: Links
    readonly seed?: number
  } = {},
) =>
  Simulation.run(Effect.provide(program, Network.layerMemory(links)), { seed }).pipe(
    Effect.map(({ value }) => Option.getOrThrow(value)),
  )
