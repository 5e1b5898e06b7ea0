/**
 * Catches every use of real time, randomness and promises while a simulated world runs, and of real time and randomness
 * while an explored role takes a step.
 *
 * A world runs synchronously, so it can replace the globals of the process while it runs. Two uses escape the traps: a
 * function that a library saved when it was loaded (`const { now } = Date`), and the continuation of an `async`
 * function that nobody awaits.
 *
 * @module
 */
import { Context, Result } from "effect"
import { effectFile, isEffectIdentity } from "../../internal/private/effect.ts"
import { RealWorld } from "./SimulationError.ts"

const useClock = "read the time from Effect's Clock or DateTime.now, or in a role with `yield* now`"
const useSleep = "wait with Effect.sleep"
const useRandom = "use Effect's Random, or in a role `yield* randomInt(bound)`"
const useEffect = "write it as an Effect; a simulated program cannot await anything outside its world"

/** Forbidden globals, by path, and what to use instead. */
type Refused = ReadonlyArray<readonly [path: string, cure: string]>

const readings: Refused = [
  ["Date.now", useClock],
  ["performance.now", useClock],
  ...["instant", "zonedDateTimeISO", "plainDateTimeISO", "plainDateISO", "plainTimeISO"].map((reading) =>
    [`Temporal.Now.${reading}`, useClock] as const
  ),
  ["process.hrtime.bigint", useClock],
  ["process.hrtime", useClock],
  ["crypto.getRandomValues", useRandom],
  ["crypto.randomUUID", useRandom],
]

const waits: Refused = [
  ["setTimeout", useSleep],
  ["setInterval", useSleep],
  ["setImmediate", "yield with Effect.yieldNow"],
  ["queueMicrotask", "yield with Effect.yieldNow"],
  ["process.nextTick", "yield with Effect.yieldNow"],
  ["fetch", useEffect],
]

/** The functions that take a locale, each with the position of that argument. */
const localized: ReadonlyArray<readonly [path: string, position: number]> = [
  ["String.prototype.localeCompare", 1],
  ...[
    ...["LowerCase", "UpperCase"].map((form) => `String.prototype.toLocale${form}`),
    ...["Number", "BigInt", "Date"].map((type) => `${type}.prototype.toLocaleString`),
    ...["Date", "Time"].map((part) => `Date.prototype.toLocale${part}String`),
    ...["DateTime", "List", "Number", "RelativeTime"].map((what) => `Intl.${what}Format`),
    ...["Collator", "PluralRules", "Segmenter"].map((name) => `Intl.${name}`),
  ].map((path) => [path, 0] as const),
]

/** A property of an object, as it was before the world ran. */
interface Original {
  readonly owner: object
  readonly key: string
  readonly descriptor: PropertyDescriptor
}

const isObject = (value: unknown): value is object =>
  (typeof value === "object" && value !== null) || typeof value === "function"

/** Finds where a global is defined, possibly on a prototype. Returns `undefined` if the host does not have it. */
const find = (path: string): Original | undefined => {
  const keys = path.split(".")
  const key = keys.pop() ?? ""
  let owner: unknown = keys.reduce<unknown>(
    (value, name) => isObject(value) ? Reflect.get(value, name) : value,
    globalThis,
  )
  while (isObject(owner)) {
    const descriptor = Object.getOwnPropertyDescriptor(owner, key)
    if (descriptor !== undefined) return { owner, key, descriptor }
    owner = Object.getPrototypeOf(owner)
  }
}

const ownFolder = new URL(".", import.meta.url).pathname

/** The stack frame of the program itself: the first one outside this folder and Effect. */
const callerIn = (stack: string): string =>
  stack.split("\n").slice(1).map((line) => line.trim())
    .find((frame) => !frame.includes(ownFolder) && !effectFile.test(frame) && !frame.includes("<anonymous>")) ??
    "in Effect.promise or the like"

/** Receives what the traps catch. */
export interface TrapListener {
  /** Called for each use. The program also gets an exception, but may swallow it. */
  readonly caught: (use: RealWorld) => void
  /** A number from 0 (inclusive) to 1 (exclusive), for Effect's own use. */
  readonly identity: () => number
}

type Function = (...args: Array<unknown>) => unknown
type Handler = ProxyHandler<Function>

/** The traps for one synchronous part of a world's run. */
class Traps {
  readonly #listener: TrapListener
  readonly #originals: Array<Original> = []
  /** Code that prints for the program may use the real world. */
  #printing = false

  constructor(listener: TrapListener) {
    this.#listener = listener
  }

  set(): void {
    for (const [path, trap] of this.forReadings(Object.keys(console))) this.#replace(path, trap)
    for (const [path, cure] of waits) this.#replace(path, this.#refuse(path, cure))
    this.#replace("Promise.prototype.then", this.#then())
  }

  /** The traps for time and randomness, which these methods of the console may still use. */
  *forReadings(printers: ReadonlyArray<string>): Generator<readonly [path: string, trap: Handler]> {
    for (const [path, cure] of readings) yield [path, this.#refuse(path, cure)]
    yield ["Math.random", this.#random()]
    yield ["Date", this.#date()]
    for (const method of printers) yield [`console.${method}`, this.#print()]
  }

  /** These traps only report, and let the call go on. */
  setForLocale(): void {
    for (const [path, position] of localized) {
      const checked = (args: Array<unknown>) => {
        if (args[position] === undefined) {
          this.#note(`the machine's locale in ${path}`, 'name a locale, such as "en-US"')
        }
        return args
      }
      this.#replace(path, {
        apply: (target, self, args) => Reflect.apply(target, self, checked(args)),
        construct: (target, args, newTarget) => Reflect.construct(target, checked(args), newTarget),
      })
    }
  }

  unset(): void {
    for (const { descriptor, key, owner } of this.#originals.reverse()) Object.defineProperty(owner, key, descriptor)
  }

  #replace(path: string, trap: Handler): void {
    const original = find(path)
    if (original === undefined) return
    const { descriptor, key, owner } = original
    const value = Reflect.get(owner, key)
    if (typeof value !== "function") return
    this.#originals.push(original)
    Object.defineProperty(owner, key, {
      value: new Proxy(value, trap),
      writable: true,
      configurable: true,
      enumerable: descriptor.enumerable ?? false,
    })
  }

  /** Reports a use of the real world. */
  #note(what: string, cure: string): RealWorld {
    const use = new RealWorld({ what, where: callerIn(new Error().stack ?? ""), cure })
    this.#listener.caught(use)
    return use
  }

  #refuse(what: string, cure: string): Handler {
    return {
      apply: (target, self, args) => {
        if (this.#printing) return Reflect.apply(target, self, args)
        throw this.#note(what, cure)
      },
    }
  }

  #random(): Handler {
    return {
      apply: (target) => {
        if (this.#printing) return target()
        if (isEffectIdentity(new Error().stack ?? "")) return this.#listener.identity()
        throw this.#note("Math.random", useRandom)
      },
    }
  }

  /** `Date` without arguments reads the clock and is refused. With arguments, and as a class, it works as usual. */
  #date(): Handler {
    return {
      ...this.#refuse("Date()", useClock),
      construct: (target, args, newTarget) => {
        if (args.length === 0 && !this.#printing) throw this.#note("new Date()", useClock)
        return Reflect.construct(target, args, newTarget)
      },
    }
  }

  /**
   * Returns a promise that never settles. Throwing here would only create another rejected promise, which nobody would
   * handle.
   */
  #then(): Handler {
    return {
      apply: (then, promise, args) => {
        if (this.#printing) return Reflect.apply(then, promise, args)
        this.#note("Promise.prototype.then", useEffect)
        Reflect.apply(then, promise, [() => {}, () => {}])
        return new Promise(() => {})
      },
    }
  }

  #print(): Handler {
    return {
      apply: (target, self, args) => {
        const outer = this.#printing
        this.#printing = true
        try {
          return Reflect.apply(target, self, args)
        } finally {
          this.#printing = outer
        }
      },
    }
  }
}

/** Runs `body`, which must be synchronous, and returns its first use of the machine's locale. */
export const localeUsedBy = (body: () => void): RealWorld | undefined => {
  let first: RealWorld | undefined
  const traps = new Traps({ caught: (use) => first ??= use, identity: () => 0 })
  try {
    traps.setForLocale()
    body()
    return first
  } finally {
    traps.unset()
  }
}

/** Traps for time and randomness only. They are built once, so that it is cheap to set them for each step of a role. */
export class StepTraps {
  readonly #swaps: Array<{ owner: Record<string, unknown>; key: string; trap: Function; real: unknown }> = []
  readonly #uses: Array<RealWorld> = []

  constructor() {
    const traps = new Traps({ caught: (use) => this.#uses.push(use), identity: Math.random })
    for (const [path, handler] of traps.forReadings(["log", "debug", "info", "warn", "error"])) {
      const original = find(path)
      if (original?.descriptor.writable !== true) continue
      const { descriptor: { value: real }, key, owner } = original
      this.#swaps.push({ owner: Object(owner), key, trap: new Proxy(real, handler), real })
    }
  }

  /** Runs `body`, which must be synchronous. Throws if it used the real world, even if it caught the trap's error. */
  run<A>(body: () => A): A {
    for (const swap of this.#swaps) {
      swap.real = swap.owner[swap.key]
      swap.owner[swap.key] = swap.trap
    }
    const result = Result.try(body)
    for (const { key, owner, real } of this.#swaps) owner[key] = real
    const [use] = this.#uses.splice(0)
    if (use !== undefined) throw new Error(`it used ${use.what} ${use.where}; ${use.cure}`)
    return Result.getOrThrow(result)
  }
}

/** Hears when a fiber uses the real world. Default: nothing does, and such a use ends the run. */
export const OnRealWorld: Context.Reference<TrapListener["caught"] | undefined> = Context.Reference<
  TrapListener["caught"] | undefined
>(
  "synod/simulation/OnRealWorld",
  { defaultValue: () => undefined },
)

let runningWorlds = 0

/** False in a callback from the real world, since those come between the steps of a simulated one. */
export const areTrapsSet = (): boolean => runningWorlds > 0

/** Runs `body`, which must be synchronous, with the traps set. Removes them however it ends. */
export const withTraps = <A>(listener: TrapListener, body: () => A): A => {
  const traps = new Traps(listener)
  try {
    runningWorlds++
    traps.set()
    return body()
  } finally {
    runningWorlds--
    traps.unset()
  }
}
