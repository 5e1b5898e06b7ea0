/**
 * Rules about the states of services, which `check` and `simulate` judge.
 *
 * @module
 */
import type { Any } from "./machine/service/Service.ts"

/** A rule that the states of some services must always keep. */
export interface Invariant {
  readonly name: string
  readonly services: ReadonlyArray<Any>
  /** Takes the state of each of the services, in their order. */
  readonly holds: (states: ReadonlyArray<unknown>) => boolean
  /** Whether it has to hold only when nothing waits any more. Default: false. */
  readonly isAtRest?: boolean
}

/** The state of each service. */
export type States<Services extends ReadonlyArray<Any>> = {
  readonly [Index in keyof Services]: Services[Index]["state"]["Type"]
}

/**
 * States an invariant. `holds` gets the state of each service, and may throw to explain a violation, as `assert` does.
 * Pass invariants to `main`. A deployed node never runs them, so they may visit the whole state.
 *
 * @example
 * ```ts
 * import { Invariant, type ReplicatedService } from "@synod/synod"
 * import type { Schema } from "effect"
 *
 * type Counting = ReplicatedService.Any & { readonly state: Schema.Codec<number> }
 * declare const Sold: Counting, Paid: Counting
 *
 * const paid = Invariant.make("every sale is paid", [Sold, Paid], (sold, paid) => sold === paid)
 * ```
 */
export const make = <const Services extends readonly [Any, ...ReadonlyArray<Any>]>(
  name: string,
  services: Services,
  holds: (...states: States<Services>) => boolean,
): Invariant => {
  if (!Array.isArray(services)) {
    throw new TypeError(`Invariant.make: "${name}" needs an array of services as its second argument, such as [Shop]`)
  }
  return { name, services, holds: (states) => Reflect.apply(holds, undefined, states) }
}

/**
 * States an invariant that has to hold only when nothing waits any more: no message, no job, and no timer but those that
 * repeat for ever. `check` judges it in its search of actors. Simulated days leave it out.
 *
 * @example
 * ```ts
 * import { Invariant, type ReplicatedService } from "@synod/synod"
 * import type { Schema } from "effect"
 *
 * type Counting = ReplicatedService.Any & { readonly state: Schema.Codec<number> }
 * declare const Sent: Counting, Received: Counting
 *
 * const arrived = Invariant.atRest("all money arrives", [Sent, Received], (sent, received) => sent === received)
 * ```
 */
export const atRest = <const Services extends readonly [Any, ...ReadonlyArray<Any>]>(
  name: string,
  services: Services,
  holds: (...states: States<Services>) => boolean,
): Invariant => ({ ...make(name, services, holds), isAtRest: true })
