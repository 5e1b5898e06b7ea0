/**
 * Checks the services that a program lists. Clients do that too, so this file loads no built-in service.
 *
 * @module
 */
import { Predicate } from "effect"

/** What is wrong with a program's list of services, and the cure. Deno and Node run a program without a type check. */
export const problemWithServices = (services: ReadonlyArray<unknown>): string | undefined => {
  const at = Array.from(services).findIndex((service) => !Predicate.hasProperty(service, "handlers"))
  if (at === -1) return undefined
  const item = services[at]
  if (!Predicate.hasProperty(item, "rpcs") || !Predicate.hasProperty(item, "name")) {
    return `item ${at + 1} of "services" is not a service: list results of Actor.implement or ReplicatedService.make`
  }
  const maker = Predicate.isTagged(item, "Actor") ? "Actor" : "ReplicatedService"
  return `"services" lists the contract "${item.name}", which has no handlers: ` +
    `list the result of ${maker}.implement(${item.name}, …) in its place`
}
