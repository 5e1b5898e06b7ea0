/**
 * What a command of Synod does about the code of its program. The process is Synod's own, so it need not know whose error it catches.
 *
 * @module
 */
import { Effect, type Scope } from "effect"
import { InvariantViolation } from "../invariant.ts"
import { addFallback, type Blame, currentBlame } from "./blame.ts"
import { catchStrays, isError, logStray } from "./catching.ts"
import { guardExits, hearExits, refuseExit } from "./exits.ts"
import { sharedHooks } from "./sharedHooks.ts"
import { traceCallbacks } from "./tracing.ts"

const sources = import.meta.url.replace(/internal\/strays\/ownProcess\.[jt]s$/, "")

/** After an exception in Synod's own code, its state is in doubt. In a bundle, all code looks like that. */
const mayBeOfSynod = (error: unknown): boolean =>
  isError(error) && (error instanceof InvariantViolation || String(error.stack).includes(sources))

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
  [catchStrays, logUnblamed, traceCallbacks, refuseExits],
  { discard: true },
)
