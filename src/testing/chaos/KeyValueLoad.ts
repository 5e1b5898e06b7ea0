/**
 * Clients of the key-value store, and the checks of what they observed. They read, write, swap and delete a few keys,
 * and move on to new keys later.
 *
 * @module
 */
import { Cause, Clock, Effect, Exit, Fiber, Random, Stream } from "effect"
import { monotonicMs } from "../../internal/time/monotonicMs.ts"
import type { InvalidUrls } from "../../replicated/client/mod.ts"
import { type Entry, type Expectation, KeyValue, watchKeys } from "../../services/keyvalue/mod.ts"
import { format, History, Linearizability, Models, Recorder, RestartHistory, SessionHistory } from "../checking/mod.ts"
import {
  combineVerdicts,
  type Connect,
  type Failure,
  holdsUnless,
  onlyCluster,
  outcomeOf,
  type Start,
  startWorkers,
  timeout,
  undecided,
  type Verdict,
} from "./Load.ts"

/** What an answer or a watch has said about one write. No two writes have the same value. */
type WriteReport = Pick<Entry, "value"> & Partial<Entry>

/** Checks that all reports of a write agree on its key and revisions. Linearizability looks only at values. */
export const uncontradicted = (reports: ReadonlyArray<WriteReport>): Verdict => {
  const said = new Map<string, unknown>()
  const violations = reports.flatMap(({ value, ...fields }) =>
    Object.entries(fields).flatMap(([field, now]) => {
      const subject = `the ${field} of the write of "${value}"`
      if (!said.has(subject)) said.set(subject, now)
      return said.get(subject) === now ? [] : [`${subject} was reported as ${said.get(subject)} and as ${now}`]
    })
  )
  return holdsUnless(violations, "all answers about a write agree")
}

/** How long the last node may take to catch up. */
const catchUpTimeout = "20 seconds"

/** How often to compare the nodes. */
const interval = "200 millis"

/** Everything that one node holds under a prefix, as a single text. If the node does not answer, returns the error. */
const heldBy = (connect: Connect, url: string, prefix: string) =>
  Effect.gen(function* () {
    const { Range } = yield* KeyValue.stale
    const texts: Array<string> = []
    let from: string | null = prefix
    while (from !== null) {
      const { value }: { readonly value: { readonly entries: ReadonlyArray<Entry>; readonly next: string | null } } =
        yield* Range({ prefix, from })
      texts.push(...value.entries.map((entry) => JSON.stringify(entry)))
      from = value.next
    }
    return texts.join("\n")
  }).pipe(
    Effect.provide(connect([url], timeout)),
    Effect.catchTag(["LimitExceeded", "Rejected", "TokenRefused", "Unavailable"], ({ message }) =>
      Effect.succeed(`${url}: ${message}`)),
  )

/** Waits until all nodes hold the same data under a prefix. Returns `false` if that takes too long. */
export const agree = (
  connect: Connect,
  urls: ReadonlyArray<string>,
  prefix: string,
): Effect.Effect<boolean, InvalidUrls> => {
  const isSame = Effect.map(
    Effect.forEach(urls, (url) => heldBy(connect, url, prefix)),
    (held) => new Set(held).size === 1,
  )
  return Effect.repeat(Effect.delay(isSame, interval), { until: (isSame) => isSame }).pipe(
    Effect.timeoutOrElse({ duration: catchUpTimeout, orElse: () => Effect.succeed(false) }),
  )
}

/** The verdict on the result of `agree`. */
export const sameData = (isSame: boolean): Verdict =>
  holdsUnless(
    isSame ? [] : ["the nodes hold different data, although nobody writes any more"],
    "all nodes hold the same data",
  )

type Seen = History.History<Models.KeyValueInput, Models.KeyValueOutput>

/** Everything that was observed. */
export interface Evidence {
  readonly history: Seen
  /** The values that the keys had after the restart of all nodes. */
  readonly found: ReadonlyMap<string, string>
  /** Keys that could not be read after the restart. */
  readonly unanswered: ReadonlyArray<string>
  /** The values written, as a watch reported them. Each value is written at most once, by one operation. */
  readonly changes: ReadonlyArray<string>
  /** How the watch ended. */
  readonly watched: Exit.Exit<void, { readonly message: string }>
  /** Whether all correct nodes held the same data in the end. */
  readonly isSame: boolean
}

/** The time limit of the search for an order. */
const searchMs = 60_000

const linearizable = (history: Seen): Verdict => {
  const beganMs = performance.now()
  const verdict = Linearizability.check(Models.keyValue, history, {
    isOver: () => performance.now() - beganMs > searchMs,
  })
  if (verdict._tag === "Unknown") return undecided(format(verdict))
  return holdsUnless(verdict._tag === "Linearizable" ? [] : [format(verdict)], "each key is linearizable")
}

/** The operations that write or delete a value. */
const writes = (history: Seen) =>
  History.operations(history).flatMap(({ endMs, input, invokedMs, outcome }) => {
    const isDone = outcome._tag === "Returned" && (input._tag !== "CompareAndSwap" || outcome.output === true)
    if (input._tag === "Get") return []
    const value = input._tag === "Delete" ? null : input.value
    return [{ name: input.name, value, invokedMs, endMs, isDone, isUnknown: outcome._tag === "Unknown" }]
  })

const durable = ({ found, history, unanswered }: Evidence): Verdict => {
  const possible = writes(history)
    .filter(({ isDone, isUnknown, name }) => (isDone || isUnknown) && !unanswered.includes(name))
    .map(({ endMs, isDone, ...write }) => ({ ...write, acknowledgedMs: isDone ? endMs : null }))
  const violations = RestartHistory.violations({ found, writes: possible })
  return {
    ...holdsUnless(violations, "no acknowledged write was lost in the restart of all nodes"),
    undecided: unanswered.length === 0 ? [] : [`no answer for ${unanswered.length} keys after the restart`],
  }
}

const once = ({ changes, history, watched }: Evidence): Verdict => {
  if (Exit.isFailure(watched)) return undecided(`the watch ended early: ${Cause.pretty(watched.cause)}`)
  const puts = writes(history).flatMap(({ value, ...write }) => value === null ? [] : [{ ...write, value }])
  const valuesOf = (is: (put: typeof puts[number]) => boolean) => new Set(puts.filter(is).map(({ value }) => value))
  const violations = SessionHistory.violations({
    sent: valuesOf(() => true),
    acknowledged: valuesOf(({ isDone }) => isDone),
    refused: valuesOf(({ isDone, isUnknown }) => !isDone && !isUnknown),
    effects: [{ seenBy: "a watch", commands: changes }],
  })
  return holdsUnless(violations, "every write took effect once")
}

/**
 * Checks that the history is linearizable, that acknowledged writes survived the restart, that each write took effect
 * once, and that all nodes hold the same data.
 */
export const judge = (evidence: Evidence): Verdict =>
  combineVerdicts([linearizable(evidence.history), durable(evidence), once(evidence), sameData(evidence.isSame)])

// ---------------------------------------------------------------------------------------------------------------------
// The clients.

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

/** Runs an operation, and returns the output that the model expects. Adds what it hears of a write to `reports`. */
const perform = (store: Store, input: Input, reports: Array<WriteReport>): Effect.Effect<Output, Failure> => {
  const key = input.name
  const written = <A>(value: string, output: A) => ({ revision }: { readonly revision: number }) => {
    reports.push({ key, value, modRevision: revision })
    return output
  }
  switch (input._tag) {
    case "Get":
      return Effect.map(store.Get({ key }), (entry) => {
        if (entry !== null) reports.push(entry)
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

/** Notes every write from the first one on, until the last key is written. */
const watchWrites = (values: Array<string>, reports: Array<WriteReport>) =>
  watchKeys({ prefix }, { from: 1 }).pipe(
    Stream.takeUntil((change) => change._tag === "Put" && change.entry.key === lastKey),
    Stream.runForEach((change) =>
      Effect.sync(() => {
        if (change._tag !== "Put" || change.entry.key === lastKey) return
        values.push(change.entry.value)
        reports.push(change.entry)
      })
    ),
  )

/** Starts the clients, and a watch of all changes. */
export const start: Start = Effect.fnUntraced(function* (options) {
  const { connect, violated } = options
  const { all: urls, alone, correct } = options.urlsOf(onlyCluster)
  const clock = yield* Clock.Clock
  const nowMs = () => monotonicMs(clock)
  const recorder = new Recorder<Input, Output>()
  const lastSeen = new Map<string, string | null>()
  const reports: Array<WriteReport> = []
  let drawn = 0

  const ask = Effect.fnUntraced(function* (process: string, store: Store, input: Input) {
    recorder.invoked(process, input, nowMs())
    const exit = yield* Effect.exit(perform(store, input, reports))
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
  const watching = yield* Effect.forkScoped(Effect.provide(watchWrites(changes, reports), connect(urls, timeout)))
  const workers = yield* startWorkers(options, urls, alone, (client) =>
    Effect.gen(function* () {
      const store = yield* KeyValue.client
      const number = drawn++
      const epoch = Math.floor(number / operationsTogether)
      const name = `${prefix}${epoch}/${yield* Random.nextIntBetween(0, keysAtOnce, { halfOpen: true })}`
      return yield* ask(`client ${client}`, store, yield* draw(name, `${client}.${number}`, lastSeen.get(name) ?? null))
    }))

  /** Reads every key once more, and records that too. */
  const readAll = Effect.fnUntraced(function* (store: Store) {
    const names = new Set(recorder.history.flatMap((event) => event._tag === "Invoked" ? [event.input.name] : []))
    const found = new Map<string, string>()
    const unanswered: Array<string> = []
    for (const name of names) {
      const outcome = yield* ask("reader", store, { _tag: "Get", name })
      const value = lastSeen.get(name)
      if (outcome !== "answered") unanswered.push(name)
      else if (typeof value === "string") found.set(name, value)
    }
    return { found, unanswered }
  })

  return {
    ...workers,
    seen: () => ({ history: recorder.history, changes }),
    judge: Effect.gen(function* () {
      const store = yield* KeyValue.client
      const { found, unanswered } = yield* readAll(store)
      yield* Effect.ignore(store.Put({ key: lastKey, value: "" }))
      const watched = yield* Effect.exit(Effect.timeout(Fiber.join(watching), watchTimeout))
      const isSame = yield* agree(connect, correct, prefix)
      const verdict = judge({ history: recorder.history, found, unanswered, changes, watched, isSame })
      return combineVerdicts([verdict, uncontradicted(reports)])
    }).pipe(Effect.provide(connect(urls, timeout))),
  }
})
