/**
 * Lets a node's port call procedures without the router. Only the plain spelling of a path leads here, and the router takes
 * all others. Effect's HTTP modules are loaded for the first call, so a node whose clients use WebSockets does without.
 *
 * @module
 */
import { Effect } from "effect"
import { lazy } from "../../internal/lazy.ts"
import { once } from "../../internal/memoize.ts"
import type { Any } from "../../replicated/machine/Service.ts"
import type { DirectRoute, DirectRoutes } from "../../replicated/wire/http.ts"
import { type Access, compileHttp, type HttpService, root } from "./HttpService.ts"
import type { Cluster } from "./procedures.ts"

/** Once the module is there, a call waits for no promise. */
let Procedures: Effect.Effect<typeof import("./procedures.ts")> = Effect.tap(
  lazy<typeof import("./procedures.ts")>(() => import("./procedures.ts" satisfies string)),
  (loaded) => Effect.sync(() => Procedures = Effect.succeed(loaded)),
)

/** No URL parser changes such a name. */
const isPlain = (name: string): boolean => /^\w[\w.-]*$/.test(name)

/** The routes of these services. Each is prepared for its first request. */
export const directRoutes = (
  services: ReadonlyArray<Any>,
  cluster: Cluster,
  accessOf: (guest: string | undefined) => Access,
): DirectRoutes => {
  const routeTo = (compiled: () => HttpService, procedure: string): DirectRoute => ({ body, guest, headers }) =>
    Effect.flatMap(
      Procedures,
      ({ answerDirectly }) =>
        answerDirectly(cluster, compiled(), procedure, { headers, body, access: accessOf(guest) }),
    )
  const routes = new Map<string, DirectRoute>()
  for (const service of services.filter(({ name }) => isPlain(name))) {
    const compiled = once(() => compileHttp(service))
    for (const name of service.rpcs.requests.keys().filter(isPlain)) {
      routes.set(`${root}/${service.name}/${name}`, routeTo(compiled, name))
    }
  }
  return (method, target) => method === "POST" ? routes.get(target) : undefined
}
