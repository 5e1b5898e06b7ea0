/**
 * Tells the requests for different actors apart, where their Schemas are not at hand.
 *
 * @module
 */
import { Predicate } from "effect"

/** A name for the actor that a request is for; `undefined` if it is for a plain service. */
export const actorOf = (
  { payload, service }: { readonly service: string; readonly payload: unknown },
): string | undefined =>
  Predicate.hasProperty(payload, "key") && Predicate.hasProperty(payload, "payload")
    ? JSON.stringify([service, payload.key])
    : undefined
