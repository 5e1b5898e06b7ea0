/** A replaced disk gets its vote back at every size of cluster, whether or not clients write. */
import { expect, it } from "@effect/vitest"
import { Effect, Option } from "effect"
import { majority } from "../../../../src/model/Quorum.ts"
import { simulate } from "../../../support/simulate.ts"
import { elected, electionTimeoutMs, Machine, machines, pace, startAll, tested } from "../machines.ts"

/** The log takes many messages, and its first slots are in a snapshot. */
const small = { ...pace, maxTransfer: 2, keep: 0 }

const recovers = Effect.fnUntraced(function* (size: number, whose: "leader" | "follower", isBusy: boolean) {
  expect(tested.protocol.disksThatMayBeLost(size)).toBe(1)
  const options = { pace: small, quorums: majority(size) }
  const all = machines(Array.from("abcde".slice(0, size)), options)
  const nodes = yield* Effect.flatMap(startAll(all), elected)
  const [leader, follower] = nodes
  if (leader === undefined || follower === undefined) return expect.fail("there are fewer than two members")
  const [lost, kept] = whose === "leader" ? [leader, follower] : [follower, leader]
  for (let command = 0; command < 4; command++) yield* leader.log.propose(command)
  const end = yield* leader.log.readIndex
  yield* Effect.sleep(electionTimeoutMs)
  for (const { log } of nodes) yield* log.compact({ end, parts: ["0 to 3"] })
  for (let command = 4; command < 10; command++) yield* leader.log.propose(command)
  yield* Effect.forkScoped(Effect.ignore(leader.log.propose("in flight")))
  yield* Effect.sleep(15)
  yield* lost.machine.crash
  const write = Effect.forkScoped(Effect.ignore(kept.log.propose("meanwhile")))
  if (isBusy) yield* Effect.forkScoped(Effect.forever(Effect.delay(write, 30)))
  yield* Effect.sleep(3 * electionTimeoutMs)

  const members = all.map(({ id }) => id)
  const back = yield* new Machine(lost.machine.id, { ...options, members, rejoin: true }).start
  yield* Effect.sleep(10 * electionTimeoutMs)
  const { decided, votes } = yield* back.status
  expect(votes).toBe(true)
  expect(decided).toBeGreaterThanOrEqual(10)
  expect(Option.getOrThrow(yield* back.snapshot).parts).toEqual(["0 to 3"])
  expect((yield* back.propose("after")).slot).toBeGreaterThanOrEqual(decided)
})

for (const size of [2, 3, 4, 5]) {
  for (const whose of ["leader", "follower"] as const) {
    for (const isBusy of [false, true]) {
      const clients = isBusy ? "while clients write" : "although no client writes"
      it.effect(`ReplicatedLog: of ${size} members, a ${whose} that loses its disk votes again ${clients}`, () =>
        simulate(recovers(size, whose, isBusy)))
    }
  }
}
