/**
 * Catches a stop that no script catches, by a part of Deno that Deno does not promise.
 *
 * V8 lets no `catch` block see a stop. But if native code throws an error while a stop unwinds the stack, that error takes
 * its place. The deserializer of Deno 2.9.6 does so when the function that revives a host object gives no result.
 *
 * The stop has also left a mark on the nearest native caller, and the event loop ends the process if it finds one. So that
 * caller is a script, and the error clears the mark as it leaves the script.
 *
 * @module
 */

interface Core {
  readonly hostObjectBrand: symbol
  readonly serialize: (value: unknown) => Uint8Array
  readonly deserialize: (bytes: Uint8Array, options: { readonly deserializers: object }) => unknown
}

interface Deno {
  readonly internal: symbol
  readonly [internal: symbol]: { readonly core?: Partial<Core> } | undefined
}

/** Runs a function, which must not throw. Returns once it has ended, or was stopped. */
export type CatchStop = (run: () => void) => void

/** Makes such a function; `undefined` on any other host. */
export const makeCatchStop = (inScript: (run: () => void) => void): CatchStop | undefined => {
  const host: { readonly Deno?: object; readonly process?: object } = globalThis
  const deno = host.Deno as Deno | undefined
  const { deserialize, hostObjectBrand, serialize } = deno?.[deno.internal]?.core ?? {}
  if (deserialize === undefined || hostObjectBrand === undefined || serialize === undefined) return undefined
  const bytes = serialize({ [hostObjectBrand]: () => ({ type: "run" }) })
  return (run) => {
    const revive = () => {
      run()
      return {}
    }
    try {
      inScript(() => deserialize(bytes, { deserializers: { run: revive } }))
    } catch {
      // This was the stop.
    }
  }
}
