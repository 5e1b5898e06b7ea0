/** Has actors keep a little of many long texts. Prints which part of those texts stays in the heap. */
import { Buffer } from "node:buffer"
import process from "node:process"
import { Array as Arr, Effect, Logger, Schedule, Schema, Stream } from "effect"
import { Job } from "@synod/synod"
import { TestCluster } from "@synod/synod/testing"
import { mencius } from "@synod/synod/variants"
import { hall, Inbox, inbox, Room, room, run, script } from "./fixture.ts"

declare const gc: () => void

const [name, protocol] = process.argv.slice(2)

const count = 400
const length = 400_000

const made = new Set<string>()
const longText = (id: string) => {
  made.add(id)
  return Buffer.alloc(length, `text ${id} `).toString()
}

const Fetch = Job.make("Fetch", {
  payload: Schema.String,
  retry: Schedule.passthrough(Schedule.spaced("1 hour")),
  run: (id) => Effect.fail(new Error("the server is down", { cause: { body: longText(id) } })),
})

const follow = (answerLength: number) => (id: string) => {
  const query = Room.live(hall).Look(script(() => Effect.succeed([longText(id).slice(0, answerLength)])))
  return Effect.forkDetach(Stream.runDrain(query))
}

const cases: Record<string, (id: string) => ReturnType<typeof run>> = {
  previews: (id) => run((room) => room.lines.set({ id, by: longText(id).slice(0, 200) })),
  answers: follow(200),
  pages: follow(17_000),
  messages: (id) => run(() => Inbox.send(id).Put({ text: id })),
  jobs: (id) => run(() => Fetch.enqueue(id)),
}

const heapBytes = () => {
  gc()
  return process.memoryUsage().heapUsed
}

const services = [room([Fetch]), inbox((id) => Effect.die(new Error(longText(id))))]

await Effect.gen(function* () {
  const before = heapBytes()
  yield* Effect.forEach(Arr.makeBy(count, String), cases[name!]!, { concurrency: 16 })
  while (made.size < count) yield* Effect.sleep(100)
  yield* Effect.sleep(500)
  console.log((heapBytes() - before) / (count * length))
}).pipe(
  Effect.provide(TestCluster.layer({ services, protocols: [mencius], protocol: protocol! })),
  Effect.provide(Logger.layer([])),
  Effect.runPromise,
)
