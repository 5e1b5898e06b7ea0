/** A program whose job has the bugs that a test names. */
import { spawn } from "node:child_process"
import { createReadStream } from "node:fs"
import { Socket } from "node:net"
import { setInterval, setTimeout as setNodeTimeout } from "node:timers"
import { Effect, Layer, Result, Schema } from "effect"
import { Rpc, RpcGroup, RpcMiddleware } from "effect/rpc"
import { Actor, Job } from "@synod/synod"
import { main } from "@synod/synod/cli"
import process, { exit } from "node:process"

const fail = (text: string) => {
  throw new Error(text)
}

const revoked = () => {
  const { proxy, revoke } = Proxy.revocable({}, {})
  revoke()
  return proxy
}

/** A pool fails its promises in a context of its own. */
const pooled: Array<(error: Error) => void> = []

/** A connection calls back in a context of its own. */
const replies: Array<() => void> = []

/** A queue runs the next task in the context of the one that ends. */
const queued: Array<() => void> = []

const bugs: Record<string, (text: string) => unknown> = {
  promise: (text) => void Promise.resolve(text).then(fail),
  pool: () => void new Promise((_, reject) => pooled.push(reject)),
  bare: () => void Promise.reject(Object.create(null)),
  symbol: () => void Promise.reject(Symbol()),
  revoked: () => void Promise.reject(revoked()),
  unreadable: () => void Promise.reject(Object.defineProperty(new Error(), "message", { get: () => fail("getter") })),
  thrown: () =>
    setTimeout(() => {
      throw revoked()
    }),
  connection: (text) => replies.push(() => fail(text)),
  kept: (text) => {
    const error = new Error(text)
    replies.push(() => {
      throw error
    })
  },
  misuse: () => replies.push(() => Actor.make("", undefined as never)),
  timeout: (text) => setTimeout(fail, 1, text),
  quits: () => setTimeout(() => process.exit(1), 1),
  immediate: (text) => setImmediate(fail, text),
  imported: (text) => setNodeTimeout(fail, 1, text),
  signal: (text) => AbortSignal.timeout(1).addEventListener("abort", () => fail(text)),
  socket: (text) => new Socket().setTimeout(1, () => fail(text)),
  pipe: (text) => spawn("echo").stdout.on("data", () => fail(text)),
  blocks: () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0),
  event: (text) => createReadStream(`/no/such/${text}`),
}

const Task = Job.make("Task", {
  payload: Schema.String,
  timeout: Number(process.env.TIMEOUT_MS ?? 60_000),
  run: Effect.fnUntraced(function* (text, { attempt }) {
    yield* Effect.log(`attempt ${attempt} at ${text}`)
    if (text === "exits") return exit(1)
    if (text === "exits with 0") return exit(0)
    if (text === "exits by process") return process.exit(1)
    if (text === "exits by Deno") return yield* Effect.tryPromise(() => Promise.resolve(3).then(Deno.exit))
    if (text === "moves") return process.chdir("test/actors/jobs")
    if (text === "queues") return void queued.push(() => void Promise.resolve(text).then(fail))
    if (text === "innocent") return yield* Effect.andThen(Effect.sync(() => queued.pop()?.()), Effect.sleep(100))
    if (text === "exits in a timer") return yield* Effect.callback(() => void setTimeout(() => process.exit(1), 1))
    if (text === "hangs") bugs.blocks?.(text)
    if (text === "hangs later") return void setTimeout(() => bugs.blocks?.(text), 1)
    if (text === "quick" || attempt > 1) return
    yield* Effect.sleep(1)
    bugs[text]?.(text)
    if (text !== "waits") return yield* Effect.never
    return yield* Effect.callback<never>((_, signal) => signal.addEventListener("abort", () => fail(text)))
  }),
})

const payload = { text: Schema.String.check(Schema.isPattern(/^(\w+\s?)*$/)) }

class Anybody extends RpcMiddleware.Service<Anybody>()("Anybody") {}
const Door = Actor.make("Door", { rpcs: RpcGroup.make(Rpc.make("Knock")).middleware(Anybody) })
const door = Actor.implement(Door, {
  open: true,
  uses: process.env.OPEN === "with jobs" ? [Task] : [],
  handlers: { Knock: () => Effect.void },
}).provide(Layer.succeed(Anybody, (next) => next))

export const Boss = Actor.make("Boss", {
  rpcs: RpcGroup.make(Rpc.make("Give", { payload }), Rpc.make("Slip", { payload })),
})

const boss = Actor.implement(Boss, {
  uses: [Task],
  handlers: {
    Give: ({ text }) => text.startsWith("handler ") ? Boss.send().Slip({ text: text.slice(8) }) : Task.enqueue(text),
    Slip: ({ text }) => Effect.sync(() => void bugs[text]?.(text)),
  },
  onResult: { Task: ({ payload, result }) => Effect.log(`${payload}: ${Result.merge(result)?.message ?? "done"}`) },
})

if (import.meta.main) {
  setInterval(() => pooled.pop()?.(new Error("the pool has closed")), 50).unref()
  setInterval(() => replies.pop()?.(), 50).unref()
  // An exception in Synod's own code.
  process.on("SIGWINCH", () => setTimeout(Actor.make as unknown as () => void, 1))
  if (process.env.LISTENS) {
    process.on("uncaughtException", () => process.exit(1))
    process.on("unhandledRejection", (reason) => fail(`${reason}`))
  }
  if (process.env.OWN_PORT) Deno.listen({ hostname: "127.0.0.1", port: Number(process.env.OWN_PORT) })
  main({ services: process.env.OPEN ? [boss, door] : [boss] })
}
