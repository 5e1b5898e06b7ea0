/**
 * Reads the answers with which a server renders a page. It imports nothing of React, so a server component can call it.
 *
 * @module
 */
import { SynodError } from "../client/errors.ts"
import { defaultTimeoutMs } from "../client/limits.ts"
import type { Live } from "../client/types.ts"

/** The first answers to live queries, as JSON. */
export interface Preloaded {
  readonly [key: string]: unknown
}

/**
 * Reads the first answers to live queries, for `SynodProvider` on the server and in the browser. Rejects with a `SynodError` if
 * a query fails, or has no answer within ten seconds.
 */
export const preload = (queries: ReadonlyArray<Live<unknown>>): Promise<Preloaded> => {
  const { promise, reject, resolve } = Promise.withResolvers<Preloaded>()
  const look = () => {
    const error = queries.map((query) => query.get().error).find((one) => one !== undefined)
    if (error !== undefined) return reject(error)
    if (queries.some((query) => query.get().status === "loading")) return
    resolve(Object.fromEntries(queries.map((query) => [query.key, query.get().data])))
  }
  const subscriptions = queries.map((query) => query.subscribe(look))
  const late = () => reject(new SynodError("Unavailable", "no node has answered the queries of preload in time"))
  const timer = setTimeout(late, defaultTimeoutMs)
  look()
  return promise.finally(() => {
    clearTimeout(timer)
    for (const unsubscribe of subscriptions) unsubscribe()
  })
}
