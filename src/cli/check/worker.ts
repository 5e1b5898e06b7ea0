/**
 * The process that does jobs. It reads a job as a line of JSON, and after each pause waits for another line.
 *
 * @module
 */
import { Console, Effect, Queue, Result, Schema, Stdio, Stream } from "effect"
import { messageOf } from "../../internal/messageOf.ts"
import { maxTraceEvents } from "../../testing/campaign/limits.ts"
import { Conformance } from "../../testing/conformance/mod.ts"
import { simulated } from "../../testing/conformance/Transport.ts"
import { type Entry, fromEntries, Trace } from "../../trace/mod.ts"
import { exploreWorld, select } from "../explore.ts"
import { protocolNamed } from "../protocols.ts"
import { undisturbed } from "../sandbox.ts"
import { ActorsJob, searchActors } from "./actorsWorker.ts"
import { type Answer, Job, Paused, Tested } from "./Job.ts"

type Pause = (progress: Omit<typeof Paused.Type, "_tag">) => Effect.Effect<void>

const answer = (value: Answer) => Console.log(JSON.stringify(value))

/** A long test has waited in vain, so its first events tell most. */
const traceOf = (entries: ReadonlyArray<Entry>, title: string, failure: string): string => {
  const cut = entries.length > maxTraceEvents ? `\nOnly the first ${maxTraceEvents} events are shown.` : ""
  const verdict = { title: "The test failed", text: failure + cut, operations: [] }
  return Trace.encode(fromEntries(entries.slice(0, maxTraceEvents), { title, verdict }))
}

const conform = Effect.fnUntraced(function* (protocol: string, pause: Pause) {
  let entries: ReadonlyArray<Entry> = []
  const tests = Conformance.tests(yield* protocolNamed(protocol), [simulated(1, (trace) => entries = trace)])
  for (const [states, { name, run }] of tests.entries()) {
    yield* pause({ states })
    const result = yield* Effect.result(Effect.tryPromise({ try: run, catch: messageOf }))
    if (Result.isSuccess(result)) continue
    const trace = traceOf(entries, `${protocol}, ${name}`, result.failure)
    return Tested.make({ states, failure: `${name}\n  ${result.failure}`, trace })
  }
  return Tested.make({ states: tests.length })
})

const perform = Effect.fnUntraced(function* ({ search, ...job }: Job, pause: Pause) {
  if (search === "conformance") return yield* answer(yield* conform(job.protocol, pause))
  const options = { ...job, search }
  for (const one of yield* select(options)) yield* answer(yield* exploreWorld(one, options, pause))
})

export const worker = Effect.gen(function* () {
  const { stdin } = yield* Stdio.Stdio
  const lines = yield* Stream.toQueue(Stream.splitLines(Stream.decodeText(stdin)), { capacity: 1 })
  const next = Effect.catch(Queue.take(lines), () => Effect.interrupt)
  const pause: Pause = (progress) => Effect.andThen(answer(Paused.make(progress)), Effect.asVoid(next))
  for (;;) {
    const job = yield* Schema.decodeEffect(Schema.fromJsonString(Schema.Union([Job, ActorsJob])))(yield* next)
    yield* job.search === "actors" ? searchActors(job, next) : perform(job, pause)
  }
}).pipe(Effect.scoped, undisturbed)
