/**
 * Keeps a handler or a job from ending its process. The next process would run the same work, and end too.
 *
 * @module
 */
import { builtin } from "../builtin.ts"
import { once } from "../memoize.ts"

interface Host {
  exit(...args: ReadonlyArray<unknown>): never
}

const hosts = once((): ReadonlyArray<Host> => {
  const { Deno }: { readonly Deno?: Host; readonly process?: object } = globalThis
  return Deno === undefined ? [builtin("node:process")] : [builtin("node:process"), Deno]
})

/** Makes `process.exit` and `Deno.exit` call `check` first, which may throw. Returns a function that undoes this. */
export const guardExits = (check: () => void): () => void => {
  const undo = hosts().map((host) => {
    const { exit } = host
    host.exit = (...args) => {
      check()
      return exit.apply(host, [...args])
    }
    return () => host.exit = exit
  })
  return () => undo.forEach((step) => step())
}
