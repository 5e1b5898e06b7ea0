/** Drawn mixes of actors with runs of seconds, and healthy ones with short runs. Short calls succeed, and accepted work never starves. */
import { expect, it } from "@effect/vitest"
import { Clock, Effect, Exit, References, Schema, Stream } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import process from "node:process"
import { Actor, ReadOnly } from "@synod/synod"
import { busyFor, TestCluster } from "@synod/synod/testing"
import { SeededRandom } from "../../../src/replicated/machine/run/EntryContext.ts"
import { blocks, replay } from "../../support/seeds.ts"

const file = "test/replicated/turns/mixes.system.test.ts"
const lengthMs = 60_000

const payload = { ms: Schema.Finite, id: Schema.Int }

const rpcs = RpcGroup.make(
  Rpc.make("Work", { payload }),
  Rpc.make("Send", { payload }),
  Rpc.make("Remind", { payload }),
  Rpc.make("Touch", { success: Schema.Int }),
  Rpc.make("Read", { payload, success: Schema.Int }).annotate(ReadOnly, true),
)

/** The ids of the runs that have ended. */
const ended = new Set<number>()

const types = ["A", "B", "C"].map((name) => {
  const contract = Actor.make(name, { key: Schema.String, rpcs })
  const server = Actor.implement(contract, {
    state: Schema.Int,
    initial: 0,
    handlers: {
      Work: ({ id, ms }) => Effect.sync(() => void (busyFor(ms), ended.add(id))),
      Send: (work, { key }) => contract.send(key).Work(work),
      Remind: (work, self) => self.timer("work", { after: 1 }).Work(work),
      Touch: (_, self) => self.update((count) => count + 1),
      Read: ({ ms }, self) => (busyFor(ms), self.state),
    },
  })
  return { contract, server }
})

/** One actor, or ever new ones, that do the same work again and again. */
interface Party {
  readonly kind: "call" | "new actors" | "message" | "timer" | "read" | "live query"
  readonly type: number
  readonly ms: number
  readonly startMs: number
}

const mixOf = (seed: number) => {
  const random = new SeededRandom()
  random.reseed(seed, 0)
  const oneOf = <const A>(...all: ReadonlyArray<A>) => all[Math.floor(random.nextDouble() * all.length)]!
  const party = (ms: number): Party => ({
    kind: oneOf("call", "new actors", "message", "timer", "read", "live query"),
    type: oneOf(0, 1, 2),
    ms,
    startMs: oneOf(0, 2000, 7000),
  })
  return {
    slow: Array.from({ length: oneOf(1, 2, 3) }, () => party(oneOf(700, 1200, 2500, 4500))),
    healthy: Array.from({ length: oneOf(1, 2, 3) }, () => party(oneOf(0, 40, 120, 300))),
  }
}

let ids = 0

const until = (holds: () => boolean) => Effect.repeat(Effect.sleep(50), { until: holds })

/** Makes the effect that does a party's work once. */
const workOf = Effect.fnUntraced(function* ({ kind, ms, type }: Party, key: string) {
  const { contract } = types[type]!
  const at = yield* contract.client
  let shown = -1
  if (kind === "live query") {
    const answers = contract.live(key).Read({ ms, id: 0 })
    yield* Effect.forkScoped(Stream.runForEach(answers, (count) => Effect.sync(() => shown = count)))
  }
  return Effect.suspend((): Effect.Effect<unknown, unknown> => {
    const work = { ms, id: ++ids }
    const hasEnded = until(() => ended.has(work.id))
    if (kind === "live query") return Effect.flatMap(at(key).Touch(), (count) => until(() => shown >= count))
    if (kind === "message") return Effect.andThen(at(key).Send(work), hasEnded)
    if (kind === "timer") return Effect.andThen(at(key).Remind(work), hasEnded)
    return kind === "read" ? at(key).Read(work) : at(kind === "call" ? key : `${key} ${work.id}`).Work(work)
  })
})

/** Runs a party. Its record has the longest time that it has been without a success. */
const start = Effect.fnUntraced(function* (party: Party, key: string) {
  const record = { ...party, failures: 0, longestMs: 0, sinceMs: Infinity }
  const once = Effect.fnUntraced(function* (work: Effect.Effect<unknown, unknown>) {
    record.sinceMs = Math.min(record.sinceMs, yield* Clock.currentTimeMillis)
    if (Exit.isFailure(yield* Effect.exit(work))) return void record.failures++
    record.longestMs = Math.max(record.longestMs, (yield* Clock.currentTimeMillis) - record.sinceMs)
    record.sinceMs = Infinity
  })
  const loop = Effect.flatMap(
    workOf(party, key),
    (work) => Effect.forever(Effect.andThen(once(work), Effect.sleep(400))),
  )
  yield* Effect.forkScoped(Effect.delay(loop, party.startMs))
  return Effect.map(
    Clock.currentTimeMillis,
    (nowMs) => ({ ...record, longestMs: Math.max(record.longestMs, nowMs - record.sinceMs) }),
  )
})

/** The long live queries of a client delay its others. */
const isJudged = ({ kind }: Party, slow: ReadonlyArray<Party>) =>
  kind !== "live query" || slow.every((other) => other.kind !== kind)

const judge = Effect.fnUntraced(function* (seed: number) {
  const mix = mixOf(seed)
  const startAll = (name: keyof typeof mix) => Effect.forEach(mix[name], (party, at) => start(party, `${name} ${at}`))
  const [ofSlow, ofHealthy] = [yield* startAll("slow"), yield* startAll("healthy")]
  yield* Effect.sleep(lengthMs)
  const [slow, healthy] = [yield* Effect.all(ofSlow), yield* Effect.all(ofHealthy)]
  const story = `${replay(file, seed)}: ${JSON.stringify({ slow, healthy })}`
  // A run that ends within a try needs no long turn. All but a request take two steps.
  for (const { failures, kind, longestMs } of healthy.filter((one) => one.ms <= 150 && isJudged(one, slow))) {
    const steps = kind === "call" || kind === "new actors" || kind === "read" ? 1 : 2
    expect(failures, story).toBe(0)
    expect(longestMs, story).toBeLessThan(steps * 9000)
  }
  for (const { kind, longestMs } of [...slow, ...healthy]) {
    if (kind === "message" || kind === "timer") expect(longestMs, story).toBeLessThan(lengthMs - 10_000)
  }
})

/** In each of these mixes, only one particular rule keeps a message or a timer from starving. */
const known = process.env["SEED"] === undefined ? [3, 38, 109, 273, 342, 358] : []

it.effect.each([...known, ...blocks(1, 3).flat()])("mix %i", (seed) =>
  judge(seed).pipe(
    Effect.scoped,
    Effect.provide(TestCluster.layer({ services: types.map(({ server }) => server), timeLimits: true, seed })),
    Effect.provideService(References.MinimumLogLevel, "None"),
  ))
