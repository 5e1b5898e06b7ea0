/**
 * Keeps a handler or a job from ending its process. The next process would run the same work, and end too.
 *
 * @module
 */
import { Predicate } from "effect"
import { builtin } from "../builtin.ts"
import { once } from "../memoize.ts"

/** The functions that end the process. Deno's global `close` is one, and code calls that when it has forgotten to define its own. */
const exits = once((): ReadonlyArray<readonly [host: object, name: string]> => {
  const { Deno }: { readonly Deno?: object; readonly process?: object } = globalThis
  const ofNode = [builtin("node:process"), "exit"] as const
  return Deno === undefined ? [ofNode] : [ofNode, [Deno, "exit"], [globalThis, "close"]]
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

/** Makes those functions call `check` first, which may throw. Returns a function that undoes this. */
export const guardExits = (check: () => void): () => void => {
  const undo = exits().map(([host, name]) => {
    const exit: unknown = Reflect.get(host, name)
    if (!Predicate.isFunction(exit)) return () => {}
    Reflect.set(host, name, (...args: ReadonlyArray<unknown>): unknown => {
      if (!isExiting) check()
      return Reflect.apply(exit, host, args)
    })
    return () => Reflect.set(host, name, exit)
  })
  return () => undo.forEach((step) => step())
}
