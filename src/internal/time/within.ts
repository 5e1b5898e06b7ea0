/**
 * Stops synchronous code that runs for too long.
 *
 * @module
 */
import { Option, Predicate } from "effect"
import { builtin, hasBuiltins } from "../builtin.ts"
import { once } from "../once.ts"

/** Only a script can have a timeout. This one calls whatever function its context holds. */
const caller = once(() => {
  const { createContext, Script } = builtin("node:vm")
  const [script, holder] = [new Script("holder.run()"), { run: () => {} }]
  const context = createContext({ holder })
  return (run: () => void, timeout: number): void => {
    holder.run = run
    script.runInContext(context, { timeout, displayErrors: false })
  }
})

/**
 * Returns the result of a function, or nothing if the engine had to stop it. Then none of its `catch` and `finally` blocks has
 * run, so discard whatever it was changing. Each call starts a thread. In a web page there is no limit.
 */
export const within = <A>(limitMs: number, run: () => A): Option.Option<A> => {
  if (!hasBuiltins) return Option.some(run())
  let result = Option.none<A>()
  try {
    caller()(() => result = Option.some(run()), Math.min(Math.ceil(limitMs), 2 ** 31 - 1))
  } catch (error) {
    if (!Predicate.hasProperty(error, "code") || error.code !== "ERR_SCRIPT_EXECUTION_TIMEOUT") throw error
  }
  return result
}
