/**
 * Every part of Effect that Synod uses although Effect does not promise it. Each has a test by its name, which runs on the
 * oldest and the newest version that the package allows.
 *
 * @module
 */
import {
  Cause,
  Context,
  type Duration,
  Effect,
  Equal,
  Exit,
  type Fiber,
  Hash,
  HashMap,
  type HashSet,
  Metric,
  Predicate,
  Request,
  RequestResolver,
  Schedule,
  Scheduler,
  type SchemaAST,
  Tracer,
} from "effect"
import { violated } from "../invariant.ts"
import { once } from "../memoize.ts"

// ---------------------------------------------------------------------------------------------------------------------
// Finds the new entries in a version of Effect's HashMap or HashSet. Both are hash tries with a branching factor of 32,
// whose versions share nodes.

type Entry = readonly [key: unknown, value: unknown]

/**
 * The properties of a trie's node that are read here. A branch has children, and a bitmap if they are stored without
 * gaps.
 */
interface Node {
  readonly bitmap?: number
  readonly children?: ReadonlyArray<Node | undefined>
  /** Entries with the same hash. */
  readonly entries?: ReadonlyArray<Entry>
  readonly key?: unknown
  readonly value?: unknown
}

const slotsOf = ({ bitmap, children = [] }: Node): ReadonlyArray<Node | undefined> => {
  if (bitmap === undefined) return children
  let next = 0
  return Array.from({ length: 32 }, (_, slot) => (bitmap >>> slot & 1) === 0 ? undefined : children[next++])
}

function* unshared(now: Node | undefined, before: Node | undefined): Iterable<Entry> {
  if (now === undefined || now === before) return
  if (now.children === undefined) return yield* now.entries ?? ("key" in now ? [[now.key, now.value]] : [])
  // If both bitmaps are equal, the children line up.
  const isAligned = before?.children !== undefined && before.bitmap === now.bitmap
  const known = (isAligned ? before.children : before && slotsOf(before)) ?? []
  const children = isAligned ? now.children : slotsOf(now)
  for (let slot = 0; slot < children.length; slot++) {
    if (children[slot] !== known[slot]) yield* unshared(children[slot], known[slot])
  }
}

/** Effect's types do not include the root. If it is missing, all entries count as new. */
const rootOf = (map: HashMap.HashMap<unknown, unknown>): Node | undefined =>
  "_root" in map ? map._root as Node : undefined

/** The entries of `now` that are not in `before`, and perhaps a few others. The cost follows the difference. */
export const newEntries = (
  now: HashMap.HashMap<unknown, unknown>,
  before: HashMap.HashMap<unknown, unknown>,
): Iterable<Entry> => {
  const root = rootOf(now)
  return root === undefined ? now : unshared(root, rootOf(before))
}

/** Like `newEntries`, for the values of a set. */
export const newValues = (now: HashSet.HashSet<unknown>, before: HashSet.HashSet<unknown>): Iterable<unknown> => {
  const [map, known] = [mapOf(now), mapOf(before)]
  return map === undefined || known === undefined ? now : Array.from(newEntries(map, known), ([value]) => value)
}

/** A HashSet stores its values as the keys of a HashMap. */
const mapOf = (set: HashSet.HashSet<unknown>): HashMap.HashMap<unknown, unknown> | undefined =>
  "keyMap" in set && HashMap.isHashMap(set.keyMap) ? set.keyMap : undefined

// ---------------------------------------------------------------------------------------------------------------------
// Fibers, and the batches of a `RequestResolver`.

type AnyFiber = Fiber.Fiber<unknown, unknown>

/** The type of the `AsyncResource` in which a fiber resumes. */
export const fiberResource = "effect/Fiber"

const propertyOf = (owner: unknown, key: string): unknown => Predicate.hasProperty(owner, key) ? owner[key] : undefined

/** What a fiber will do once its present effect has ended, the outermost first. */
const frameOf = (fiber: AnyFiber, at: 0 | -1): unknown => {
  const stack = propertyOf(fiber, "_stack")
  return Array.isArray(stack) ? stack.at(at) : undefined
}

const args = "~effect/Effect/args"

const codeOf = (value: unknown): string | undefined => Predicate.isFunction(value) ? String(value) : undefined

const outermostFinalizer = (fiber: AnyFiber) => codeOf(propertyOf(frameOf(fiber, 0), "onExit"))

const canceller = (fiber: AnyFiber) => codeOf(propertyOf(propertyOf(frameOf(fiber, -1), args), args))

/** Effect hides batches in closures, so only the code of those tells them apart. A sample has it even after minifying. */
const sample = once(() => {
  let batch: string | undefined
  const resolver = RequestResolver.make<Request.Request<void>>(() =>
    Effect.withFiber((fiber) => {
      batch = outermostFinalizer(fiber)
      return Effect.never
    })
  )
  const caller = Effect.runFork(
    Effect.request(Request.of<Request.Request<void>>()(), RequestResolver.setDelayEffect(resolver, Effect.void)),
  )
  return { batch, request: canceller(caller) }
})

const unknownBatches = (): never => violated("this version of Effect runs batches in a way that Synod does not know")

/** Whether this very fiber runs a batch. False for its forks. */
export const runsBatch = (fiber: AnyFiber): boolean =>
  outermostFinalizer(fiber) === (sample().batch ?? unknownBatches())

/** Whether a fiber is suspended in `Effect.request`. Only supervisors ask, so this needs Effect 4.2. */
export const awaitsBatch = (fiber: AnyFiber): boolean => canceller(fiber) === (sample().request ?? unknownBatches())

/** Whether a fiber is running, or has called the code that is. A request that fills a batch runs it in that way. */
export const isRunning = (fiber: AnyFiber): boolean => propertyOf(fiber, "_running") === true

/** Whether a fiber has been told to stop. */
export const isInterrupted = (fiber: AnyFiber): boolean => propertyOf(fiber, "_interruptedCause") !== undefined

/** False for every fiber outside a batch, unless it has been given a scheduler, as those of a node have. */
export const mayBeInBatch = ({ context }: AnyFiber): boolean => context.mapUnsafe.has(Scheduler.Scheduler.key)

/** Effect starts a batch from within a caller, but without a parent, and in a new context that names a scheduler. */
export const startsBatch = (fiber: AnyFiber, starter: AnyFiber | undefined): boolean =>
  starter !== undefined && starter.context !== fiber.context && mayBeInBatch(fiber)

type Resolver = RequestResolver.RequestResolver<Request.Any>

/** How to wrap two functions of a resolver. */
type Wrappers = { readonly [Name in "preCheck" | "runAll"]: (given: Resolver[Name], self: Resolver) => Resolver[Name] }

/**
 * Wraps them in each resolver that is created from now on. Only a resolver sees who shares a batch, and Effect has no hook for
 * that. But its constructors assign the functions to objects of one prototype, so setters there can wrap them.
 */
export const wrapResolvers = (wrappers: Wrappers): void => {
  const prototype: object = Object.getPrototypeOf(RequestResolver.make(() => Effect.void))
  const intercept = <Name extends keyof Wrappers>(name: Name) => {
    // Another copy of Synod may have been here first.
    const earlier: ((given: unknown) => void) | undefined = Object.getOwnPropertyDescriptor(prototype, name)?.set
    function set(this: Resolver, given: Resolver[Name]): void {
      earlier?.call(this, given)
      const value = wrappers[name](earlier === undefined ? given : this[name], this)
      Object.defineProperty(this, name, { value, configurable: true, enumerable: true, writable: true })
    }
    Reflect.defineProperty(prototype, name, { configurable: true, set })
  }
  if (prototype === Object.prototype) return
  intercept("preCheck")
  intercept("runAll")
}

/** Changes the context of a fiber that has not run yet. */
export const provideToFiber = <I, S>(fiber: AnyFiber, key: Context.Key<I, S>, service: S): void =>
  fiber.setContext(Context.add(fiber.context, key, service))

// ---------------------------------------------------------------------------------------------------------------------
// The callbacks within a Schedule. Effect hides them in closures, so only the code around each tells them apart.

/** What a Schedule, or a part of it, answers: its output, and the pause. */
export type Decision = [output: unknown, pause: Duration.Duration]

/** A callback of `Schedule.tap`, `while`, `modifyDelay` or `map` that is about to be called. */
export interface ScheduleCallback {
  readonly kind: "tap" | "while" | "other"
  /** How the step of the Schedule that it wraps has ended. Only the callback of `map` also follows a failure. */
  readonly inner: Exit.Exit<Decision, unknown>
  /** Counts the step in its part of the Schedule, and calls it. The result gives that part's decision. */
  readonly run: () => Effect.Effect<Decision, unknown>
}

/** Takes the place of the callbacks, and hears of each failure between them, such as the end of a part. */
export interface ScheduleHooks {
  readonly onCallback: (callback: ScheduleCallback) => Effect.Effect<Decision, unknown>
  readonly onFailure: (cause: Cause.Cause<unknown>) => void
}

const evaluate = "~effect/Effect/evaluate"

/** The function that gets the value of `flatMap`, `tap` or `matchCauseEffect`. */
const continuationOf = (effect: unknown): unknown =>
  propertyOf(effect, "payload") ?? propertyOf(effect, "~effect/Effect/successCont")

/** A sample has that code even after minifying. */
const callbackKinds = once(() => {
  const codeIn = (schedule: Schedule.Schedule<unknown>) =>
    codeOf(continuationOf(Effect.runSync(Schedule.toStep(schedule))(0, undefined))) ??
      violated("this version of Effect builds Schedules in a way that Synod does not know")
  const inner = Schedule.spaced(0)
  return new Map<string | undefined, ScheduleCallback["kind"]>([
    [codeIn(Schedule.tap(inner, () => Effect.void)), "tap"],
    [codeIn(Schedule.while(inner, () => true)), "while"],
    [codeIn(Schedule.modifyDelay(inner, () => Effect.succeed(0))), "other"],
    [codeIn(Schedule.map(inner, () => 0)), "other"],
  ])
})

/** A primitive with a hook in place of its callback. Any other stays as it is. */
const hooked = (primitive: object, hooks: ScheduleHooks, tracer: Tracer.Tracer): object => {
  const onSuccess = continuationOf(primitive)
  const kind = callbackKinds().get(codeOf(onSuccess))
  if (kind === undefined) return primitive
  const onFailure = propertyOf(primitive, "onFailure") ?? propertyOf(primitive, "~effect/Effect/failureCont")
  // The code has shown that these are parts of a Schedule's step.
  const step = propertyOf(primitive, args) as Effect.Effect<Decision, unknown>
  const call = (next: unknown, given: unknown) => (next as (given: unknown) => Effect.Effect<Decision, unknown>)(given)
  const after = (inner: Exit.Exit<Decision, unknown>) => {
    if (Exit.isFailure(inner)) return call(onFailure, inner.cause)
    return kind === "tap" ? Effect.andThen(call(onSuccess, inner.value), inner) : call(onSuccess, inner.value)
  }
  return Effect.flatMap(
    Effect.exit(step),
    (inner) =>
      Exit.isFailure(inner) && onFailure === undefined
        ? inner
        : hooks.onCallback({ kind, inner, run: () => Effect.withTracer(after(inner), tracer) }),
  )
}

/** Runs a step of a Schedule with hooks. They do not concern the Effects of the callbacks themselves. */
export const withScheduleCallbacks = <A, E>(step: Effect.Effect<A, E>, hooks: ScheduleHooks): Effect.Effect<A, E> =>
  Effect.flatMap(Effect.tracer, (own) => {
    const context: Tracer.Tracer["context"] = (primitive, fiber) => {
      if (Exit.isExit(primitive) && Exit.isFailure(primitive)) hooks.onFailure(primitive.cause)
      // Every Effect is a primitive.
      return (hooked(primitive, hooks, own) as typeof primitive)[evaluate](fiber)
    }
    return Effect.withTracer(step, Tracer.make({ span: (options) => own.span(options), context }))
  })

// ---------------------------------------------------------------------------------------------------------------------
// Keys and tags.

/** Whether a key of a context is one of Effect's own. */
export const isKeyOfEffect = (key: string): boolean => /^[~@]?effect\//.test(key)

export const ParseOptions: Context.Key<unknown, SchemaAST.ParseOptions> = Context.Service("effect/rpc/Rpc/ParseOptions")

/** `Rpc.TracingEnabled`, without its default. Older versions of Effect lack it. */
export const TracingEnabled: Context.Key<unknown, string> = Context.Service("effect/rpc/Rpc/TracingEnabled")

/** The key of `RpcClient.CurrentHeaders`. Its module would load Effect's sockets, workers and HTTP client. */
export const currentHeadersKey = "effect/rpc/RpcClient/CurrentHeaders"

/** The key under which `RpcMiddleware.layerClient` provides the client's part of a middleware. */
export const clientKeyOf = (middleware: string): string => `${middleware}/Client`

/** Why the worker of a `PersistedQueue` could not decode an element, if that is how its attempt ended. */
export const undecodable = (cause: Cause.Cause<unknown>): Cause.Cause<unknown> | undefined => {
  const signal = cause.reasons.filter(Cause.isFailReason).map(({ error }) => error)
    .find(Predicate.isTagged("~effect/persistence/PersistedQueue/DeadLetter"))
  return Predicate.hasProperty(signal, "cause") && Cause.isCause(signal.cause) ? signal.cause : undefined
}

// ---------------------------------------------------------------------------------------------------------------------
// Effect's files in stack traces.

/** Matches a source file of Effect. Its folder is `effect` in `node_modules`, and `effect/4.2.1` in Deno's cache. */
export const effectFile: RegExp = /[\\/]effect[\\/](?:\d[^\\/]*[\\/])?(?:dist|src)[\\/](\S+?)\.[jt]s/

/** Whether Effect itself draws a random number, to give an object, a span or a runner its identity. */
export const isEffectIdentity = (stack: string): boolean =>
  stack.split("\n").some((frame) =>
    /^(Hash|encoding[\\/]Hex|cluster[\\/]Snowflake)$/.test(effectFile.exec(frame)?.[1] ?? "")
  )

// ---------------------------------------------------------------------------------------------------------------------
// What Effect keeps for the whole process, and puts back only in `finally` blocks. A time limit skips those.

/** The property of `globalThis` that holds the running fiber. */
const currentFiber = "~effect/Fiber/currentFiber"

/** The collections to which, or from which, a built-in method passes a probe. Effect has no other way to them. */
const holdersOf = (prototype: object, method: string, use: (probe: object) => void): ReadonlyArray<unknown> => {
  const [original, probe, holders] = [Reflect.get(prototype, method), {}, new Array<unknown>()]
  Reflect.set(prototype, method, function (this: unknown, ...args: ReadonlyArray<unknown>): unknown {
    const result: unknown = Reflect.apply(original, this, args)
    if (args[0] === probe || result === probe) holders.push(this)
    return result
  })
  try {
    use(probe)
  } finally {
    Reflect.set(prototype, method, original)
  }
  return holders
}

/** The objects that `Hash.hash` is in the middle of. One that stayed would have a wrong hash for good, and be missing from sets. */
const hashing = once(() => holdersOf(WeakSet.prototype, "add", Hash.hash).filter((it) => it instanceof WeakSet))

/** The pairs that `Equal.equals` is in the middle of. One that stayed would count as equal, and later pairs would never be freed. */
const comparing = once(() =>
  holdersOf(Array.prototype, "pop", (probe) => Equal.equals(probe, {}) && Equal.equals({}, probe)).filter(Array.isArray)
)

/** A WeakSet cannot be cleared, so it gets the methods of a new one. */
const empty = (set: WeakSet<object>): void => {
  const next = new WeakSet()
  Object.assign(set, { add: next.add.bind(next), delete: next.delete.bind(next), has: next.has.bind(next) })
}

/** A metric notes its attributes before it has found their series, and then never looks again. New attributes make it look. */
const renewMetricAttributes = (): boolean =>
  Reflect.deleteProperty(Metric.CurrentMetricAttributes, "~effect/Context/defaultValue")

/** Returns a function that puts all these back as they are now. `host` is `globalThis`. No hash or comparison may be under way. */
export const markGlobals = (host: object): () => void => {
  const fiber: unknown = Reflect.get(host, currentFiber)
  const stackLength: unknown = Reflect.get(Error, "stackTraceLimit")
  return () => {
    Reflect.set(host, currentFiber, fiber)
    Reflect.set(Error, "stackTraceLimit", stackLength)
    renewMetricAttributes()
    hashing().forEach(empty)
    for (const path of comparing()) path.length = 0
    // The end of an outermost comparison frees the pairs that it has seen.
    Equal.equals({}, {})
  }
}
