/**
 * The errors of a simulation.
 *
 * @module
 */
import { Schema } from "effect"

/** The program cannot end: nothing is left to happen, or virtual time does not pass. `atMs` is in virtual time. */
export class Stalled extends Schema.TaggedError<Stalled>()("Stalled", {
  seed: Schema.String,
  atMs: Schema.Number,
  problem: Schema.String,
}) {
  override get message(): string {
    return `the simulation of seed ${this.seed} stalled at ${this.atMs} ms: ${this.problem}`
  }
}

/** The program used real time, randomness or promises, so another run would not behave the same. */
export class RealWorld extends Schema.TaggedError<RealWorld>()("RealWorld", {
  what: Schema.String,
  where: Schema.String,
  cure: Schema.String,
}) {
  override get message(): string {
    return `the simulated program used ${this.what} ${this.where}; ${this.cure}`
  }
}

/** An option of a simulation is out of range. */
export class InvalidOptions extends Schema.TaggedError<InvalidOptions>()("InvalidOptions", {
  problem: Schema.String,
}) {
  override get message(): string {
    return `invalid simulation options: ${this.problem}`
  }
}

/** Why a simulation ended before its program did. */
export type SimulationError = Stalled | RealWorld
