/**
 * The routes of any service: one for each procedure, and one for its changes.
 *
 * @module
 */
import { Context, Effect, type Layer } from "effect"
import * as HttpRouter from "effect/http/HttpRouter"
import { HttpServerRequest, ParsedSearchParams } from "effect/http/HttpServerRequest"
import * as HttpServerResponse from "effect/http/HttpServerResponse"
import * as ProblemDetails from "effect/http/ProblemDetails"
import * as OpenApi from "effect/http-api/OpenApi"
import { ReplicatedClient } from "../../../replicated/client/ReplicatedClient.ts"
import type { Any } from "../../../replicated/machine/Service.ts"
import { blank } from "../problems.ts"
import { Access } from "./Access.ts"
import { call, type Cluster, type Posted } from "./call.ts"
import * as Offer from "./Offer.ts"
import { watch } from "./watch.ts"

const missing = (what: string, name: string, known: Iterable<string>) =>
  Effect.fail(blank(404, `there is no ${what} "${name}": use ${[...known].join(", ") || "another name"}`))

/** The procedures that `/docs` lists. */
const shownOf = ({ endpoints }: Offer.Offer): ReadonlyArray<string> =>
  [...endpoints].flatMap(([name, { rpc }]) => Context.get(rpc.annotations, OpenApi.Exclude) ? [] : [name])

const onlyPost = HttpServerResponse.setHeader(
  ProblemDetails.toResponse(blank(405, "a procedure takes only POST, even if it only reads: use that method")),
  "allow",
  "POST",
)

const refuse = (detail: string) => Effect.fail(blank(400, detail))

/** Reads the current request. */
const posted = Effect.gen(function* () {
  const [parameter] = Object.keys(yield* ParsedSearchParams)
  if (parameter !== undefined) {
    return yield* refuse(`there is no parameter "${parameter}": send the payload as the body`)
  }
  const { arrayBuffer, headers } = yield* HttpServerRequest
  const buffer = yield* Effect.catch(arrayBuffer, () => refuse("the body did not arrive completely: send it again"))
  return { headers, body: new Uint8Array(buffer), access: yield* Access } satisfies Posted
})

/** Serves these services. Each is prepared for its first request. */
export const layer = (
  services: ReadonlyArray<Any>,
  cluster: Cluster,
): Layer.Layer<never, never, HttpRouter.HttpRouter> =>
  HttpRouter.use(Effect.fnUntraced(function* (router) {
    const withClient = Effect.provideService(ReplicatedClient, cluster.client)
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
    const located = Effect.gen(function* () {
      const [found, { procedure = "" }] = [yield* offer, yield* HttpRouter.params]
      const endpoint = found.endpoints.get(procedure) ??
        (yield* missing("procedure", procedure, shownOf(found)))
      return [found, endpoint] as const
    })
    const called = Effect.flatMap(located, (target) => Effect.flatMap(posted, (one) => call(cluster, ...target, one)))
    const respond = (problem: ProblemDetails.ProblemDetails) => Effect.succeed(ProblemDetails.toResponse(problem))
    yield* router.add("POST", `${Offer.root}/:service/:procedure`, Effect.catch(called, respond))
    for (const method of ["GET", "PUT", "PATCH", "DELETE"] as const) {
      yield* router.add(
        method,
        `${Offer.root}/:service/:procedure`,
        Effect.catch(Effect.as(located, onlyPost), respond),
      )
    }
    yield* router.add(
      "GET",
      `${Offer.root}/:service/watch`,
      withClient(Effect.catch(Effect.flatMap(offer, watch), respond)),
    )
  }))
