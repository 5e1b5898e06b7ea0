/** A full outbox refuses new work of the actor that has filled it, and lets all accepted work drain. */
import { expect, it } from "@effect/vitest"
import { Effect, References, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { Actor, Job, ReadOnly, ReplicatedClient } from "@synod/synod"
import { busyFor, Simulation, TestActor, TestCluster } from "@synod/synod/testing"
import * as Admin from "../../src/actors/admin.ts"
import { contractOf } from "../../src/actors/contract.ts"
import { evenStart } from "../../src/model/Partition.ts"
import { each } from "../../src/partitions/client/each.ts"
import { Knobs } from "../../src/testing/simulation/Knobs.ts"

const outboxWeight = 100_000

/** So many messages of this length. Each goes on with the next step. */
const Step = Schema.Struct({ to: Schema.String, count: Schema.Int, length: Schema.Int, afterMs: Schema.Int })
type Step = typeof Step.Type

const Post = Actor.make("Post", {
  key: Schema.String,
  partitionKey: (key) => key.split("/")[0]!,
  rpcs: RpcGroup.make(
    Rpc.make("Pass", {
      payload: { steps: Schema.Array(Step), text: Schema.String },
      error: Schema.Literal("too long"),
    }),
    Rpc.make("Delegate", {
      payload: { member: Schema.String, steps: Schema.Array(Step) },
      error: Schema.Literal("too long"),
    }),
    Rpc.make("Storm"),
    Rpc.make("Mend"),
    Rpc.make("Ponder"),
    Rpc.make("Order", { payload: { count: Schema.Int } }),
    Rpc.make("Count", { success: Schema.Int }).annotate(ReadOnly, true),
  ),
})

const Fetch = Job.make("Fetch", {
  payload: Schema.String,
  success: Schema.String,
  concurrency: 4,
  run: () => Effect.sync(() => (fetched++, "x".repeat(30_000))),
})

const order = (count: number, text = "") => Effect.replicateEffect(Fetch.enqueue(text), count, { discard: true })

let fetched = 0
let pondered = 0

const server = Actor.implement(Post, {
  state: Schema.Int,
  initial: 0,
  uses: [Fetch],
  onResult: {
    *Fetch(_, self) {
      if (self.key === "broken" && (yield* self.state) === 0) throw new Error("a bug")
      if (self.key === "crawler" && (yield* self.state) < 3) yield* order(18, "x".repeat(3000))
      yield* self.update((count) => count + 1)
    },
  },
  handlers: {
    Order: ({ count }) => order(count),
    *Pass({ steps: [step, ...steps], text }, self) {
      if (self.key.startsWith("picky") && text !== "") return yield* Effect.fail("too long" as const)
      if (self.key.startsWith("broken") && (yield* self.state) === 0) throw new Error("a bug")
      if (step === undefined) return void (yield* self.update((count) => count + 1))
      const { Pass } = Post.send(step.to, step.afterMs > 0 ? { after: step.afterMs } : undefined)
      for (let sent = 0; sent < step.count; sent++) yield* Pass({ steps, text: "x".repeat(step.length) })
    },
    Delegate: ({ member, steps }, { key }) => Post.local(`${key}/${member}`).Pass({ steps, text: "" }),
    Storm: (_, { key }) => Effect.forEach("ab", (letter) => Post.send(key + letter).Storm(), { discard: true }),
    *Ponder() {
      busyFor("1500 millis")
      pondered++
      yield* Post.send("broken").Pass({ steps: [], text: "x".repeat(20_000) })
    },
    Mend: (_, self) => self.set(1),
    Count: (_, self) => self.state,
  },
})

const monthMs = 30 * 86_400_000
const to = (to: string, more: Partial<Step> = {}) => ({ to, count: 1, length: 5000, afterMs: 0, ...more })
const pass = (from: string, ...steps: Array<Step>) =>
  Effect.flatMap(Post.client, (at) => at(from).Pass({ steps, text: "" }))
const countOf = (key: string) => Effect.flatMap(Post.client, (at) => at(key).Count())
const listed = Effect.flatMap(Admin.contractOf("Post").client, (at) => at._messages({ limit: 1000, onlyFaulty: true }))

/** Calls until there is no room, and returns how many calls were accepted. */
const fill = Effect.fnUntraced(function* (call: (number: number) => ReturnType<typeof pass>) {
  for (let number = 0; number < 500; number++) {
    const result = yield* Effect.result(call(number))
    if (result._tag === "Success") continue
    expect(result.failure).toMatchObject({ _tag: "Unavailable", code: "NoRoom" })
    return number
  }
  return expect.fail("no call was refused")
})

const expectServed = Effect.fnUntraced(function* (from: string, afterMs = 0) {
  yield* pass(from, to("relay", { afterMs }), to(`friend of ${from}`, { count: 2 }))
  yield* Effect.sleep(afterMs + 500)
  expect(yield* countOf(`friend of ${from}`)).toBe(2)
})

const test = (
  name: string,
  body: () => Generator<Effect.Effect<unknown, unknown, ReplicatedClient | TestCluster>>,
  partitions = 1,
  weight = outboxWeight,
) =>
  it.effect(name, () =>
    Effect.gen(body).pipe(
      Effect.provide(TestCluster.layer({ services: [server], partitions })),
      (test) => Simulation.run(test, { seed: 1 }),
      Effect.provideService(Knobs, { outboxWeight: weight }),
      Effect.provideService(References.MinimumLogLevel, "None"),
    ))

test("one sender cannot use up the room of its type", function* () {
  yield* fill((number) => pass("greedy", to(`broken ${number}`)))
  yield* expectServed("ann")
})

test("neither can one that has ever new actors send, by direct calls", function* () {
  const { Delegate } = (yield* Post.client)("greedy")
  yield* fill((number) => Delegate({ member: `${number}`, steps: [to(`broken ${number}`)] }))
  yield* pass("ann", to("broken", { count: 4 }))
})

it.effect.each([1, 2, 3])(
  "a call that finds no room runs once, though it costs its node the lead (seed %i)",
  (seed) =>
    Effect.gen(function* () {
      yield* fill(() => pass("greedy", to("broken")))
      pondered = 0
      const errors = yield* Effect.replicateEffect(Effect.flip((yield* Post.client)("greedy").Ponder()), 4)
      expect(errors).toMatchObject(Array(4).fill({ _tag: "Unavailable", code: "NoRoom" }))
      expect(pondered).toBe(4)
    }).pipe(
      Effect.provide(TestCluster.layer({ services: [server], timeLimits: true })),
      (test) => Simulation.run(test, { seed }),
      Effect.provideService(Knobs, { outboxWeight }),
      Effect.provideService(References.MinimumLogLevel, "None"),
    ),
)

test("neither can one receiver that is stuck", function* () {
  yield* fill((number) => pass(`sender ${number}`, to("broken")))
  yield* expectServed("ann")
})

test("neither can a storm over ever new actors, which ends with a reason", function* () {
  yield* (yield* Post.client)("").Storm()
  yield* Effect.sleep(300)
  expect((yield* listed).rows[0]?.fault?.error).toContain('that began at Post/"" wait')
  yield* expectServed("ann")
})

test("work for next month leaves room for today's, even that of the same actor", function* () {
  yield* fill(() => pass("planner", to("reader", { afterMs: monthMs })))
  expect(yield* fill((number) => pass(`${number}`, to(`${number}`, { afterMs: monthMs })))).toBeGreaterThan(5)
  yield* expectServed("planner", 1000)
})

test("a long chain that fans out at its end drains beside work for next month", function* () {
  yield* fill(() => pass("planner", to("reader", { afterMs: monthMs })))
  const pages = Array.from({ length: 8 }, (_, at) => to("pager", { length: at }))
  yield* pass("pager", ...pages, to("pager", { count: 8 }), to("end", { count: 2, length: 6000 }))
  expect(yield* Effect.delay(countOf("end"), "1 second")).toBe(16)
})

for (const partitions of [1, 2]) {
  test(`a full backlog drains in ${partitions} partitions, although each message leads to more`, function* () {
    const steps = (n: number) => [to(`a${n}`, { afterMs: 5000 }), to(`b${n}`, { count: 2 }), to("end", { count: 2 })]
    const accepted = yield* fill((number) => pass(`${number}`, ...steps(number)))
    expect(accepted * 5000).toBeGreaterThan(outboxWeight)
    yield* Effect.sleep("20 seconds")
    expect(yield* countOf("end")).toBe(4 * accepted)
  }, partitions)
}

test("a sender to a partition that is down is refused in the end, and loses nothing", function* () {
  const other = yield* Effect.provide(TestCluster, (yield* TestCluster).other("partition-1"))
  yield* Effect.forEach(other.nodes, other.crash)
  // Eve lives in the first partition, and Ann in the second.
  const accepted = yield* fill(() => pass("eve", to("ann")))
  yield* Effect.sleep("2 seconds")
  const home = Effect.provideService(ReplicatedClient, (yield* ReplicatedClient).partitions!.home)
  expect((yield* home(listed)).rows[0]?.fault?.error).toContain("wait for other partitions")
  yield* Effect.forEach(other.nodes, other.restart)
  yield* Effect.sleep("20 seconds")
  expect(yield* countOf("ann")).toBe(accepted)
}, 2)

test(
  "a burst for a partition that was down does not hold up another message between the same buckets",
  function* () {
    const other = yield* Effect.provide(TestCluster, (yield* TestCluster).other("partition-1"))
    const { bucketOf } = contractOf(Post, "Post")
    const besideAnn = Array.from(Array(5000).keys(), String).find((key) => bucketOf(key) === bucketOf("ann"))!
    yield* Effect.forEach(other.nodes, other.crash)
    yield* Effect.andThen(pass("eve", to("ann", { count: 150, length: 30_000 })), Effect.sleep("5 seconds"))
    yield* pass("eve", to(besideAnn))
    yield* Effect.forEach(other.nodes, other.restart)
    while ((yield* countOf(besideAnn)) === 0) yield* Effect.sleep(2)
    expect(yield* countOf("ann")).toBeLessThan(75)
    yield* Effect.sleep("5 seconds")
    expect(yield* countOf("ann")).toBe(150)
  },
  2,
  2 ** 27,
)

test("a run that sends too much is refused with that limit", function* () {
  const message = String(yield* Effect.flip(pass("ann", to("bob", { length: 2 ** 26 }))))
  expect(message).toContain("one run may send at most 64 Mi characters")
})

it.effect("TestActor refuses a call as a cluster does", () =>
  Effect.map(Effect.flip(pass("ann", to("bob", { length: 2 ** 26 }))), (error) => {
    expect(error).toMatchObject({ _tag: "Unavailable", code: "NoRoom" })
  }).pipe(Effect.provide(TestActor.layer({ services: [server] }))))

test("results that pile up stop the new jobs of their own actor, and nobody else", function* () {
  const at = yield* Post.client
  yield* fill(() => Effect.andThen(at("broken").Order({ count: 6 }), Effect.sleep(500)))
  yield* expectServed("ann")
  yield* at("bob").Order({ count: 6 })
})

test("they also hold back the jobs that it has already, until they drain", function* () {
  const at = yield* Post.client
  fetched = 0
  yield* Effect.andThen(at("broken").Order({ count: 50 }), Effect.sleep("30 seconds"))
  expect(fetched).toBeLessThan(10)
  const jobs = (yield* listed).rows.filter(({ kind }) => kind === "job")
  expect(jobs).toHaveLength(50 - fetched)
  for (const { fault } of jobs) expect(fault?.error).toContain("too many results of its actor's jobs wait")

  yield* Effect.andThen(at("bob").Order({ count: 1 }), Effect.sleep(500))
  expect(yield* countOf("bob")).toBe(1)

  yield* Effect.andThen(at("broken").Mend(), Effect.sleep("3 minutes"))
  expect([yield* countOf("broken"), fetched]).toEqual([1 + 50, 50 + 1])
})

test("but not while the first of those results needs the room that the jobs take", function* () {
  const at = yield* Post.client
  yield* fill(() => pass("greedy", to("broken")))
  yield* Effect.andThen(at("crawler").Order({ count: 10 }), Effect.sleep("10 minutes"))
  expect(yield* countOf("crawler")).toBe(10 + 3 * 18)
})

test("a message may send its whole limit beside work for next month, whatever the sizes are rounded to", function* () {
  yield* fill(() => pass("planner", to("friend", { afterMs: monthMs })))
  yield* pass("ann", to("relay", { length: 0 }), to("broken", { count: 8, length: 5700 }))
  yield* Effect.delay((yield* Post.client)("broken").Mend(), 500)
  expect(yield* Effect.delay(countOf("broken"), "3 seconds")).toBe(1 + 8)
})

test("the largest runs of one sender leave others room at its receiver", function* () {
  yield* pass("bad", to("broken", { count: 17, length: 5700 }))
  for (let count = 8; count > 0; count--) yield* fill(() => pass("bad", to("broken", { count, length: 5700 })))
  yield* pass("ann", to("broken"))
})

const { bucketOf } = contractOf(Post, "Post")
const find = (name: string, fits: (bucket: number) => boolean) =>
  Array.from({ length: 5000 }, (_, n) => `${name} ${n}`).find((key) => fits(bucketOf(key)))!
const broken = find("broken", (bucket) => bucket >= 128)
const near = find("near", (bucket) => bucket === bucketOf(broken))

test(
  "a sender that is stuck at another partition holds up nobody else, even between the same two buckets",
  function* () {
    yield* fill(() => Effect.delay(pass("eve", to(broken, { count: 20, length: 100 })), 100))
    yield* pass(find("good", (bucket) => bucket < 128 && bucket !== bucketOf("eve")), to(near))
    yield* pass(find("twin", (bucket) => bucket === bucketOf("eve")), to(near))
    yield* Effect.sleep("2 seconds")
    expect(yield* countOf(near)).toBe(2)
  },
  2,
)

test("what is held back for a full partition is listed, and arrives later, also under another leader", function* () {
  const accepted = yield* fill(() => Effect.delay(pass("eve", to(broken)), 100))
  const home = Effect.provideService(ReplicatedClient, (yield* ReplicatedClient).partitions!.home)
  expect((yield* home(listed)).rows[0]?.fault?.error).toContain(
    'that began at Post/"eve" wait or are set aside in another partition',
  )
  const cluster = yield* TestCluster
  yield* cluster.crash(yield* cluster.leader)
  yield* (yield* Post.client)(broken).Mend()
  yield* Effect.sleep("1 minute")
  expect(yield* countOf(broken)).toBe(1 + accepted)
}, 2)

const picky = find("picky", (bucket) => bucket >= 128)

test("messages that are set aside in another partition refuse new calls, and hold back no accepted one", function* () {
  const accepted = yield* fill(() => Effect.delay(pass("eve", to(picky, { count: 2 })), 10))
  yield* pass(find("twin", (bucket) => bucket === bucketOf("eve")), to(picky, { length: 0 }))
  yield* Effect.sleep("2 minutes")
  expect(yield* countOf(picky)).toBe(1)
  const faulty = (yield* each(() => listed)).flatMap(({ rows }) => rows)
  expect(faulty.map(({ kind }) => kind)).toEqual(Array(2 * accepted).fill("failed"))
  expect(String(yield* Effect.flip(pass("eve", to(picky))))).toContain("are set aside in another partition")

  yield* each(() => Effect.flatMap(Admin.contractOf("Post").client, (at) => at._purge({ actor: '"eve"' })))
  yield* Effect.delay(pass("eve", to(picky, { length: 0 })), "10 seconds")
  expect(yield* Effect.delay(countOf(picky), "2 seconds")).toBe(2)
}, 2)

test("two full partitions that pass messages back and forth never wait for each other", function* () {
  const steps = (here: string, there: string) =>
    Array.from({ length: 8 }, (_, n) => to(n % 2 === 0 ? here : there, { afterMs: n === 0 ? 5000 : 0 }))
  const there = yield* fill(() => pass("eve", ...steps("eve", "ann")))
  const back = yield* fill(() => pass("ann", ...steps("ann", "eve")))
  yield* Effect.sleep("1 minute")
  expect([yield* countOf("ann"), yield* countOf("eve")]).toEqual([there, back])
}, 2)

for (const senders of [1, 2]) {
  test(
    `a burst flows to a healthy partition, while ${senders} of the senders wait for one that is down`,
    function* () {
      const inPartition = (at: number, name: string) =>
        find(name, (bucket) => bucket >= evenStart(at, 3) && bucket < evenStart(at + 1, 3))
      const down = yield* Effect.provide(TestCluster, (yield* TestCluster).other("partition-2"))
      yield* Effect.forEach(down.nodes, down.crash)
      for (let n = 0; n < senders; n++) {
        yield* pass(inPartition(0, `bad ${n}`), to(inPartition(2, `far ${n}`), { count: 12, length: 100_000 }))
        yield* Effect.sleep(200)
      }
      const friend = inPartition(1, "friend")
      yield* pass(inPartition(0, "good"), to(friend, { count: 400, length: 0 }))
      yield* Effect.sleep("2 seconds")
      expect(yield* countOf(friend)).toBe(400)
    },
    3,
    2 ** 20,
  )
}
