/** A follower that has missed something is sent it about once, whatever else the leader does meanwhile. */
import { expect, it } from "@effect/vitest"
import { Effect, Layer, Option, Predicate, type Scope } from "effect"
import { Link, Network } from "../../../../src/network/mod.ts"
import { ReplicatedLog } from "../../../../src/protocols/mod.ts"
import { Cluster, Simulation } from "../../../../src/testing/simulation/mod.ts"
import { electionTimeoutMs, heartbeatMs, id, pace, tested } from "../machines.ts"

const members = [id("a"), id("b"), id("c")] as const
const status = ReplicatedLog.use((log) => log.status)
const propose = (command: string) => ReplicatedLog.use((log) => log.propose(command))

/** One message holds two pieces, and the follower misses this many. */
const pieces = 40
const piece = "x".repeat(400)
const small = { ...pace, maxMessageLength: 1_000, maxParts: 2, keep: 0 }

const piecesIn = (value: unknown): number =>
  Predicate.isObjectOrArray(value)
    ? Object.values(value).reduce((sum: number, part) => sum + piecesIn(part), 0)
    : Number(value === piece)

/** A round trip takes two and a half heartbeats. */
const slow: Link.Link = { ...Link.perfect, delay: Link.constant(1.25 * heartbeatMs) }
const fast: Link.Link = { ...Link.perfect, delay: Link.constant(10) }

/** Three members with a leader, and the number of pieces that were sent to a follower. */
const start = Effect.gen(function* () {
  const sent = new Map<string, number>()
  const counting = Layer.effect(Network)(Network.useSync(({ attach, send }) => ({
    attach,
    send: (envelope) => {
      sent.set(envelope.to.node, (sent.get(envelope.to.node) ?? 0) + piecesIn(envelope.message))
      send(envelope)
    },
  })))
  const cluster = yield* Cluster.make({
    nodes: members,
    layer: (id) => Layer.provide(tested.protocol.layer({ id, members, pace: small }), Layer.fresh(counting)),
    links: fast,
  })
  yield* Effect.sleep(5 * electionTimeoutMs)
  const leader = Option.getOrThrow((yield* cluster.on(members[0])(status)).leader)
  const [follower = leader, other = leader] = members.filter((member) => member !== leader)
  return { cluster, leader, follower, other, sent }
})

const run = <A, E>(program: Effect.Effect<A, E, Scope.Scope>) =>
  Effect.map(Simulation.run(program, { seed: 1, duration: "1 minute" }), ({ value }) => Option.getOrThrow(value))

interface Meanwhile {
  readonly link: Link.Link
  readonly load?: Effect.Effect<unknown, unknown, ReplicatedLog>
}

/** How many times each piece is sent to a follower that has missed them all, as slots or as parts of a snapshot. */
const copies = (missed: "slots" | "a snapshot", { link, load }: Meanwhile) =>
  run(Effect.gen(function* () {
    const { cluster, follower, leader, sent } = yield* start
    yield* cluster.crash(follower)
    for (let count = 0; count < pieces; count++) yield* cluster.on(leader)(propose(piece))
    const { decided: end } = yield* cluster.on(leader)(status)
    const parts = Array.from({ length: pieces }, () => piece)
    if (missed === "a snapshot") yield* cluster.on(leader)(ReplicatedLog.use((log) => log.compact({ end, parts })))
    yield* Effect.sleep(heartbeatMs)
    yield* cluster.setLinks((from, to) => from === follower || to === follower ? link : fast)
    if (load !== undefined) {
      yield* Effect.forkScoped(
        Effect.forever(Effect.delay(Effect.forkScoped(Effect.ignore(cluster.on(leader)(load))), 5)),
      )
    }
    sent.clear()
    yield* cluster.restart(follower)
    while ((yield* cluster.on(follower)(status)).decided < end) yield* Effect.sleep(10)
    return (sent.get(follower) ?? 0) / pieces
  }))

const read = ReplicatedLog.use((log) => log.readIndex)

const cases: ReadonlyArray<readonly [string, Meanwhile, most: number]> = [
  ["while the leader serves reads", { link: fast, load: read }, 1],
  ["while the leader takes writes", { link: fast, load: propose("w") }, 1],
  ["if a round trip takes longer than a heartbeat", { link: slow }, 1],
  ["if the network repeats every message", { link: { ...fast, duplication: 1 }, load: read }, 1.5],
  ["if the network loses every fifth message", { link: { ...fast, loss: 0.2 }, load: read }, 2],
]

for (const missed of ["slots", "a snapshot"] as const) {
  for (const [when, meanwhile, most] of cases) {
    it.effect(`ReplicatedLog: a follower that has missed ${missed} is sent at most ${most} times as much ${when}`, () =>
      Effect.gen(function* () {
        const sent = yield* copies(missed, meanwhile)
        expect(sent).toBeGreaterThanOrEqual(1)
        expect(sent).toBeLessThanOrEqual(most)
      }))
  }
}

it.effect("ReplicatedLog: slots in flight are sent once if a round trip takes longer than two heartbeats", () =>
  run(Effect.gen(function* () {
    const { cluster, follower, leader, sent } = yield* start
    yield* cluster.setLinks(slow)
    for (let count = 0; count < 5; count++) yield* cluster.on(leader)(propose(piece))
    expect(sent.get(follower)).toBe(5)
  })))

it.effect("ReplicatedLog: a slot in flight is not sent again and again to a follower that still catches up", () =>
  run(Effect.gen(function* () {
    const { cluster, follower, leader, other, sent } = yield* start
    yield* cluster.crash(follower)
    for (let count = 0; count < 100; count++) yield* cluster.on(leader)(propose("y".repeat(400)))
    yield* cluster.restart(follower)
    yield* cluster.crash(other)
    yield* cluster.on(leader)(propose(piece))
    expect(sent.get(follower)).toBeLessThanOrEqual(2)
    expect(sent.get(other)).toBe(1)
  })))

it.effect("ReplicatedLog: a slot that is lost on its way to all followers is decided within three heartbeats", () =>
  run(Effect.gen(function* () {
    const { cluster, leader } = yield* start
    yield* cluster.setLinks({ ...fast, loss: 1 })
    yield* Effect.forkScoped(Effect.delay(cluster.setLinks(fast), 1))
    const decided = yield* Effect.timeoutOption(cluster.on(leader)(propose(piece)), 3 * heartbeatMs)
    expect(Option.isSome(decided)).toBe(true)
  })))
