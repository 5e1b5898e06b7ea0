/**
 * React's hooks for a client of `@synod/synod/client`. They need no Effect.
 *
 * @example
 * ```ts
 * import type { KeyValue } from "@synod/synod"
 * import { createClient } from "@synod/synod/client"
 * import { useCall, useLive } from "@synod/synod/react"
 *
 * const synod = createClient<{ KeyValue: typeof KeyValue }>({ url: "http://localhost:7200" })
 *
 * // For a component below <SynodProvider client={synod}>.
 * const useSoup = () => {
 *   const { data } = useLive(synod.KeyValue.Get, { key: "soup" })
 *   const [put] = useCall(synod.KeyValue.Put)
 *   return { soup: data?.value, setSoup: (value: string) => put({ key: "soup", value }) }
 * }
 * ```
 *
 * @module
 */
export { type CallOptions, type CallState, useCall } from "./calls.ts"
export { preload, type Preloaded } from "./preload.ts"
export { SynodProvider, type SynodProviderProps, useConnection } from "./provider.ts"
export {
  type LiveState,
  type Loaded,
  type Skip,
  skip,
  type Skipped,
  useLive,
  usePages,
  useSuspenseLive,
  useSuspensePages,
} from "./queries.ts"
