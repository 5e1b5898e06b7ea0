/**
 * Live queries, pages and calls as Effect's Atoms. They work with `@effect/atom-react` and its siblings.
 *
 * @example
 * ```ts
 * import { KeyValue, WebSocketClient } from "@synod/synod"
 * import { Atoms } from "@synod/synod/atom"
 * import { Effect } from "effect"
 *
 * const synod = Atoms.make(WebSocketClient.layer({ urls: ["ws://localhost:7200"] }))
 * const soup = synod.live(KeyValue.live.Get({ key: "soup" }))
 * const setSoup = synod.call((value: string) => Effect.flatMap(KeyValue.client, ({ Put }) => Put({ key: "soup", value })), {
 *   optimistic: (value, update) => update(soup, (entry) => entry && { ...entry, value }),
 * })
 * ```
 * @module
 */
export * as Atoms from "./Atoms.ts"
