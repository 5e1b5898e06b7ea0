/**
 * Says who has caused an error that escapes from a handler or a job: a promise that it forgets to await, or a throw in one of its
 * callbacks. The host's asynchronous context carries the answer.
 *
 * A promise has the context in which it fails, which may be that of a connection pool. So an error may have no known cause.
 *
 * @module
 */
import type { AsyncLocalStorage } from "node:async_hooks"
import { builtin } from "../builtin.ts"

/** Takes an error that has escaped. */
export type Blame = (error: unknown) => void

let storage: AsyncLocalStorage<Blame | undefined> | undefined

/** Until this is called, no code has a blame. */
export const trackBlames = (): void => void (storage ??= new (builtin("node:async_hooks").AsyncLocalStorage)())

/** Who gets the errors that escape from the running code. */
export const currentBlame = (): Blame | undefined => storage?.getStore()

/** Runs a function whose escaping errors go to `blame`, or to nobody. On Deno, each change of the blame copies the context. */
export const withBlame = <A>(blame: Blame | undefined, run: () => A): A =>
  storage === undefined || storage.getStore() === blame ? run() : storage.run(blame, run)

/** Goes back to an earlier blame after a time limit has stopped `withBlame` half way. */
export const restoreBlame = (blame: Blame | undefined): void => storage?.enterWith(blame)

/** Finds the blame for an error that has come without one. */
export type Fallback = (error: unknown, isRejection: boolean) => Blame | undefined

const fallbacks = new Set<Fallback>()

/** Returns a function that removes it again. A later fallback goes first. */
export const addFallback = (fallback: Fallback): () => void => {
  fallbacks.add(fallback)
  return () => void fallbacks.delete(fallback)
}

/** Who gets an error that has just escaped. */
export const blameFor = (error: unknown, isRejection: boolean): Blame | undefined =>
  currentBlame() ?? Array.from(fallbacks, (find) => find(error, isRejection)).findLast(Boolean)
