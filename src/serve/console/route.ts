/**
 * Where a node serves its console. The page holds no data, so it needs no token.
 *
 * @module
 */
import { Effect } from "effect"
import { lazy } from "../../internal/lazy.ts"

const Html = lazy<typeof import("./html.ts")>(() => import("./html.ts" satisfies string))

/** The usual path. A route of the node's author comes first. */
export const path = "/console"

/** A path that no author's route can take. */
export const reservedPath = "/v1/console"

/** The way from each path to `/v1/`. */
const roots = new Map([[path, "v1/"], [`${path}/`, "../v1/"], [reservedPath, "./"], [`${reservedPath}/`, "../"]])

/** The answer to a request for the page; `undefined` for any other request. */
export const find = (method: string, { pathname }: URL): Effect.Effect<Response> | undefined => {
  const root = method === "GET" || method === "HEAD" ? roots.get(pathname) : undefined
  return root === undefined ? undefined : Effect.map(Html, ({ respond }) => respond(root))
}
