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

const run: (() => void) | undefined = host.Deno === undefined
  ? host.process?._tickCallback
  : host.Deno[host.Deno.internal]?.core?.runNextTicks

/** How many calls of `runMicrotasks` have begun and not ended. One that is stopped never ends. */
let unfinished = 0

export const unfinishedRuns = (): number => unfinished

/** It also runs `nextTick` callbacks. It runs no microtasks when called from one, and does nothing in a browser. */
export const runMicrotasks = (): void => {
  unfinished++
  try {
    run?.()
  } finally {
    unfinished--
  }
}
