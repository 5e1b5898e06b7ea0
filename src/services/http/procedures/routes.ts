/**
 * The routes of any service: one for each procedure, and one for its changes.
 *
 * @module
 */
import { Effect, type Layer } from "effect"
import * as HttpRouter from "effect/http/HttpRouter"
import * as ProblemDetails from "effect/http/ProblemDetails"
import { ReplicatedClient } from "../../../replicated/client/ReplicatedClient.ts"
import type { Any } from "../../../replicated/machine/Service.ts"
import { blank } from "../problems.ts"
import { call } from "./call.ts"
import * as Offer from "./Offer.ts"
import { watch } from "./watch.ts"

const missing = (what: string, name: string, known: Iterable<string>) =>
  Effect.fail(blank(404, `there is no ${what} "${name}": use ${[...known].join(", ")}`))

/** Serves these services. Each is prepared for its first request. */
export const layer = (
  services: ReadonlyArray<Any>,
): Layer.Layer<never, never, HttpRouter.HttpRouter | ReplicatedClient> =>
  HttpRouter.use(Effect.fnUntraced(function* (router) {
    const withClient = Effect.provideService(ReplicatedClient, yield* ReplicatedClient)
    const offers = new Map<string, Effect.Effect<Offer.Offer>>()
    for (const service of services) {
      offers.set(
        service.name,
        yield* Effect.cached(Effect.sync(() => Offer.make(service))),
      )
    }
    const offer = Effect.flatMap(
      HttpRouter.params,
      ({ service = "" }) => offers.get(service) ?? missing("service", service, offers.keys()),
    )
    const called = Effect.gen(function* () {
      const [found, { procedure = "" }] = [yield* offer, yield* HttpRouter.params]
      const endpoint = found.endpoints.get(procedure) ??
        (yield* missing("procedure", procedure, found.endpoints.keys()))
      return yield* call(found, endpoint)
    })
    const respond = (problem: ProblemDetails.ProblemDetails) => Effect.succeed(ProblemDetails.toResponse(problem))
    yield* router.add("POST", `${Offer.root}/:service/:procedure`, withClient(Effect.catch(called, respond)))
    yield* router.add(
      "GET",
      `${Offer.root}/:service/watch`,
      withClient(Effect.catch(Effect.flatMap(offer, watch), respond)),
    )
  }))
