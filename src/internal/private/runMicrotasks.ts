/**
 * Runs the waiting microtasks now, by parts of Deno and Node that they do not promise.
 *
 * @module
 */

interface Host {
  readonly Deno?: {
    readonly internal: symbol
    readonly [internal: symbol]: { readonly core?: { readonly runMicrotasks?: () => void } } | undefined
  }
  readonly process?: { readonly _tickCallback?: () => void }
}

const global: object = globalThis
const host: Host = global

/** Node's also runs the callbacks of `nextTick`. Within a microtask, neither runs any other. A web page has none. */
export const runMicrotasks: (() => void) | undefined = host.Deno === undefined
  ? host.process?._tickCallback
  : host.Deno[host.Deno.internal]?.core?.runMicrotasks
