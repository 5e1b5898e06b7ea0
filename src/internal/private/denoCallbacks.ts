/**
 * Parts of Deno that Synod uses although Deno does not promise them: the fields in which its timers keep their callbacks, and the
 * function that sets up each emitter. Replacing the global `setTimeout` would miss whoever imports it from `node:timers`.
 *
 * @module
 */
import { builtin } from "../builtin.ts"

export type Callback = (this: unknown, ...args: ReadonlyArray<unknown>) => unknown
type Wrap = (callback: Callback) => Callback

const isCallback = (value: unknown): value is Callback => typeof value === "function"

const intercept = (timer: Disposable, field: string, wrap: Wrap): () => void => {
  const prototype: object = Object.getPrototypeOf(timer)
  timer[Symbol.dispose]()
  Object.defineProperty(prototype, field, {
    configurable: true,
    set(this: object, given: unknown) {
      const value = isCallback(given) ? wrap(given) : given
      Object.defineProperty(this, field, { value, configurable: true, enumerable: true, writable: true })
    },
  })
  return () => void Reflect.deleteProperty(prototype, field)
}

/** Wraps the callback of each timeout, interval and immediate as it is set. Returns the functions that end this. */
export const wrapTimers = (wrap: Wrap): ReadonlyArray<() => void> => {
  const { setImmediate, setTimeout } = builtin("node:timers")
  return [intercept(setTimeout(() => {}), "_onTimeout", wrap), intercept(setImmediate(() => {}), "_onImmediate", wrap)]
}

/** Wraps `emit` of each emitter as it is made. Returns the function that ends this. */
export const wrapEmitters = (wrap: Wrap): () => void => {
  const { EventEmitter } = builtin("node:events")
  const original: Callback = Reflect.get(EventEmitter, "init")
  function init(this: object, ...args: ReadonlyArray<unknown>): unknown {
    const prototype: { readonly emit: Callback } = Object.getPrototypeOf(this)
    const value = wrap(prototype.emit)
    if (value !== prototype.emit && "emit" in this && !Object.hasOwn(this, "emit")) {
      Object.defineProperty(this, "emit", { value, configurable: true, writable: true })
    }
    return Reflect.apply(original, this, args)
  }
  Reflect.set(EventEmitter, "init", init)
  return () => {
    if (Reflect.get(EventEmitter, "init") === init) Reflect.set(EventEmitter, "init", original)
  }
}
