/**
 * Routes that take a whole request and give a whole response. They do without web requests, streams and abort signals, which
 * cost nearly as much as all the rest of a call (`deno task bench http-ladder`).
 *
 * @module
 */
import type { Effect } from "effect"
import type { BlankProblem } from "./problem.ts"

/** Headers by their names. */
export type HeaderFields = Readonly<Record<string, string>>

export const clusterHeader = "synod-cluster"

/** Lists the ids of the clusters that a node's own was restored from, with commas between them. */
export const ancestorsHeader = "synod-ancestors"

/** A request that has arrived completely. The names of its headers are in lower case. */
export interface DirectRequest {
  readonly headers: HeaderFields
  readonly body: Uint8Array
  /** Stands for the address of a caller who needed no token, although the node has one. */
  readonly guest: string | undefined
}

/** A complete response. */
export interface DirectResponse {
  readonly status: number
  readonly headers: HeaderFields
  readonly text: string
  /** A body that is encoded already. It takes the place of the text. */
  readonly bytes?: Uint8Array
}

/** Answers a request. It is interrupted if the client leaves. */
export type DirectRoute = (request: DirectRequest) => Effect.Effect<DirectResponse>

/** Finds the route for a method and a target, exactly as the client wrote them. */
export type DirectRoutes = (method: string, target: string) => DirectRoute | undefined

/**
 * The answer in place of a refusal that will pass, if the request is that of an `EventSource`. Any status but 200 would
 * close that for good (HTML, 9.2.3). After a stream that ends, it connects again.
 */
export const retryOfEventSource = (
  { headers, url }: { readonly headers: HeaderFields; readonly url: string },
  problem: BlankProblem,
): DirectResponse | undefined => {
  if (headers["accept"] !== "text/event-stream") return undefined
  // The last event of a live query is a whole problem, and that of a watch is not.
  const data = /^[^?]*\/live(\?|$)/.test(url) ? problem : { detail: problem.detail }
  const id = headers["last-event-id"]
  return {
    status: 200,
    headers: { "content-type": "text/event-stream", "cache-control": "no-store" },
    text: `retry: 1000\n${id === undefined ? "" : `id: ${id}\n`}event: ended\ndata: ${JSON.stringify(data)}\n\n`,
  }
}
