/** A check for each private part of Effect and Deno that Synod uses. They need no test runner, so any Effect can run them. */
import process from "node:process"
import assert from "node:assert/strict"
import { AsyncLocalStorage, AsyncResource, executionAsyncResource } from "node:async_hooks"
import { Socket } from "node:net"
import { runInNewContext } from "node:vm"
import {
  Cause,
  Context,
  Duration,
  Effect,
  Equal,
  Exit,
  Fiber,
  Hash,
  HashMap,
  HashSet,
  Layer,
  Metric,
  Request,
  RequestResolver,
  Schedule,
  Schema,
  Scope,
} from "effect"
import { PersistedQueue } from "effect/persistence"
import { Rpc, RpcClient, RpcMiddleware } from "effect/rpc"
import { keepsSuspensions, releaseSuspensions } from "../../src/internal/private/deno.ts"
import { makeCatchStop } from "../../src/internal/private/denoStops.ts"
import { wrapEmitters, wrapTimers } from "../../src/internal/private/denoCallbacks.ts"
import * as Private from "../../src/internal/private/effect.ts"
import { runMicrotasks } from "../../src/internal/private/runMicrotasks.ts"
import { within } from "../../src/internal/time/timeLimit.ts"
import { nameOf } from "../../src/model/storable/declarations.ts"

const numbers = Array.from({ length: 2000 }, (_, at) => at)

/** Asks a resolver. `look` gets the fiber of the batch, and that of its caller. */
const inBatch = <A>(
  look: (batch: Fiber.Fiber<unknown, unknown>, caller: Fiber.Fiber<unknown, unknown>) => A,
  size = 2,
) =>
  Effect.runPromise(Effect.withFiber((caller) => {
    const resolver = RequestResolver.make<Request.Request<A>>(([entry]) =>
      Effect.withFiber((batch) => Request.succeed(entry, look(batch, caller)))
    )
    return Effect.request(Request.of<Request.Request<A>>()(), RequestResolver.batchN(resolver, size))
  }))

/** Stops a function by a time limit, once it has reached the call of its argument. */
const stopIn = (run: (hang: () => never) => unknown) => {
  let hasReached = false
  const hang = () => {
    for (;;) hasReached = true
  }
  for (let limitMs = 1; !hasReached; limitMs *= 2) within(limitMs, () => run(hang))
}

/** `{ part: 1 }`, after a function has been stopped while it read that field. */
const stoppedIn = (use: (value: object) => unknown) => {
  let read = () => 1
  const value = Object.defineProperty({}, "part", { enumerable: true, get: () => read() })
  stopIn((hang) => (read = hang, use(value)))
  read = () => 1
  return value
}

const afterSuspension = <A>(look: () => A) => Effect.runPromise(Effect.map(Effect.yieldNow, look))

/** The cause with which a queue ends the attempt of a store that offers it these elements in turn. */
const causeOfTaking = Effect.fnUntraced(function* (...elements: Array<unknown>) {
  let cause: Cause.Cause<unknown> = Cause.empty
  const note = (exit: Exit.Exit<unknown, unknown>) => Effect.sync(() => Exit.isFailure(exit) && (cause = exit.cause))
  const take = () => Effect.map(Effect.addFinalizer(note), () => ({ id: "a", attempts: 1, element: elements.shift() }))
  const store = Layer.succeed(PersistedQueue.PersistedQueueStore, { take } as never)
  const queue = yield* Effect.provide(
    PersistedQueue.make({ name: "queue", schema: Schema.String }),
    Layer.provide(PersistedQueue.layer, store),
  )
  yield* queue.take(() => Effect.void)
  return cause
})

const stackOfRandom = (draw: () => unknown) => {
  const { random } = Math
  let stack = ""
  Math.random = () => (stack = `${new Error().stack}`, random())
  draw()
  Math.random = random
  return stack
}

export const privateParts: Record<string, () => unknown> = {
  "Effect: the nodes of a HashMap": () => {
    const before = HashMap.fromIterable(numbers.map((at) => [at, at]))
    const news = [...Private.newEntries(HashMap.set(before, 7, -1), before)]
    assert(news.length < 10 && news.some(([key, value]) => key === 7 && value === -1))
    assert.equal([...Private.newEntries(before, HashMap.empty())].length, numbers.length)
  },
  "Effect: the HashMap in a HashSet": () => {
    const before = HashSet.fromIterable(numbers)
    const news = [...Private.newValues(HashSet.add(before, -1), before)]
    assert(news.length < 10 && news.includes(-1))
  },
  "Effect: the names of its Schemas": () => {
    const { Chunk, HashMap, HashSet, Option, ReadonlyMap, ReadonlySet, String } = Schema
    const generic = Object.entries<(...parts: [Schema.String, Schema.String]) => Schema.Top>({
      Chunk,
      HashMap,
      HashSet,
      Option,
      ReadonlyMap,
      ReadonlySet,
    })
    for (const [name, make] of generic) assert.equal(nameOf(make(String, String).ast), `effect/schema/${name}`)
    for (const name of ["DateTimeUtc", "Json", "MutableJson", "Uint8Array"] as const) {
      assert.equal(nameOf(Schema[name].ast), `effect/schema/${name}`)
    }
  },
  "Effect: the callbacks of a Schedule": () => {
    const seen: Array<unknown> = []
    const schedule = Schedule.during(0).pipe(
      Schedule.tap(({ attempt }) => Effect.sync(() => seen.push(attempt))),
      Schedule.while(() => true),
      Schedule.modifyDelay(() => Effect.succeed(7)),
      Schedule.map(() => "mapped"),
    )
    const step = Effect.runSync(Schedule.toStep(schedule))
    const onCallback: Private.ScheduleHooks["onCallback"] = ({ kind, run }) => (seen.push(kind), run())
    const at = (nowMs: number) => Private.withScheduleCallbacks(step(nowMs, null), { onCallback, onFailure() {} })
    assert.deepEqual(Effect.runSync(at(0)), ["mapped", Duration.millis(7)])
    assert.equal(Effect.runSync(Effect.flip(at(1))).value, "mapped")
    assert.deepEqual(seen, ["tap", 1, "while", "other", "other", "other"])
  },
  "Effect: the type of a fiber's AsyncResource": async () => {
    // Once this process has made a client, a fiber no longer shows its resource.
    const [{ prototype }, types] = [AsyncResource, new Set<unknown>()]
    const { runInAsyncScope } = prototype
    prototype.runInAsyncScope = function (...args) {
      types.add(Reflect.get(this, "type"))
      return Reflect.apply(runInAsyncScope, this, args)
    }
    await afterSuspension(() => {}).finally(() => prototype.runInAsyncScope = runInAsyncScope)
    assert(types.has(Private.fiberResource))
  },
  "Effect: the constructor of resolvers": () => {
    const prototype = Object.getPrototypeOf(RequestResolver.make(() => Effect.void))
    const [before, assigned] = [Object.getOwnPropertyDescriptors(prototype), new Array<string>()]
    Private.wrapResolvers({
      preCheck: (given) => (assigned.push("preCheck"), given),
      runAll: (given) => (assigned.push("runAll"), given),
    })
    RequestResolver.make(() => Effect.void)
    for (const name of assigned) Reflect.deleteProperty(prototype, name)
    Object.defineProperties(prototype, before)
    assert.deepEqual(assigned, ["preCheck", "runAll"])
  },
  "Effect: the stack of a batch": async () =>
    assert.deepEqual(await inBatch((...both) => both.map(Private.runsBatch)), [true, false]),
  "Effect: the stack of a fiber that waits for a batch": async () => {
    if (!("withSupervisor" in Effect)) return
    assert.deepEqual(await inBatch((...both) => both.map(Private.awaitsBatch)), [false, true])
    assert(!Private.awaitsBatch(Effect.runFork(Effect.callback(() => Effect.sync(() => {})))))
  },
  "Effect: the flag of a running fiber": async () => {
    const isCallerRunning = (size: number) => inBatch((_, caller) => Private.isRunning(caller), size)
    assert.deepEqual([await isCallerRunning(1), await isCallerRunning(2)], [true, false])
  },
  "Effect: the interruption of a fiber": () => {
    const fiber = Effect.runFork(Effect.uninterruptible(Effect.callback(() => {})))
    assert(!Private.isInterrupted(fiber))
    fiber.interruptUnsafe()
    assert(Private.isInterrupted(fiber))
  },
  "Effect: the scheduler in the context of a batch": async () =>
    assert.deepEqual(
      await inBatch((batch, caller) => [Private.startsBatch(batch, caller), Private.mayBeInBatch(caller)]),
      [true, false],
    ),
  "Effect: setting the context of a fiber": () => {
    const Name = Context.Reference("Name", { defaultValue: () => "none" })
    const named = Effect.withFiber((fiber) => (Private.provideToFiber(fiber, Name, "ada"), Name))
    assert.equal(Effect.runSync(named), "ada")
  },
  "Effect: the prefix of its keys": () => {
    for (const { key } of [Scope.Scope, RpcClient.CurrentHeaders, Layer.CurrentMemoMap]) {
      assert(Private.isKeyOfEffect(key))
    }
  },
  "Effect: the keys of Rpc's annotations and headers": () => {
    assert.equal(Private.ParseOptions.key, Rpc.ParseOptions.key)
    assert.equal(Private.currentHeadersKey, RpcClient.CurrentHeaders.key)
    if ("TracingEnabled" in Rpc) assert.equal(Private.TracingEnabled.key, Rpc.TracingEnabled.key)
  },
  "Effect: the key of a client's middleware": async () => {
    class Auth extends RpcMiddleware.Service<Auth>()("Auth") {}
    const layer = RpcMiddleware.layerClient(Auth, ({ next, request }) => next(request))
    const context = await Effect.runPromise(Effect.scoped(Layer.build(layer)))
    assert(context.mapUnsafe.has(Private.clientKeyOf(Auth.key)))
  },
  "Effect: the tag of a queue's dead letter": async () => {
    const cause = Private.undecodable(await Effect.runPromise(causeOfTaking(1, "one")))
    assert.match(Cause.pretty(cause ?? Cause.empty), /Expected string/)
  },
  "Effect: the names of its files in a stack": () => {
    assert(Private.isEffectIdentity(stackOfRandom(() => Hash.random({}))))
    assert(!Private.isEffectIdentity(stackOfRandom(() => Effect.runSync(Effect.sync(() => Math.random())))))
  },
  "Effect: its current fiber, after a stop": () => {
    const fiber = Fiber.getCurrent()
    stopIn((hang) => Effect.runSync(Effect.sync(hang)))
    assert.equal(Fiber.getCurrent(), fiber)
  },
  "Effect: its changes to Error.stackTraceLimit, after a stop": () => {
    const { stackTraceLimit } = Error
    stopIn((hang) => (Error.stackTraceLimit = 0, hang()))
    assert.equal(Error.stackTraceLimit, stackTraceLimit)
  },
  "Effect: the objects that Hash is visiting, after a stop": () => {
    assert(HashSet.has(HashSet.make<Array<object>>({ part: 1 }), stoppedIn(Hash.hash)))
  },
  "Effect: the pairs that Equal is comparing, after a stop": () => {
    const other = { part: 2 }
    assert(!Equal.equals(stoppedIn((value) => Equal.equals(value, other)), other))
  },
  "Effect: the attributes that a metric has noted, after a stop": () => {
    const plain = Metric.counter("stopped")
    for (const metric of [plain, Metric.withAttributes(plain, { kind: "wrapped" })]) {
      let attributes = {}
      stopIn((hang) => {
        attributes = Context.get(Context.empty(), Metric.CurrentMetricAttributes)
        Object.defineProperty(attributes, "part", { enumerable: true, configurable: true, get: hang })
        metric.updateUnsafe(1, Context.empty())
      })
      Reflect.deleteProperty(attributes, "part")
      metric.updateUnsafe(2, Context.empty())
      assert.equal(metric.valueUnsafe(Context.empty()).count, 2)
    }
  },
  "Deno: a deserializer that catches a stop": () => {
    const catchStop = makeCatchStop((run) => runInNewContext("run()", { run }))
    assert(catchStop !== undefined)
    let hasGoneOn = false
    stopIn((hang) => {
      hasGoneOn = false
      catchStop(hang)
      hasGoneOn = true
    })
    assert(hasGoneOn)
  },
  "Deno: microtasks on demand": async () => {
    const hasRun = await new Promise((resolve) =>
      setImmediate(() => {
        queueMicrotask(() => process.nextTick(() => resolve(true)))
        runMicrotasks()
        resolve(false)
      })
    )
    assert(hasRun)
  },
  "Deno: the callbacks of timers": async () => {
    const undos = wrapTimers((callback) => () => callback("wrapped"))
    const fired = [new Promise((resolve) => setTimeout(resolve)), new Promise((resolve) => setImmediate(resolve))]
    for (const undo of undos) undo()
    assert((await Promise.all(fired)).every((value) => value === "wrapped"))
  },
  "Deno: the setup of emitters": () => {
    const undo = wrapEmitters(() => () => "wrapped")
    const socket = new Socket()
    undo()
    assert.deepEqual([socket.emit("unheard"), new Socket().emit("unheard")], ["wrapped", false])
  },
  "Deno: the variables of the asynchronous context": async () => {
    assert(keepsSuspensions)
    const storage = new AsyncLocalStorage<string>()
    const afterRelease =
      () => (releaseSuspensions(), [executionAsyncResource() instanceof AsyncResource, storage.getStore()])
    assert.deepEqual(await storage.run("kept", () => afterSuspension(afterRelease)), [false, "kept"])
  },
}
