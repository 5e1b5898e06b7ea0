/**
 * The URLs of a node's routes. A node's own URL may have a path, below which a proxy serves it. It may also have the
 * parameter `node`: whichever node gets the request then forwards it to the one with that name.
 *
 * @module
 */
import { path as socketPath } from "./frames.ts"

/** The URL that leads through `base` to this node. */
export const forwardedTo = (base: string, node: string): string =>
  `${withoutQuery(base)}?node=${encodeURIComponent(node)}`

/** A URL, or the target of a request, up to the end of its path. */
export const withoutQuery = (url: string): string => url.replace(/[?#].*/s, "")

/** The node that a URL or the target of a request names, if it names one. */
export const nodeIn = (url: string): string | undefined =>
  url.includes("node") ? new URLSearchParams(queryOf(url)).get("node") ?? undefined : undefined

const queryOf = (url: string): string => url.slice(withoutQuery(url).length).replace(/^\?|#.*/gs, "")

/** The target of a request without the parameter `node`. The others keep their spelling. */
export const withoutNode = (target: string): string => {
  if (nodeIn(target) === undefined) return target
  const others = queryOf(target).split("&").filter((pair) => !new URLSearchParams(pair).has("node"))
  return withoutQuery(target) + (others.length === 0 ? "" : `?${others.join("&")}`)
}

/** The HTTP URL of a route at the node with this URL. That may also be the full URL of the node's WebSocket. */
export const routeAt = (base: string, route: string): URL => {
  const url = new URL(withoutQuery(base).trim().replace(/^ws/i, "http"))
  const given = url.pathname.replace(/\/+$/, "")
  url.pathname = (given.endsWith(socketPath) ? given.slice(0, -socketPath.length) : given) + route
  const node = nodeIn(base)
  return node === undefined ? url : new URL(forwardedTo(url.href, node))
}
