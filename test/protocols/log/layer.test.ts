/** What a node makes of its options and its disk, whatever its protocol. */
import { expect, it } from "@effect/vitest"
import { Effect, Exit, Option, Stream } from "effect"
import { Slot } from "../../../src/model/mod.ts"
import { Decided } from "../../../src/protocols/log/events.ts"
import { multiPaxos } from "../../../src/protocols/multipaxos/mod.ts"
import { raft, variant } from "../../../src/protocols/raft/mod.ts"
import { viewstamped } from "../../../src/protocols/viewstamped/mod.ts"
import { emit } from "../../../src/role/mod.ts"
import { delayMs, simulate } from "../../support/simulate.ts"
import { elected, electionTimeoutMs, id, Machine, machines, startAll } from "./machines.ts"

const member = { id: id("a"), members: ["a", "b", "c"].map(id) }

for (const option of ["rejoin", "founds"] as const) {
  it.effect(`a node refuses \`${option}\` if one member is a quorum, and only then`, () =>
    Effect.gen(function* () {
      const checked = (phase1: number, phase2: number) =>
        Effect.exit(multiPaxos.check({ ...member, [option]: true, quorums: { phase1, phase2 } }))
      for (const exit of [yield* checked(1, 3), yield* checked(3, 1)]) {
        expect(Exit.findErrorOption(exit)).toMatchObject(Option.some({ _tag: "InvalidQuorums" }))
      }
      expect(yield* checked(2, 2)).toEqual(Exit.void)
    }))
}

it.effect("without a failure detector, a follower gives up a silent leader after the shortest election timeout", () =>
  simulate(Effect.gen(function* () {
    const [leader, follower] = yield* Effect.flatMap(startAll(machines(["a", "b", "c"])), elected)
    yield* leader.machine.crash
    yield* Effect.sleep(electionTimeoutMs / 2 + 2 * delayMs)
    expect(yield* follower.log.leader).not.toEqual(Option.some(leader.machine.id))
  })))

it.effect("a node that restarts reports the snapshot on its disk", () =>
  simulate(Effect.gen(function* () {
    const [machine] = machines(["a"])
    const log = yield* machine.start
    yield* log.propose("x")
    const snapshot = { end: Slot.Slot.make(1), parts: ["x"] }
    yield* Effect.timeout(log.compact(snapshot), electionTimeoutMs)
    yield* machine.crash
    expect(yield* (yield* machine.start).snapshot).toEqual(Option.some(snapshot))
  })))

it.effect("a node does not start on the disk of another protocol, and its log says why", () =>
  simulate(Effect.gen(function* () {
    const [old] = machines(["a"], { protocol: raft })
    const log = yield* old.start
    yield* log.propose("x")
    yield* log.propose("y")
    yield* old.crash
    const other = yield* new Machine(old.id, { members: [old.id], protocol: viewstamped }, old.disk).start
    const failure = yield* Effect.flip(Effect.timeout(Stream.runDrain(other.leaderChanges), electionTimeoutMs))
    expect(failure).toMatchObject({ _tag: "NodeFailed" })
    expect(failure.message).toContain(`"Raft.log/" is the log of another protocol. Start the node with that protocol`)
  })))

it.effect("the readers of a log fail if its replica skips a slot", () =>
  simulate(Effect.gen(function* () {
    const protocol = variant({
      name: "skipping",
      on: {
        *Propose(state, { command }) {
          yield* emit(Decided({ slot: Slot.advance(state.chosen), commands: [command] }))
          return state
        },
      },
    })
    const [machine] = machines(["a"], { protocol })
    const log = yield* machine.start
    yield* Effect.ignore(log.propose("x"))
    const failure = yield* Effect.flip(Effect.timeout(log.follow(Slot.Slot.make(0), () => true), electionTimeoutMs))
    expect(failure).toMatchObject({ _tag: "NodeFailed" })
    expect(failure.message).toContain("slot 1 is reported as decided before slot 0")
  })))
