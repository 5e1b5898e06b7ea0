/** How every `AtomicCommit` deletes its records, and stays safe without them. */
import { describe, expect } from "@effect/vitest"
import { Effect } from "effect"
import { leftovers, workOf } from "../../../src/testing/campaign/commit.ts"
import type { CommitProtocol } from "../../../src/testing/campaign/commitProtocols.ts"
import { a, delayMs, everywhere, members, participants, settle, start, x, y, z } from "./cluster.ts"
import { simulated } from "./conformance.ts"

const names = new Set(["t", "refused", "late"])

/** Runs the suite for a protocol. */
export const forgetting = (protocol: CommitProtocol): void =>
  void describe(`${protocol.name} deletes the records of a transaction`, () => {
    simulated(
      "that has ended, ignores late copies of all its messages, and still answers a repeated call",
      function* () {
        const { cluster, commit, replay, steps } = yield* start(protocol)
        const calls = Effect.all([commit("t"), commit("refused", workOf(participants, z))])
        expect(yield* calls).toEqual(["committed", "aborted"])
        yield* settle
        expect(leftovers(cluster, names)).toEqual([])
        const before = steps()
        yield* Effect.andThen(replay, settle)
        yield* Effect.forEach(members, cluster.restart)
        yield* Effect.andThen(replay, settle)
        expect(yield* calls).toEqual(["committed", "aborted"])
        expect((yield* Effect.flip(commit("t", workOf([x, y])))).message).toContain("used for other work")
        expect([steps(), leftovers(cluster, names)]).toEqual([before, []])
      },
    )

    simulated(
      "only after a participant that was down in doubt has its outcome, and deletes later ones meanwhile",
      function* () {
        const { cluster, commit, states, untilVoted } = yield* start(protocol)
        yield* untilVoted("t")
        yield* Effect.delay(cluster.crash(z), delayMs)
        yield* Effect.andThen(commit("late", workOf([x, y])), settle)
        expect(leftovers(cluster, new Set(["late"]))).toEqual([])
        expect(leftovers(cluster, names)).toContainEqual(expect.stringMatching(/^Participant.+ at y$/))
        yield* cluster.restart(z)
        expect(yield* states("t")).toEqual(everywhere("committed"))
        expect(leftovers(cluster, names)).toEqual([])
      },
    )

    simulated("whose abort has overtaken its request to prepare", function* () {
      const { cluster, commit, replay, states } = yield* start(protocol)
      yield* cluster.crash(z)
      expect(yield* commit("t")).toBe("aborted")
      // A repeated request may still be on its way.
      yield* Effect.sleep(2 * delayMs)
      yield* Effect.andThen(cluster.restart(z), settle)
      expect(leftovers(cluster, names)).toEqual([])
      yield* replay
      expect(yield* states("t")).toEqual({ x: "aborted", y: "aborted" })
    })

    simulated("that only a resource had prepared before a crash, and never prepares it again", function* () {
      const { cluster, commit, replay, states } = yield* start(protocol)
      const repair = cluster.hardware(y).disk.refuseSyncs("the disk is full")
      expect(yield* commit("t")).toBe("aborted")
      yield* cluster.crash(x)
      repair()
      yield* Effect.replicateEffect(Effect.andThen(cluster.restart(y), settle), 2)
      yield* replay
      expect(yield* states("t")).toEqual(everywhere("aborted"))
      yield* Effect.andThen(cluster.restart(x), settle)
      expect(leftovers(cluster, names)).toEqual([])
    })

    simulated("and its outcome after `keepOutcomes`, when the name is free for other work", function* () {
      let prepares = 0
      // `y` has a resource that accepts a name twice.
      const { cluster, commit } = yield* start(protocol, () => ({
        prepare: (_, work) => Effect.sync(() => (prepares++, work === "yes" ? "yes" : "no")),
        commit: () => Effect.void,
        abort: () => Effect.void,
      }), { keepOutcomes: "3 seconds" })
      expect(yield* commit("t", { y: "yes" }, y)).toBe("committed")
      yield* settle
      expect([yield* commit("t", { y: "yes" }, y), prepares]).toEqual(["committed", 1])
      yield* settle
      const cells = [a, y].flatMap((node) => [...cluster.hardware(node).disk.copy().cells.keys()])
      expect(cells.filter((cell) => cell.endsWith("/t"))).toEqual([])
      expect([yield* commit("t", { y: "no" }, y), prepares]).toEqual(["aborted", 2])
    })
  })
