/**
 * Clients of the key-value store. They read, write, swap and delete a few keys, and move on to new keys later.
 *
 * @module
 */
import { Clock, Effect, Exit, Fiber, Random, Stream } from "effect"
import { type Models, Recorder } from "../checking/mod.ts"
import { type Expectation, KeyValue, watchKeys } from "../../services/keyvalue/mod.ts"
import { monotonicMs } from "../../internal/time/monotonicMs.ts"
import { type Account, uncontradicted } from "./contradictions.ts"
import { judge } from "./keyValueVerdict.ts"
import { onlyCluster, type Start, timeout, together } from "./Load.ts"
import { type Failure, outcomeOf } from "./outcome.ts"
import { agree } from "./replicas.ts"
import * as Workers from "./Workers.ts"

type Input = Models.KeyValueInput
type Output = Models.KeyValueOutput
type Store = Effect.Success<typeof KeyValue.client>

/** How many keys are used at a time, and for how many operations. Short histories per key are quick to check. */
const keysAtOnce = 4
const operationsTogether = 800

/** How long the watch may take to deliver the last change. */
const watchTimeout = "30 seconds"

const prefix = "chaos/"

/** The key that is written last, to end the watch. */
const lastKey = `${prefix}last`

const expecting = (value: string | null): Expectation => value === null ? { exists: false } : { value }

/** Runs an operation, and returns the output that the model expects. Adds what the answer says of a write to `accounts`. */
const perform = (store: Store, input: Input, accounts: Array<Account>): Effect.Effect<Output, Failure> => {
  const key = input.name
  const written = <A>(value: string, output: A) => ({ revision }: { readonly revision: number }) => {
    accounts.push({ key, value, modRevision: revision })
    return output
  }
  switch (input._tag) {
    case "Get":
      return Effect.map(store.Get({ key }), (entry) => {
        if (entry !== null) accounts.push(entry)
        return entry?.value ?? null
      })
    case "Put":
      return Effect.map(store.Put({ key, value: input.value }), written(input.value, null))
    case "Delete":
      return Effect.map(store.Delete({ key }), ({ deleted }) => deleted)
    case "CompareAndSwap":
      return store.CompareAndSwap({ key, value: input.value, expected: expecting(input.expected) }).pipe(
        Effect.map(written(input.value, true)),
        Effect.catchTag("CompareFailed", () => Effect.succeed(false)),
      )
    case "Append":
      return Effect.die(new Error("the store does not append"))
  }
}

/** Draws the next operation on a key, given the value that was last seen there. */
const draw = Effect.fnUntraced(function* (name: string, value: string, expected: string | null) {
  const chance = yield* Random.next
  const input: Input = chance < 0.4
    ? { _tag: "Get", name }
    : chance < 0.7
    ? { _tag: "Put", name, value }
    : chance < 0.95
    ? { _tag: "CompareAndSwap", name, expected, value }
    : { _tag: "Delete", name }
  return input
})

/** Starts the clients, and a watch of all changes. */
export const start: Start = Effect.fnUntraced(function* (options) {
  const { connect, violated } = options
  const { all: urls, alone, correct } = options.urlsOf(onlyCluster)
  const clock = yield* Clock.Clock
  const nowMs = () => monotonicMs(clock)
  const recorder = new Recorder<Input, Output>()
  const lastSeen = new Map<string, string | null>()
  const accounts: Array<Account> = []
  let drawn = 0

  const ask = Effect.fnUntraced(function* (process: string, store: Store, input: Input) {
    recorder.invoked(process, input, nowMs())
    const exit = yield* Effect.exit(perform(store, input, accounts))
    if (Exit.isSuccess(exit)) {
      recorder.returned(process, exit.value, nowMs())
      if (input._tag === "Get" && typeof exit.value !== "boolean") lastSeen.set(input.name, exit.value)
      return "answered"
    }
    const outcome = outcomeOf(exit, violated)
    if (outcome === "unknown") recorder.unknown(process, nowMs())
    else recorder.failed(process, nowMs())
    return outcome
  })

  const changes: Array<string> = []
  const watching = yield* watchKeys({ prefix }, { from: 1 }).pipe(
    Stream.takeUntil((change) => change._tag === "Put" && change.entry.key === lastKey),
    Stream.runForEach((change) =>
      Effect.sync(() => {
        if (change._tag !== "Put" || change.entry.key === lastKey) return
        changes.push(change.entry.value)
        accounts.push(change.entry)
      })
    ),
    Effect.provide(connect(urls, timeout)),
    Effect.forkScoped,
  )
  const workers = yield* Workers.start(options, urls, alone, (client) =>
    Effect.gen(function* () {
      const store = yield* KeyValue.client
      const number = drawn++
      const epoch = Math.floor(number / operationsTogether)
      const name = `${prefix}${epoch}/${yield* Random.nextIntBetween(0, keysAtOnce, { halfOpen: true })}`
      return yield* ask(`client ${client}`, store, yield* draw(name, `${client}.${number}`, lastSeen.get(name) ?? null))
    }))

  /** Reads every key once more and records it. `found` lacks the keys that got no answer. */
  const readAll = Effect.gen(function* () {
    const store = yield* KeyValue.client
    const names = new Set(recorder.history.flatMap((event) => event._tag === "Invoked" ? [event.input.name] : []))
    const found = new Map<string, string | null>()
    for (const name of names) {
      if ((yield* ask("reader", store, { _tag: "Get", name })) === "answered") {
        found.set(name, lastSeen.get(name) ?? null)
      }
    }
    return { names, found }
  })

  return {
    ...workers,
    seen: () => ({ history: recorder.history, changes }),
    judge: Effect.gen(function* () {
      const { found, names } = yield* readAll
      const store = yield* KeyValue.client
      yield* Effect.ignore(store.Put({ key: lastKey, value: "" }))
      const watched = yield* Effect.exit(Effect.timeout(Fiber.join(watching), watchTimeout))
      const unanswered = [...names].filter((name) => !found.has(name))
      const verdict = judge({
        history: recorder.history,
        found: new Map([...found].flatMap(([name, value]) => value === null ? [] : [[name, value] as const])),
        unanswered,
        changes,
        watched,
        isSame: yield* agree(connect, correct, prefix),
      })
      return together([verdict, uncontradicted(accounts)])
    }).pipe(Effect.provide(connect(urls, timeout))),
  }
})
