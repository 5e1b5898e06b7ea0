/**
 * Modules of Node, for files that a bundler may put into a web page. Bundlers refuse an import of one, even if the page
 * never runs the code that uses it.
 *
 * @module
 */

interface Modules {
  readonly "node:async_hooks": typeof import("node:async_hooks")
  readonly "node:buffer": typeof import("node:buffer")
  readonly "node:crypto": typeof import("node:crypto")
  readonly "node:events": typeof import("node:events")
  readonly "node:fs": typeof import("node:fs")
  readonly "node:http": typeof import("node:http")
  readonly "node:inspector": typeof import("node:inspector")
  readonly "node:process": typeof import("node:process")
  readonly "node:timers": typeof import("node:timers")
  readonly "node:tls": typeof import("node:tls")
  readonly "node:util": typeof import("node:util")
  readonly "node:v8": typeof import("node:v8")
  readonly "node:vm": typeof import("node:vm")
  readonly "node:worker_threads": typeof import("node:worker_threads")
  readonly "node:zlib": typeof import("node:zlib")
}

interface Host {
  readonly process?: { readonly getBuiltinModule?: (name: string) => object | undefined }
}

const { process }: Host = globalThis

/** Whether the program runs on Deno or Node. */
export const hasBuiltins: boolean = process?.getBuiltinModule !== undefined

const missing = (name: string): object =>
  new Proxy({}, {
    get: (_, member) =>
      function () {
        throw new Error(`this part of Synod runs only on Deno or Node: it needs ${String(member)} of ${name}`)
      },
  })

const loaded: Partial<Record<keyof Modules, object>> = {}

/** A module of Node. In a browser, its functions throw. */
export const builtin = <Name extends keyof Modules>(name: Name): Modules[Name] =>
  (loaded[name] ??= process?.getBuiltinModule?.(name) ?? missing(name)) as Modules[Name]
