/**
 * Lets a node's port call procedures without the router. Only the plain spelling of a path leads here, and the router takes
 * all others. Effect's HTTP modules are loaded for the first call, so a node whose clients use WebSockets does without.
 *
 * @module
 */
import { Effect, Result } from "effect"
import { lazy } from "../../internal/lazy.ts"
import { once } from "../../internal/memoize.ts"
import type { ActorKey } from "../../model/ActorKey.ts"
import { accessOf, keysOf } from "../../replicated/machine/service/annotations.ts"
import type { Any } from "../../replicated/machine/service/Service.ts"
import type { DirectRoute, DirectRoutes } from "../../replicated/wire/http.ts"
import { actorsRoot, keyIn, segmentsOf } from "./actors.ts"
import { type Access, compileHttp, type HttpService, root } from "./HttpService.ts"
import type { Cluster } from "./payloads.ts"

/** Once the module is there, a call waits for no promise. */
let Procedures: Effect.Effect<typeof import("./procedures.ts")> = Effect.tap(
  lazy<typeof import("./procedures.ts")>(() => import("./procedures.ts" satisfies string)),
  (loaded) => Effect.sync(() => Procedures = Effect.succeed(loaded)),
)

/** No URL parser changes such a name. */
const isPlain = (name: string): boolean => /^\w[\w.-]*$/.test(name)

/** The characters that no URL parser changes, and that the router takes as they are. */
const plainPath = /^[\w/.~%!$&'()*+,=:@-]+$/

/** URL parsers resolve dots, also escaped ones, and the router refuses empty segments. */
const isPlainSegment = (segment: string): boolean => segment !== "" && segment !== "." && segment !== ".."

/** The route to an actor, given the segments of its key. */
type ActorRoute = (segments: ReadonlyArray<string>) => DirectRoute | undefined

/** The routes of these services. Each is prepared for its first request. */
export const directRoutes = (
  services: ReadonlyArray<Any>,
  cluster: Cluster,
  accessOfGuest: (guest: string | undefined) => Access,
): DirectRoutes => {
  const routeTo =
    (compiled: () => HttpService, procedure: string, key?: ActorKey): DirectRoute => ({ body, guest, headers }) =>
      Effect.flatMap(
        Procedures,
        ({ answerDirectly }) =>
          answerDirectly(cluster, compiled(), procedure, key, { headers, body, access: accessOfGuest(guest) }),
      )
  const [routes, actors] = [new Map<string, DirectRoute>(), new Map<string, Map<string, ActorRoute>>()]
  for (const service of services.filter(({ name }) => isPlain(name))) {
    const [compiled, ofActors] = [once(() => compileHttp(service)), new Map<string, ActorRoute>()]
    actors.set(service.name, ofActors)
    for (const [name, rpc] of service.rpcs.requests) {
      if (!isPlain(name) || accessOf(rpc) === "handlers") continue
      routes.set(`${root}/${service.name}/${name}`, routeTo(compiled, name))
      const keys = keysOf(rpc)
      if (keys === undefined) continue
      ofActors.set(name, (segments) => {
        const key = segments.length === keys.fields.length ? keyIn(keys, segments) : undefined
        return key !== undefined && Result.isSuccess(key) ? routeTo(compiled, name, key.success) : undefined
      })
    }
  }
  const toActor = (target: string): DirectRoute | undefined => {
    const segments = segmentsOf(actorsRoot, target)
    if (segments === undefined || !plainPath.test(target) || !segments.every(isPlainSegment)) return undefined
    return actors.get(segments[0] ?? "")?.get(segments.at(-1) ?? "")?.(segments.slice(1, -1))
  }
  return (method, target) => method === "POST" ? routes.get(target) ?? toActor(target) : undefined
}
