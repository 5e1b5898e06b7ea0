/**
 * Runs the waiting microtasks now, using private functions of Deno and Node.
 *
 * @module
 */

interface Host {
  readonly Deno?: {
    readonly internal: symbol
    readonly [internal: symbol]: { readonly core?: { readonly runNextTicks?: () => void } } | undefined
  }
  readonly process?: { readonly _tickCallback?: () => void }
}

const global: object = globalThis
const host: Host = global

/** It also runs `nextTick` callbacks. It runs no microtasks when called from one, and browsers lack it. */
export const runMicrotasks: (() => void) | undefined = host.Deno === undefined
  ? host.process?._tickCallback
  : host.Deno[host.Deno.internal]?.core?.runNextTicks
