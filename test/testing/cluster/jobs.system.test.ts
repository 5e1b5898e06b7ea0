import { expect, it } from "@effect/vitest"
import { Deferred, Effect, Result, Schedule, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { Actor, Job, JobFailed, ReadOnly } from "@synod/synod"
import { TestCluster, type TestClusterOptions } from "@synod/synod/testing"

class Declined extends Schema.TaggedError<Declined>()("Declined", {}) {}

const contractOf = <const Name extends string>(name: Name) =>
  Actor.make(name, {
    key: Schema.String,
    rpcs: RpcGroup.make(
      Rpc.make("Pay", { payload: { cents: Schema.Int } }),
      Rpc.make("Results", { success: Schema.Array(Schema.String) }).annotate(ReadOnly, true),
    ),
  })

const Till = contractOf("Till")
const Kiosk = contractOf("Kiosk")

/** Two types of actor that share a job. `real` lists what the real workers have done. */
const program = () => {
  const real: Array<string> = []
  const Charge = Job.make("Charge", {
    payload: Schema.Int,
    success: Schema.String,
    error: Declined,
    retry: Schedule.spaced("10 millis"),
    run: (cents) => Effect.as(Effect.sync(() => real.push(`charge ${cents}`)), "real"),
  })
  const Mail = Job.make("Mail", { payload: Schema.Int, run: () => Effect.sync(() => void real.push("mail")) })
  const implement = (actor: typeof Till | typeof Kiosk) =>
    Actor.implement(actor, {
      state: Schema.Array(Schema.String),
      initial: [],
      uses: [Charge, Mail],
      handlers: {
        Pay: ({ cents }) => Effect.andThen(Charge.enqueue(cents, { orderBy: "card" }), Mail.enqueue(cents)),
        Results: (_, till) => till.state,
      },
      onResult: {
        Charge: ({ result }, till) =>
          Effect.asVoid(till.update((all) => [...all, Result.getOrElse(result, ({ _tag }) => _tag)])),
      },
    })
  return { real, Charge, Mail, services: [implement(Till), implement(Kiosk)] }
}

const resultsOf = (key: string) => Effect.flatMap(Effect.delay(Till.client, 200), (till) => till(key).Results())

it.effect("without workers, jobs wait in all partitions until the test ends them, each once and in order", () => {
  const { Charge, real, services } = program()
  return Effect.gen(function* () {
    const till = yield* Till.client
    const keys = ["ann", "bob", "cid", "dan", "ann"]
    for (const [cents, key] of keys.entries()) yield* Effect.delay(till(key).Pay({ cents }), 5)
    const jobs = yield* TestCluster.jobs(Charge)
    expect(jobs.map(({ payload }) => payload).toSorted()).toEqual([0, 1, 2, 3, 4])
    expect(new Set(jobs.map(({ id }) => id)).size).toBe(5)
    const job = (cents: number) => jobs.find(({ payload }) => payload === cents) ?? expect.unreachable()

    expect(String(yield* Effect.exit(job(4).succeed("early")))).toContain("waits for another")
    yield* job(0).succeed("first")
    yield* job(4).fail(new Declined())
    yield* job(1).fail(new JobFailed({ message: "gone" }))
    expect(String(yield* Effect.exit(job(0).succeed("again")))).toContain("has ended")

    expect(yield* resultsOf("ann")).toEqual(["first", "Declined"])
    expect(yield* resultsOf("bob")).toEqual(["JobFailed"])
    expect(yield* TestCluster.jobs(Charge)).toHaveLength(2)
    expect(real).toEqual([])
  }).pipe(Effect.provide(TestCluster.layer({ services, workers: "none", partitions: 2 })))
})

it.effect("a stand-in decides when and how an attempt ends, also after a deploy, and a job without one waits", () => {
  const { Charge, Mail, real, services } = program()
  const answer = Deferred.makeUnsafe<string>()
  const standIn = Job.standIn(Charge, (_, { attempt }) => attempt === 1 ? Effect.fail("busy") : Deferred.await(answer))
  return Effect.gen(function* () {
    yield* (yield* TestCluster).deploy(services)
    yield* (yield* Till.client)("ann").Pay({ cents: 5 })
    expect(yield* resultsOf("ann")).toEqual([])
    yield* Deferred.succeed(answer, "late")
    expect(yield* resultsOf("ann")).toEqual(["late"])
    expect(yield* TestCluster.jobs(Mail)).toHaveLength(1)
    expect(real).toEqual([])
  }).pipe(Effect.provide(TestCluster.layer({ services, workers: [standIn] })))
})

it.effect("a stand-in without a function asks for the real worker of that one job", () => {
  const { Mail, real, services } = program()
  return Effect.gen(function* () {
    yield* (yield* Till.client)("ann").Pay({ cents: 5 })
    expect(yield* resultsOf("ann")).toEqual([])
    expect(real).toEqual(["mail"])
  }).pipe(Effect.provide(TestCluster.layer({ services, workers: [Job.standIn(Mail)] })))
})

it.effect("a further cluster of the test runs no real workers either", () => {
  const { real, services } = program()
  return Effect.gen(function* () {
    const tokyo = (yield* TestCluster).other("tokyo")
    yield* Effect.provide(Effect.flatMap(Till.client, (till) => till("ann").Pay({ cents: 5 })), tokyo)
    expect(yield* Effect.provide(resultsOf("ann"), tokyo)).toEqual([])
    expect(real).toEqual([])
  }).pipe(Effect.provide(TestCluster.layer({ workers: "none", others: { tokyo: { services } } })))
})

it.effect("by default the real workers run, so the test cannot take their jobs", () => {
  const { Charge, services } = program()
  return Effect.gen(function* () {
    yield* (yield* Till.client)("ann").Pay({ cents: 5 })
    expect(yield* resultsOf("ann")).toEqual(["real"])
    expect(String(yield* Effect.exit(TestCluster.jobs(Charge)))).toContain('workers: "none"')
  }).pipe(Effect.provide(TestCluster.layer({ services })))
})

it.effect("a cluster refuses workers that it would have to ignore", () =>
  Effect.gen(function* () {
    const { Mail, services } = program()
    const mail = Job.standIn(Mail, () => Effect.void)
    const refusalOf = (options: object) =>
      Effect.map(Effect.flip(Effect.provide(Effect.void, TestCluster.layer(options as TestClusterOptions))), String)
    expect(yield* refusalOf({ services, workers: false })).toContain('must be "real", "none" or an array')
    expect(yield* refusalOf({ services, workers: [Mail] })).toContain("make each stand-in with Job.standIn")
    expect(yield* refusalOf({ services, workers: [mail, mail] })).toContain('"Mail" has two stand-ins')
    expect(yield* refusalOf({ workers: [mail] })).toContain('no actor uses the job "Mail"')
  }))
