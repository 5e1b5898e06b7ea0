/**
 * Values that tell their listeners of changes.
 *
 * @module
 */
import type { Cancel } from "./Host.ts"
import type { Store } from "./types.ts"

/** Runs a page's own code. If that throws, the error is reported as uncaught, and the client goes on. */
const safely = (run: () => void): void => {
  try {
    run()
  } catch (error) {
    queueMicrotask(() => {
      throw error
    })
  }
}

export class Cell<A> implements Store<A> {
  /** Setting it tells nobody. */
  value: A
  /** One function may subscribe twice, so each listener has a wrapper. */
  protected readonly listeners: Set<() => void> = new Set()

  constructor(value: A) {
    this.value = value
  }

  readonly get = (): A => this.value

  readonly subscribe = (listener: () => void): Cancel => {
    const own = () => listener()
    this.listeners.add(own)
    this.listenersChanged()
    return () => void (this.listeners.delete(own) && this.listenersChanged())
  }

  set(value: A): void {
    this.value = value
    this.notify()
  }

  notify(): void {
    for (const listener of [...this.listeners]) if (this.listeners.has(listener)) safely(listener)
  }

  protected listenersChanged(): void {}
}

/** Gives the same object for the same name, for as long as anybody holds that object. */
export class Interned<A extends object> {
  private readonly known = new Map<string, WeakRef<A>>()
  private readonly registry = new FinalizationRegistry<string>((name) => {
    if (this.known.get(name)?.deref() === undefined) this.known.delete(name)
  })

  get(name: string, make: () => A): A {
    const known = this.known.get(name)?.deref()
    if (known !== undefined) return known
    const made = make()
    this.known.set(name, new WeakRef(made))
    this.registry.register(made, name)
    return made
  }
}
