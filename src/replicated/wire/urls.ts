/**
 * The URLs of a node's routes. A node's own URL may have a path, below which a proxy serves it. It may also have the
 * parameter `node`: whichever node gets the request then forwards it to the one with that name.
 *
 * @module
 */
import { path as socketPath } from "./frames.ts"

/** The URL that leads through `base` to this node. */
export const forwardedTo = (base: string, node: string): string => `${withoutQuery(base)}?node=${node}`

/** A URL, or the target of a request, up to the end of its path. */
export const withoutQuery = (url: string): string => url.replace(/[?#].*/s, "")

/** The node that a URL or the target of a request names, if it names one. */
export const nodeIn = (url: string): string | undefined => /\?node=([\w.-]+)$/.exec(url)?.[1]

/** The HTTP URL of a route at the node with this URL. That may also be the full URL of the node's WebSocket. */
export const routeAt = (base: string, route: string): URL => {
  const url = new URL(withoutQuery(base).trim().replace(/^ws/i, "http"))
  const given = url.pathname.replace(/\/+$/, "")
  url.pathname = (given.endsWith(socketPath) ? given.slice(0, -socketPath.length) : given) + route
  const node = nodeIn(base)
  return node === undefined ? url : new URL(forwardedTo(url.href, node))
}
