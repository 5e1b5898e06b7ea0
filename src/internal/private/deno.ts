/**
 * A part of Deno that Synod uses although Deno does not promise it: the variables of the asynchronous context.
 *
 * @module
 */
import { builtin } from "../builtin.ts"

/** The values of all asynchronous variables. One of them is the resource whose scope the program is in. */
type Variables = Record<string, unknown>

interface Deno {
  readonly internal: symbol
  readonly [internal: symbol]:
    | { readonly core?: { readonly getAsyncContext?: () => Variables | undefined } }
    | undefined
}

const host: { readonly Deno?: object; readonly process?: object } = globalThis
const deno = host.Deno as Deno | undefined
const read = deno?.[deno.internal]?.core?.getAsyncContext
const hooks = builtin("node:async_hooks")

/** Finds the one variable that entering a resource sets. */
const keyOfResource = (read: () => Variables | undefined): string | undefined => {
  const outside = read()
  const inside = new hooks.AsyncResource("synod/Probe").runInAsyncScope(read)
  const changed = Object.keys({ ...inside }).filter((key) => inside?.[key] !== outside?.[key])
  return changed.length === 1 ? changed[0] : undefined
}

const key = read && keyOfResource(read)

/** Whether `releaseSuspensions` has anything to do on this host. */
export const keepsSuspensions: boolean = key !== undefined

/**
 * Frees the memory of a fiber's earlier suspensions. Call it right after the fiber has resumed.
 *
 * Each time a fiber suspends, Effect creates an `AsyncResource` to resume it in the same context. On Deno 2.9.6 each
 * resource keeps alive the one in whose scope it was made. So a fiber keeps all of them for as long as it lives: 450 bytes
 * per suspension, measured. This breaks the chain. The fiber keeps what `AsyncLocalStorage` holds.
 */
export const releaseSuspensions = (): void => {
  const variables = read?.()
  // Deno has copied the variables for the scope of this resource, so no other code sees the change.
  if (key !== undefined && variables !== undefined) variables[key] = undefined
}
