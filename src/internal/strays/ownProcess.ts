/**
 * Keeps a command of Synod alive when its program throws. The process belongs to Synod, so it need not know whose error it catches.
 *
 * @module
 */
import { Effect, type Scope } from "effect"
import { InvariantViolation } from "../invariant.ts"
import { addFallback, type Blame, currentBlame } from "./blame.ts"
import { catchStrays, isError, logStray } from "./catching.ts"
import { guardExits, hearExits, refuseExit } from "./exits.ts"
import { bypassListeners } from "./listeners.ts"
import { sharedHooks } from "./sharedHooks.ts"
import { traceCallbacks } from "./tracing.ts"

const sources = import.meta.url.replace(/internal\/strays\/ownProcess\.[jt]s$/, "")

/** A line of a stack that names a file outside Synod, its host and any package. In a bundle, there is none. */
const isOfProgram = (line: string): boolean =>
  /^\s+at .*[\\/]/.test(line) && !line.includes(sources) && !/[\\/](node_modules|npm)[\\/]|[( ](node|ext):/.test(line)

/** After an exception in Synod's own code, its state is in doubt. With the program on the stack, Synod was only its caller or its library. */
const mayBeOfSynod = (error: unknown): boolean => {
  if (!isError(error)) return false
  const stack = String(error.stack)
  return error instanceof InvariantViolation || (stack.includes(sources) && !stack.split("\n").some(isOfProgram))
}

const logUnblamed = Effect.gen(function* () {
  const run = Effect.runForkWith(yield* Effect.context<never>())
  const log: Blame = (error) => run(logStray(error, "a handler, a job or middleware"))
  const add = Effect.sync(() =>
    addFallback((error, isRejection) => isRejection || !mayBeOfSynod(error) ? log : undefined)
  )
  yield* Effect.acquireRelease(add, (remove) => Effect.sync(remove))
})

const refuseExits = sharedHooks(() => [hearExits(), guardExits(() => currentBlame() && refuseExit())])

/** Until the scope closes, no error of the program ends the process, and no callback of a handler can call `exit`. */
export const containProgram: Effect.Effect<void, never, Scope.Scope> = Effect.all(
  [catchStrays, logUnblamed, traceCallbacks, bypassListeners, refuseExits],
  { discard: true },
)
