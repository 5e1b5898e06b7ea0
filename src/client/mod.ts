/**
 * A client for any web page or server, with promises and live queries. It needs only the types of your contracts, and no Effect.
 *
 * @example
 * ```ts
 * import type { KeyValue } from "@synod/synod"
 * import { createClient } from "@synod/synod/client"
 *
 * const synod = createClient<{ KeyValue: typeof KeyValue }>({ url: "http://localhost:7200" })
 *
 * const soup = synod.KeyValue.Get.live({ key: "soup" })
 * soup.subscribe(() => console.log(soup.get().data))
 * await synod.KeyValue.Put({ key: "soup", value: "leek" })
 * await synod.close()
 * ```
 *
 * @module
 */
export { type ClientOptions, createClient } from "./createClient.ts"
export { type Code, type FailureCode, type Outcome, SynodError } from "./errors.ts"
export type { GetToken } from "./Tokens.ts"
export type {
  Client,
  Connection,
  Controls,
  ErrorOf,
  Live,
  LivePages,
  Procedure,
  Rows,
  Snapshot,
  Store,
} from "./types.ts"
