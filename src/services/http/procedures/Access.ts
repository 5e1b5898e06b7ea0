/**
 * Who may reach a service by HTTP, and what its middleware learns about them.
 *
 * @module
 */
import { Context } from "effect"
import type * as Rpc from "effect/rpc/Rpc"
import type { Any } from "../../../replicated/machine/Service.ts"
import type { HeaderFields } from "../../../replicated/wire/http.ts"
import type { Caller } from "../../../replicated/wire/Caller.ts"
import { root } from "./Offer.ts"

/** How the node's port has let a request in. */
export interface Access {
  /** Stands for the address of a caller who needed no token, although the node has one. */
  readonly guest?: string | undefined
  /** Whether the header `Authorization` holds a token of the node. */
  readonly showsToken?: boolean | undefined
}

/** That of the current request. Default: the node has no token. */
export const Access: Context.Reference<Access> = Context.Reference<Access>("@synod/synod/services/http/Access", {
  defaultValue: () => ({}),
})

/** The caller of a request. Only middleware gets the headers, and never the node's token. */
export const callerOf = (rpc: Rpc.AnyWithProps, { guest, showsToken }: Access, headers: HeaderFields): Caller => {
  if (rpc.middlewares.size === 0) return { guest }
  const shown = Object.entries(headers).filter(([name]) => showsToken !== true || name !== "authorization")
  return { guest, headers: Object.fromEntries(shown) }
}

const ofService = new RegExp(`^${root}/([^/]+)/[^/]+$`)

const decoded = (text: string): string | undefined => {
  try {
    return decodeURIComponent(text)
  } catch {
    return undefined
  }
}

/** Whether a path leads to a service that is open to callers without the node's token. */
export const isOpen = (services: ReadonlyArray<Any>, path: string): boolean => {
  const [, escaped] = ofService.exec(path) ?? []
  const name = escaped && decoded(escaped)
  return services.some((service) => service.open === true && service.name === name)
}
