/**
 * Gives the hooks their client.
 *
 * @module
 */
"use client"
// @ts-types="@types/react"
import { createContext, createElement, type ReactNode, use, useEffect, useMemo, useSyncExternalStore } from "react"
import { userLookups } from "../client/internals.ts"
import type { Connection, Controls } from "../client/types.ts"
import type { FirstAnswers } from "./FirstAnswers.ts"
import { type Page, pageOf } from "./Page.ts"
import type { Preloaded } from "./preload.ts"

/** The props of `SynodProvider`. */
export interface SynodProviderProps {
  /** What `createClient` has returned. Make it once, outside any component. */
  readonly client: Controls
  /** What `preload` has returned on the server. The hooks show it until their live answers come. Default: nothing. */
  readonly preloaded?: Preloaded | undefined
  readonly children?: ReactNode
}

/** What the hooks get from their provider. */
interface Provided {
  readonly page: Page
  readonly first: FirstAnswers
}

const SynodContext = createContext<Provided | undefined>(undefined)

const nothing: Preloaded = {}

/** Lets the components below it use the hooks. It neither opens nor closes the client. */
export const SynodProvider = ({ children, client, preloaded = nothing }: SynodProviderProps): ReactNode => {
  if (typeof client?.user?.subscribe !== "function") {
    throw new TypeError('SynodProvider needs the prop "client", with what createClient has returned')
  }
  const value = useMemo(() => {
    const page = pageOf(client)
    return { page, first: page.firstAnswersOf(preloaded) }
  }, [client, preloaded])
  // The answers belong to the user of this moment, even if no hook asks for a token until another has signed in.
  useEffect(() => void (value.first.claim().size > 0 && userLookups.get(client)?.()), [client, value])
  return createElement(SynodContext, { value }, children)
}

export const useProvided = (): Provided => {
  const provided = use(SynodContext)
  if (provided === undefined) throw new Error("Synod's hooks need a <SynodProvider client={…}> above their component")
  return provided
}

const onServer: Connection = { status: "idle", error: undefined, isOutdated: false }

/** The state of the client's connection. On a server it is "idle". */
export const useConnection = (): Connection => {
  const { get, subscribe } = useProvided().page.client.connection
  return useSyncExternalStore(subscribe, get, () => onServer)
}
