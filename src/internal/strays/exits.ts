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

/** Nothing can stop an `exit` that was imported by name. Once that has told its listeners, the process must end. */
let isExiting = false

/** Lets such an `exit` pass all guards, and tells `onExit` of it. Returns a function that undoes this. */
export const hearExits = (onExit?: () => void): () => void => {
  const listener = (): void => {
    isExiting = true
    onExit?.()
  }
  const process = builtin("node:process").on("exit", listener)
  return () => void process.off("exit", listener)
}

/** The check for a handler. */
export const refuseExit = (): never => {
  throw new Error("a handler may not end its process; throw an error in place of the call of exit")
}

/** Makes `process.exit` and `Deno.exit` call `check` first, which may throw. Returns a function that undoes this. */
export const guardExits = (check: () => void): () => void => {
  const undo = hosts().map((host) => {
    const { exit } = host
    host.exit = (...args) => {
      if (!isExiting) check()
      return exit.apply(host, [...args])
    }
    return () => host.exit = exit
  })
  return () => undo.forEach((step) => step())
}
