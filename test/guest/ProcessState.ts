/** Records what any code of a process can observe: globals, modules of Node and of Effect, listeners and settings. */
import { createHash } from "node:crypto"
import { builtinModules } from "node:module"
import process from "node:process"
import v8 from "node:v8"
import * as Effects from "effect"

const { Context, Effect, HashMap, RequestResolver, Schema } = Effects

/** Loading these prints a warning, or changes the process. */
const obsolete = /^(_|node:|sys$|domain$|punycode$|wasi$|repl$|constants$)/

/** Caches, and what `settings` records in a clearer way. */
const unrecorded = new Set([
  "~effect/Context/defaultValue",
  "moduleLoadList",
  "_cache",
  "_pathCache",
  "_events",
  "_eventsCount",
  "env",
])

const isObject = (value: unknown): value is object => Object(value) === value

/** A host replaces some getters with their values on first use. */
const loadLazily = (owner: object) => {
  for (const key of Object.keys(Object.getOwnPropertyDescriptors(owner))) {
    if (!["localStorage", "sessionStorage", "stdin", "location"].includes(key)) Reflect.get(owner, key)
  }
  return owner
}

// Deno links the prototypes of hashes when the first one is made.
createHash("sha256").update("").digest()

const roots = new Map<string, object>([
  ["globalThis", loadLazily(globalThis)],
  ...builtinModules.filter((name) => !obsolete.test(name))
    .map((name) => [`node:${name}`, process.getBuiltinModule(name)!] as const),
  ...Object.entries(Effects).map(([name, module]) => [`effect/${name}`, module] as const),
  // No export leads to these prototypes.
  ...Object.entries({
    resolvers: RequestResolver.make(() => Effect.void),
    fibers: Effect.runFork(Effect.void),
    effects: Effect.sync(() => {}),
    contexts: Context.empty(),
    HashMaps: HashMap.empty(),
    Schemas: Schema.Struct({}),
    generators: (function* () {})(),
    iterators: [].values(),
  }).map(([name, instance]) => [`the prototype of ${name}`, Object.getPrototypeOf(instance)] as const),
])

const compilesSchemas = () => {
  const original = Function
  let compiles = false
  globalThis.Function = new Proxy(original, { apply: (_, self, args) => (compiles = true, original.apply(self, args)) })
  Schema.decodeUnknownSync(Schema.Struct({ mine: Schema.String }))({ mine: "" })
  globalThis.Function = original
  return compiles
}

const settings = (): Array<[string, unknown]> => [
  ["whether Effect compiles every Schema", compilesSchemas()],
  ["V8's flags", v8.cachedDataVersionTag()],
  ["the working directory", process.cwd()],
  ["the umask", process.umask()],
  ["the title", process.title],
  ["the most listeners", process.getBuiltinModule("node:events").defaultMaxListeners],
  ...Object.entries(process.env).map(([name, value]): [string, unknown] => [`the variable ${name}`, value]),
  ...process.eventNames().map((
    name,
  ): [string, unknown] => [`listeners of ${String(name)}`, process.listenerCount(name)]),
]

/** Follows prototypes and functions to any depth, but data only a little way: deeper data belongs to somebody. */
const record = (): Map<string, unknown> => {
  const state = new Map(settings())
  const found = new Map([...roots].map(([path, root]) => [root, { path, depth: 0 }]))
  for (const [owner, { depth, path }] of found) {
    const follow = (name: string, value: unknown, isCode: boolean) => {
      state.set(`${path}.${name}`, value)
      if (!isObject(value) || found.has(value) || !(isCode || depth === 0)) return
      found.set(value, { path: `${path}.${name}`, depth: depth + 1 })
    }
    follow("__proto__", Object.getPrototypeOf(owner), true)
    state.set(`whether ${path} is extensible`, Object.isExtensible(owner))
    for (const key of Reflect.ownKeys(owner)) {
      if (typeof key === "string" && unrecorded.has(key)) continue
      const { get, set, value } = Reflect.getOwnPropertyDescriptor(owner, key) ?? {}
      if (set !== undefined) state.set(`the setter of ${path}.${String(key)}`, set)
      if (get !== undefined) state.set(`the getter of ${path}.${String(key)}`, get)
      else follow(String(key), value, key === "prototype" || typeof value === "function")
    }
  }
  return state
}

/** Returns a function that names what has changed since its previous call. */
export const watchProcess = (): () => ReadonlyArray<string> => {
  let before = record()
  return () => {
    const [earlier, now] = [before, before = record()]
    const names = new Set([...earlier.keys(), ...now.keys()])
    const changed = [...names].filter((name) => !Object.is(earlier.get(name), now.get(name)))
    return changed.filter((name) =>
      !changed.some((parent) => name.includes(`${parent}.`) || name.includes(`${parent} is`))
    )
  }
}
