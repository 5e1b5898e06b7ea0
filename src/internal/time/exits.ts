/**
 * Keeps a handler from ending its process. The next leader would run the same message, and end too.
 *
 * @module
 */
import { builtin } from "../builtin.ts"
import { once } from "../memoize.ts"

const refuse = (): never => {
  throw new Error("a handler may not end its process; throw an error in place of the call of exit")
}

const hosts = once((): ReadonlyArray<object> => {
  const { Deno }: { readonly Deno?: object; readonly process?: object } = globalThis
  return Deno === undefined ? [builtin("node:process")] : [builtin("node:process"), Deno]
})

/** Makes `process.exit` and `Deno.exit` throw. Returns a function that undoes this. */
export const refuseExits = (): () => void => {
  const own = hosts().map((host): unknown => Reflect.get(host, "exit"))
  for (const host of hosts()) Reflect.set(host, "exit", refuse)
  return () => hosts().forEach((host, at) => Reflect.set(host, "exit", own[at]))
}
