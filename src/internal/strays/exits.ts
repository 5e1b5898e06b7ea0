/**
 * Keeps a handler or a job from ending its process. The next process would run the same work, and end too.
 *
 * @module
 */
import { builtin } from "../builtin.ts"
import { once } from "../memoize.ts"
import { unlessReadOnly } from "../unlessReadOnly.ts"

type End = (...args: ReadonlyArray<never>) => unknown

/** Where a function is that ends the process. */
interface Place {
  readonly get: () => End | undefined
  readonly set: (end: End) => void
}

/** Deno's global `close` is such a function too, and code calls that when it has forgotten to define its own. */
const places = once((): ReadonlyArray<Place> => {
  const process: { exit: End } = builtin("node:process")
  const host: { readonly Deno?: { exit: End }; readonly process?: object; close?: End } = globalThis
  const { Deno } = host
  const ofNode: Place = { get: () => process.exit, set: unlessReadOnly((end) => process.exit = end) }
  return Deno === undefined ? [ofNode] : [
    ofNode,
    { get: () => Deno.exit, set: unlessReadOnly((end) => Deno.exit = end) },
    { get: () => host.close, set: unlessReadOnly((end) => host.close = end) },
  ]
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
  const undo = places().map(({ get, set }) => {
    const end = get()
    if (typeof end !== "function") return () => {}
    set((...args) => {
      if (!isExiting) check()
      return end(...args)
    })
    return () => set(end)
  })
  return () => undo.forEach((step) => step())
}
