/** What every `AtomicCommit` must do. */
import { describe, expect, it } from "@effect/vitest"
import { Effect, type Scope } from "effect"
import { workOf } from "../../../src/testing/campaign/commit.ts"
import type { CommitProtocol } from "../../../src/testing/campaign/commitProtocols.ts"
import { live } from "../../support/seeds.ts"
import { a, b, c, delayMs, everywhere, members, participants, settle, start, x, y, z } from "./cluster.ts"

/** A test in virtual time. */
export const simulated = (name: string, test: () => Effect.fn.Return<void, unknown, Scope.Scope>): void =>
  it.effect(name, () => live(Effect.gen(test), 1))

const withoutFaults = (protocol: CommitProtocol) => {
  simulated("commits everywhere if all vote yes, and returns after its own resource has committed", function* () {
    const { commit, resources, states } = yield* start(protocol)
    expect(yield* commit("t")).toBe("committed")
    expect(resources.statesOf("x/t").x).toBe("committed")
    expect(yield* states("t")).toEqual(everywhere("committed"))
    expect(yield* commit("alone", workOf([x]))).toBe("committed")
  })

  simulated("aborts everywhere if one votes no, without waiting for a timeout", function* () {
    const { commit, states } = yield* start(protocol)
    expect(yield* Effect.timeout(commit("t", workOf(participants, z)), 5 * delayMs)).toBe("aborted")
    expect(yield* states("t")).toEqual(everywhere("aborted"))
    expect(yield* commit("own", workOf(participants, x))).toBe("aborted")
    expect(yield* states("own")).toEqual({ x: "aborted" })
  })

  simulated("keeps concurrent transactions apart, even if two nodes use one name", function* () {
    const { commit } = yield* start(protocol)
    const calls = members.map((node) => commit("t", workOf(members, node === b ? y : undefined), node))
    expect(yield* Effect.all(calls, { concurrency: "unbounded" })).toEqual(
      members.map((node) => node === b ? "aborted" : "committed"),
    )
  })
}

const withCrashes = (protocol: CommitProtocol) => {
  simulated("repeats the outcome of a name after all nodes restart, and refuses other work under it", function* () {
    const { cluster, commit } = yield* start(protocol)
    yield* commit("t")
    yield* Effect.forEach(members, cluster.restart)
    expect(yield* commit("t")).toBe("committed")
    expect((yield* Effect.flip(commit("t", workOf([x, y])))).message).toContain("used for other work")
  })

  simulated("aborts if a participant is down", function* () {
    const { cluster, commit, states } = yield* start(protocol)
    yield* cluster.crash(z)
    expect(yield* commit("t")).toBe("aborted")
    expect(yield* states("t")).toEqual({ x: "aborted", y: "aborted" })
  })

  simulated("commits at a participant that crashed after its yes, when it returns", function* () {
    const { cluster, states, untilVoted } = yield* start(protocol)
    yield* untilVoted("t")
    yield* Effect.delay(cluster.crash(z), delayMs)
    expect(yield* states("t")).toEqual({ x: "committed", y: "committed", z: "prepared" })
    yield* Effect.forEach(members, cluster.restart)
    expect(yield* states("t")).toEqual(everywhere("committed"))
  })

  simulated("ends a transaction if all nodes crash in doubt", function* () {
    const { cluster, commit, states, untilVoted } = yield* start(protocol)
    yield* untilVoted("t")
    yield* Effect.forEach(members, cluster.crash)
    yield* Effect.andThen(settle, Effect.forEach(members, cluster.restart))
    expect(yield* states("t")).toEqual(everywhere(yield* commit("t")))
  })
}

const withoutACoordinator = (protocol: CommitProtocol) => {
  simulated("ends open transactions and commits new ones, whichever coordinator is down", function* () {
    const { cluster, commit, states, untilVoted } = yield* start(protocol)
    for (const node of [a, b, c]) {
      yield* Effect.andThen(untilVoted(node), cluster.crash(node))
      expect(yield* states(node)).toEqual(everywhere(yield* commit(node)))
      expect(yield* commit(`without ${node}`)).toBe("committed")
      yield* Effect.andThen(cluster.restart(node), settle)
    }
  })
}

/** Runs the suite for a protocol. */
export const conformance = (protocol: CommitProtocol): void =>
  void describe(protocol.name, () => {
    withoutFaults(protocol)
    withCrashes(protocol)
    if (protocol.isFaultTolerant) withoutACoordinator(protocol)
  })
