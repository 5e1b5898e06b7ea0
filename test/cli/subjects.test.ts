/** The subjects of a program, and the names by which `synod simulate` knows them. */
import { expect, it } from "@effect/vitest"
import { Effect, Layer, Option } from "effect"
import { Invariant, KeyValue } from "@synod/synod"
import { Raft } from "@synod/synod/protocols"
import { ListServer, UserServer } from "../../examples/actors/todo.ts"
import { Extensions } from "../../src/cli/Extensions.ts"
import { day } from "../../src/cli/simulate.ts"
import { named, nameOn, problemWithInvariants, subjectName, Subjects, withService } from "../../src/cli/subjects.ts"
import { Day, ofService, Plan, withNodeCount, WorkerPool } from "../../src/testing/campaign/mod.ts"
import { Till } from "../replicated/gate/till.ts"
import { Tally } from "./tally.ts"

it.effect.each(
  [
    ["KeyValue", "multi-paxos", "key-value"],
    ["KeyValue", "raft", "key-value-raft"],
    ["Election", "multi-paxos", "election"],
    ["key-value", "multi-paxos", "key-value"],
    ["Nothing", "multi-paxos", "Nothing"],
  ] as const,
)(
  "--service %s, on %s, means %s",
  ([service, protocol, subject]) =>
    Effect.map(Subjects, (all) => expect(subjectName(nameOn({ name: service }, protocol), all)).toBe(subject)),
)

it.effect.each(["mencius", "multi-paxos"])(
  "--service bank --protocol %s starts both clusters on it",
  (protocol) =>
    Effect.gen(function* () {
      const subjects = yield* named({ service: Option.some("bank"), protocol: Option.some(protocol) })
      const { setup } = yield* Plan.plan(yield* WorkerPool.find(subjects, `bank-${protocol}`), 0)
      expect(setup.mix).toMatchObject({ paris: { protocol }, tokyo: { protocol } })
    }),
)

const todo = [ListServer, UserServer]

const invariants = [Invariant.make("no count is negative", [Tally, KeyValue], (count) => count >= 0)]

it("an invariant about a service that the program lacks is refused", () => {
  expect(problemWithInvariants({ services: [], subjects: [], invariants })).toContain(`the service "Tally": add that`)
  expect(problemWithInvariants({ services: [Tally], subjects: [], invariants })).toBeUndefined()
})

it("an invariant whose service is not in an array is refused", () => {
  expect(() => Invariant.make("sound", Tally as never, () => true)).toThrow('"sound" needs an array of services')
})

it.effect("a singleton that no node could run is refused before any day", () =>
  Effect.gen(function* () {
    const program = { services: [Tally], subjects: [], singletons: { outbox: Effect.void as never } }
    const simulate = day({ schedule: Option.none() } as never) as unknown as Effect.Effect<boolean, Error>
    const { message } = yield* Effect.flip(Effect.provideService(simulate, Extensions, program))
    expect(message).toContain('the singleton "outbox" must be a function')
  }))

it.effect("a search adds a service only to a Byzantine fault tolerant log, and only if none is named", () =>
  Effect.gen(function* () {
    const added = (protocol: string, service = Option.none<string>()) =>
      Effect.map(withService({ protocol: Option.some(protocol), service }), ({ service }) => Option.getOrNull(service))
    expect(yield* Effect.all([added("pbft"), added("pbft", Option.some("election")), added("raft")]))
      .toEqual(["key-value", "election", null])
  }))

it.effect("a day judges the program's invariants, and names the singletons and routes that it leaves out", () =>
  Effect.gen(function* () {
    const application = { singletons: { outbox: () => Effect.void }, openRoutes: Layer.empty }
    const program = { services: [Tally], subjects: [], invariants, ...application }
    const found = yield* WorkerPool.find(yield* Effect.provideService(Subjects, Extensions, program), "tally")
    const plan = yield* Plan.plan(yield* withNodeCount(found, 1), 1, { schedule: { faulty: [], strikes: [] } })
    const { judged = {} } = (yield* Day.live(plan)).verdict
    expect(judged[`the invariant "no count is negative"`]).toBeGreaterThan(1)
    expect(Object.keys(judged).filter((what) => judged[what] === 0)).toEqual([
      expect.stringContaining(`"outbox"`),
      expect.stringContaining("routes"),
    ])
  }))

it.effect("a service with clients of its own can be simulated on the program's protocol, and keeps its own draw", () =>
  Effect.gen(function* () {
    const tally = ofService(Tally)
    const own = { ...tally, draw: Effect.map(tally.draw, (setup) => ({ ...setup, boundMs: 1 })) }
    const program = {
      services: [Tally],
      subjects: [own],
      protocols: [{ ...Raft.raft, name: "mine", sizes: { least: 5, most: 5 } }],
    }
    const found = yield* WorkerPool.find(yield* Effect.provideService(Subjects, Extensions, program), "tally-mine")
    const { setup } = yield* Plan.plan(found, 1)
    expect(setup).toMatchObject({ boundMs: 1, mix: { nodes: 5 } })
  }))

it.effect.each(
  [
    ["key-value", "paxos", "a service needs a log"],
    ["key-value", "two-phase-commit", "that is only a subject"],
    ["key-value", "blind", "a service needs linearizable reads"],
    ["bank", "pbft", "transactions trust every node"],
    ["key-value-raft", "viewstamped", "it runs on raft"],
  ] as const,
)(
  "--service %s --protocol %s is refused, and runs no other protocol",
  ([service, protocol, reason]) =>
    Effect.gen(function* () {
      const program = {
        services: [],
        subjects: [],
        protocols: [{ ...Raft.raft, name: "blind", reads: "none" as const }],
      }
      const flags = { service: Option.some(service), protocol: Option.some(protocol) }
      const { message } = yield* Effect.flip(Effect.provideService(named(flags), Extensions, program))
      expect(message).toContain(reason)
    }),
)

it("invariants under a wrong name, or in a wrong place, are refused unless they are also judged", () => {
  const [program, misspelled] = [{ services: [Tally], subjects: [] }, { invariant: invariants, situations: [] }]
  const inService = { ...Tally, invariants }
  expect([
    { ...program, options: misspelled },
    { ...program, options: { rule: invariants[0] } },
    { ...program, subjects: [ofService(Tally, misspelled)] },
    { ...program, services: [inService] },
    { ...program, invariants: invariants[0] as never },
    { ...program, invariants, options: { ...misspelled, protocol: "raft" } },
  ].map(problemWithInvariants)).toEqual([
    expect.stringContaining('"no count is negative" would not be judged, because main has no option "invariant"'),
    expect.stringContaining('main has no option "rule"'),
    expect.stringContaining('ofService has no option "invariant"'),
    expect.stringContaining('the service "Tally" has no option "invariants"'),
    expect.stringContaining("must be an array"),
    undefined,
  ])
})

it.effect.each(
  [
    ["user", todo, 'user cannot be simulated on pbft: the singleton "job/Mail" would trust a single node'],
    ["list", todo, 'list cannot be simulated on pbft: the singleton "job/Mail" would trust a single node'],
    ["till", [Till], 'till cannot be simulated on pbft: service "Till": middleware runs at one node'],
  ] as const,
)(
  "%s on PBFT is refused before any day, for the reason that a node would give",
  ([service, services, reason]) =>
    Effect.gen(function* () {
      const subjects = named({ service: Option.some(service), protocol: Option.some("pbft") })
      const { message } = yield* Effect.flip(Effect.provideService(subjects, Extensions, { services, subjects: [] }))
      expect(message).toContain(reason)
    }),
)
