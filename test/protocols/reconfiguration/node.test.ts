/** What a node with views accepts, and what it says about itself. */
import { expect, it } from "@effect/vitest"
import { Cause, Clock, Effect, Fiber, Option, Stream } from "effect"
import * as Seal from "../../../src/protocols/reconfiguration/seal.ts"
import { makeDisk } from "../../../src/storage/mod.ts"
import { simulate } from "../../support/simulate.ts"
import { id } from "../log/machines.ts"
import { cluster, three } from "./cluster.ts"

it.effect.each(
  [
    ["", "raft", "view 1 has no members"],
    ["aba", "raft", "a node is listed twice"],
    ["a", "zab", `view 1 runs "zab"; add it to the protocols`],
  ] as const,
)("a first view that cannot work is refused: %j", ([founders, protocol, problem]) =>
  simulate(Effect.gen(function* () {
    expect((yield* Effect.flip(cluster(founders, protocol)("a"))).message).toContain(problem)
  })))

it.effect("a command cannot pass for a seal", () =>
  simulate(Effect.gen(function* () {
    const { log, views } = yield* cluster("a")("a")
    yield* log.propose({ seal: 1 })
    const forged = Seal.make({ ...yield* views.current, number: 2 })
    expect(Cause.pretty(yield* Effect.flip(Effect.sandbox(log.propose(forged))))).toContain("which views reserve")
  })))

it.effect("the changes of views begin with the current one, and name each view once", () =>
  simulate(Effect.gen(function* () {
    const { change, views } = yield* cluster("a")("a")
    const seen = yield* Effect.forkChild(Stream.runCollect(Stream.take(views.changes, 2)))
    yield* change({ _tag: "Protocol", protocol: "raft" })
    expect((yield* Fiber.join(seen)).map(({ number }) => number)).toEqual([1, 2])
  })))

it.effect("a node has a vote only as a member that has not lost its disk", () =>
  simulate(Effect.gen(function* () {
    const start = cluster("abc")
    const nodes = [yield* start("a"), yield* start("b", makeDisk(), { rejoin: true }), yield* start("d")]
    const statuses = yield* Effect.forEach(nodes, ({ log }) => Effect.delay(log.status, 10))
    expect(statuses.map(({ votes }) => votes)).toEqual([true, false, false])
  })))

it.effect("a leader that resigns hands over, and returns at once if its view has no other member", () =>
  simulate(Effect.gen(function* () {
    const { leader, one, other } = yield* three()
    yield* leader.log.resign
    expect(yield* leader.log.leader).not.toEqual(Option.some(leader.name))
    for (const node of [one, other]) yield* leader.change({ _tag: "Remove", node: id(node.name) })
    const startMs = yield* Clock.currentTimeMillis
    yield* leader.log.resign
    expect(yield* Clock.currentTimeMillis).toBe(startMs)
  })))
