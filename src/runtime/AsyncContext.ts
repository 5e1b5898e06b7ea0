/**
 * Keeps the host's asynchronous context from filling the memory.
 *
 * Each time a fiber suspends, Effect creates an `AsyncResource` to resume the fiber in the same context. On Deno 2.9.6
 * each resource keeps alive the one in whose scope it was made. A fiber therefore keeps all of them for as long as it
 * lives: 450 bytes per suspension, measured. `releaseAsyncResources` breaks that chain. A program
 * with only one context has nothing to restore, and saves time if it leaves the context altogether.
 *
 * @module
 */

type Method = (this: unknown, ...args: ReadonlyArray<unknown>) => unknown

interface Prototype {
  runInAsyncScope: Method
}

/** The values of all asynchronous variables. One of them is the resource whose scope the program is in. */
type Variables = Record<string, unknown>

interface Deno {
  readonly internal: symbol
  readonly [internal: symbol]:
    | { readonly core?: { readonly getAsyncContext?: () => Variables | undefined } }
    | undefined
}

interface Host {
  readonly Deno?: object
  readonly process?: { readonly getBuiltinModule?: (name: string) => object | undefined }
}

interface Hooks {
  readonly AsyncResource: { new (type: string): Prototype; readonly prototype: Prototype }
}

const host: Host = globalThis
const hooks = host.process?.getBuiltinModule?.("node:async_hooks") as Hooks | undefined
const prototype = hooks?.AsyncResource.prototype

const runInPlace: Method = (run, self, ...args) => Reflect.apply(run as Method, self, args)

/** Deno has no public way to read the variables. */
const deno = host.Deno as Deno | undefined
const read = deno?.[deno.internal]?.core?.getAsyncContext

/** Finds the one variable that entering a resource sets. */
const keyOfResource = (read: () => Variables | undefined): string | undefined => {
  const outside = read()
  let changed: ReadonlyArray<string> = []
  const compare = () => changed = Object.entries(read() ?? {}).flatMap(([key, it]) => it === outside?.[key] ? [] : key)
  if (hooks !== undefined) new hooks.AsyncResource("synod/Probe").runInAsyncScope(compare)
  return changed.length === 1 ? changed[0] : undefined
}

/** The host's own method. */
const original = prototype?.runInAsyncScope

/**
 * Makes Deno forget a fiber's resource once the fiber has resumed, for the rest of this process. Fibers keep what
 * `AsyncLocalStorage` holds, and other resources are not affected. Does nothing on other hosts.
 */
export const releaseAsyncResources = (): void => {
  if (original === undefined || read === undefined || prototype?.runInAsyncScope !== original) return
  const key = keyOfResource(read)
  if (key === undefined) return
  prototype.runInAsyncScope = function (run, self, ...args) {
    if ((this as { readonly type?: string }).type !== "effect/Fiber") return original.call(this, run, self, ...args)
    return original.call(this, () => {
      // Deno has just copied the variables for this scope, so nobody else sees the change.
      const variables = read()
      if (variables) variables[key] = undefined
      return runInPlace(run, self, ...args)
    })
  }
}

/** Runs `body`, which must be synchronous, while `AsyncResource` does not switch contexts. */
export const withoutAsyncContext = <A>(body: () => A): A => {
  if (prototype === undefined) return body()
  const { runInAsyncScope } = prototype
  prototype.runInAsyncScope = runInPlace
  try {
    return body()
  } finally {
    prototype.runInAsyncScope = runInAsyncScope
  }
}

/**
 * Stops `AsyncResource` from switching contexts, for the rest of this process. That saves a little time whenever a
 * fiber resumes. Do not use it with `AsyncLocalStorage`: fibers would lose what it holds.
 */
export const leaveAsyncContext = (): void => {
  if (prototype !== undefined) prototype.runInAsyncScope = runInPlace
}
