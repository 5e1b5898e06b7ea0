/**
 * The errors of a simulation.
 *
 * @module
 */
import { Schema } from "effect"
import type { TaggedErrorClass } from "../../internal/TaggedError.ts"

const StalledBase: TaggedErrorClass<Stalled, "Stalled", {
  readonly seed: Schema.String
  readonly atMs: Schema.Number
  readonly problem: Schema.String
}> = Schema.TaggedError<Stalled>()("Stalled", { seed: Schema.String, atMs: Schema.Number, problem: Schema.String })

/** The program cannot end: nothing is left to happen, or virtual time does not pass. `atMs` is in virtual time. */
export class Stalled extends StalledBase {
  override get message(): string {
    return `the simulation of seed ${this.seed} stalled at ${this.atMs} ms: ${this.problem}`
  }
}

const RealWorldBase: TaggedErrorClass<RealWorld, "RealWorld", {
  readonly what: Schema.String
  readonly where: Schema.String
  readonly cure: Schema.String
}> = Schema.TaggedError<RealWorld>()("RealWorld", { what: Schema.String, where: Schema.String, cure: Schema.String })

/** The program used real time, randomness or promises, so another run would not behave the same. */
export class RealWorld extends RealWorldBase {
  override get message(): string {
    return `the simulated program used ${this.what} ${this.where}; ${this.cure}`
  }
}

const InvalidOptionsBase: TaggedErrorClass<InvalidOptions, "InvalidOptions", { readonly problem: Schema.String }> =
  Schema.TaggedError<InvalidOptions>()("InvalidOptions", { problem: Schema.String })

/** An option of a simulation is out of range. */
export class InvalidOptions extends InvalidOptionsBase {
  override get message(): string {
    return `invalid simulation options: ${this.problem}`
  }
}

/** Why a simulation ended before its program did. */
export type SimulationError = Stalled | RealWorld
