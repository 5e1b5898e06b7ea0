/**
 * Node keeps a stack of the asynchronous callbacks that are running, and ends the process if a callback leaves another one on it.
 * A stop does that, since it skips `finally`. Only Node's private handler of uncaught exceptions can empty the stack.
 *
 * @module
 */
import { builtin } from "../builtin.ts"
import { unfinishedRuns } from "./runMicrotasks.ts"

const nothing = () => {}

/** No listener may hear of this, because nothing has failed. */
const emptyStack = (): void => {
  const process = builtin("node:process")
  const handle: unknown = Reflect.get(process, "_fatalException")
  if (typeof handle !== "function") return
  const { emit } = process
  Reflect.set(process, "emit", () => true)
  try {
    handle(new Error("a time limit has stopped a callback"))
  } finally {
    Reflect.set(process, "emit", emit)
  }
}

/** Returns a function that mends the stack after a stop. Deno needs none. */
export const markAsyncIds = (): () => void => {
  if ("Deno" in globalThis) return nothing
  const { executionAsyncId } = builtin("node:async_hooks")
  const [id, runs] = [executionAsyncId(), unfinishedRuns()]
  return () => {
    // Between two `nextTick` callbacks, a stop may leave an entry on the stack although the id is right.
    if (executionAsyncId() !== id || unfinishedRuns() !== runs) emptyStack()
  }
}
