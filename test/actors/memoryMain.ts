/** Has actors keep a little of many long texts. Prints which part of those texts stays in the heap. */
import { Buffer } from "node:buffer"
import process from "node:process"
import { Array as Arr, Effect, Logger, Schedule, Schema } from "effect"
import { Job } from "@synod/synod"
import { TestCluster } from "@synod/synod/testing"
import { Inbox, inbox, room, run } from "./fixture.ts"

declare const gc: () => void

const count = 400
const length = 200_000

let made = 0
const longText = () => Buffer.alloc(length, `text ${made++} `).toString()

const Fetch = Job.make("Fetch", {
  payload: Schema.Null,
  retry: Schedule.passthrough(Schedule.spaced("1 hour")),
  run: () => Effect.fail(new Error("the server is down", { cause: { body: longText() } })),
})

const cases: Record<string, (id: string) => ReturnType<typeof run>> = {
  previews: (id) => run((room) => room.lines.set({ id, by: longText().slice(0, 200) })),
  messages: (id) => run(() => Inbox.send(id).Put({ text: "" })),
  jobs: () => run(() => Fetch.enqueue(null)),
}

const heapBytes = () => {
  gc()
  return process.memoryUsage().heapUsed
}

const services = [room([Fetch]), inbox(() => Effect.die(new Error(longText())))]

await Effect.gen(function* () {
  const before = heapBytes()
  yield* Effect.forEach(Arr.makeBy(count, String), cases[process.argv[2]!]!, { concurrency: 16 })
  while (made < count) yield* Effect.sleep(100)
  yield* Effect.sleep(500)
  console.log((heapBytes() - before) / (count * length))
}).pipe(
  Effect.provide(TestCluster.layer({ services })),
  Effect.provide(Logger.layer([])),
  Effect.runPromise,
)
