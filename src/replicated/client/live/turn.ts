/**
 * Lets the readers of live queries have a turn.
 *
 * @module
 */
import { Predicate } from "effect"
import type { Timers } from "../../../internal/time/Timers.ts"

const isInHiddenTab = (): boolean => {
  const document: unknown = Reflect.get(globalThis, "document")
  return Predicate.hasProperty(document, "hidden") && document.hidden === true
}

/**
 * Calls back in a later task, and returns a function that cancels that. A hidden tab delays timers by up to a minute, but not
 * messages.
 */
export const afterTurn = (after: Timers["after"], then: () => void): () => void => {
  if (!isInHiddenTab()) return after(1, then)
  const { port1, port2 } = new MessageChannel()
  const cancel = () => {
    port1.removeEventListener("message", ring)
    port1.close()
  }
  const ring = () => {
    cancel()
    then()
  }
  port1.addEventListener("message", ring)
  port1.start()
  port2.postMessage(undefined)
  return cancel
}
