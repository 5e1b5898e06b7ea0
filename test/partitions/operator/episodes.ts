/** What an operator sets out to do. A day inspects the partitions after each episode. */
import { Array as Arr, Effect, Random } from "effect"
import { oneOf, pick, sleepAbout, together } from "../../../src/testing/campaign/chance.ts"
import { deploy, rollOut } from "./deploys.ts"
import type { Cluster } from "./Machines.ts"
import type { Backup, Operator } from "./Operator.ts"
import { describe, type Type, typesOf, type Version } from "./program.ts"
import * as Restores from "./restores.ts"
import * as Splits from "./splits.ts"
import type { Users } from "./Users.ts"

export type Episode = (operator: Operator, users: Users) => Effect.Effect<void>

const maxPartitions = 4

/** At least one of these, in any order. */
const someOf = Effect.fnUntraced(function* <A>(all: Iterable<A>) {
  const shuffled = yield* Random.shuffle(all)
  return shuffled.slice(0, yield* Random.nextIntBetween(1, Math.max(1, shuffled.length - 1)))
})

/** It meets many jobs. */
const backUp: Episode = Effect.fnUntraced(function* (operator, users) {
  users.called = ["Account"]
  yield* users.during(Restores.backUp(operator), 80)
})

const crash = Effect.fnUntraced(function* ({ machines, story }: Operator) {
  const cluster = yield* pick([...machines.running])
  const node = yield* pick(cluster.site.nodes)
  story.reached("a crash", `node ${node} of ${cluster.name}`)
  yield* cluster.site.crash(node)
  yield* sleepAbout(yield* oneOf(100, 2000))
  if (machines.running.has(cluster)) yield* machines.restart(cluster, [node])
})

export const relocate = Effect.fnUntraced(function* (operator: Operator, moving: ReadonlyArray<Cluster>) {
  const { machines, story } = operator
  story.reached(
    `new addresses for ${moving.length === machines.running.size ? "all" : "some"}`,
    moving.map(({ name }) => name).join(", "),
  )
  operator.hasMoved = true
  for (const cluster of moving) yield* machines.kill(cluster)
  for (const cluster of moving) machines.move(cluster)
  for (const cluster of moving) yield* machines.restart(cluster)
})

const changeAddresses = Effect.fnUntraced(function* (operator: Operator) {
  const all = [...operator.machines.running]
  yield* relocate(operator, yield* oneOf(all, all, yield* someOf(all)))
})

/** Runs splits at once, and perhaps something else at any of their steps. */
const splitAll = Effect.fnUntraced(function* (operator: Operator, splits: ReadonlyArray<Splits.Split>) {
  const meanwhile = yield* oneOf(Effect.void, Restores.backUp(operator), crash(operator), changeAddresses(operator))
  const each = splits.map((one) => Splits.split(operator, one, splits.filter((other) => other !== one)))
  yield* Effect.all(
    [...each, Effect.andThen(sleepAbout(20 * operator.machines.hardware.latencyMs), meanwhile)],
    together,
  )
})

export const split: Episode = Effect.fnUntraced(function* (operator, users) {
  const source = yield* pick([...operator.partitions])
  const spare = yield* operator.start(operator.newNumber())
  yield* users.during(splitAll(operator, [{ source, spare }]), 300)
})

/** The new nodes often share a number, and now and then their source. */
const splitTwice: Episode = Effect.fnUntraced(function* (operator, users) {
  const [one, other] = [yield* pick([...operator.partitions]), yield* pick([...operator.partitions])]
  const sources = yield* oneOf([one, other], [...operator.partitions].slice(-2), [...operator.partitions].slice(0, 2))
  const shared = yield* oneOf(operator.newNumber(), undefined)
  const splits = yield* Effect.forEach(
    sources,
    (source) => Effect.map(operator.start(shared ?? operator.newNumber()), (spare) => ({ source, spare })),
  )
  if (splits.length > 1) operator.story.reached("two splits at once")
  yield* users.during(splitAll(operator, splits))
})

const restoreFrom = Effect.fnUntraced(function* (operator: Operator, users: Users, backups: ReadonlyArray<Backup>) {
  const backup = yield* pick(backups)
  const files = yield* oneOf(backup.files, yield* someOf(backup.files))
  const stopsHeirs = yield* oneOf(true, true, true, false)
  yield* users.during(Restores.restore(operator, { backup, files, stopsHeirs }))
})

const restore: Episode = (operator, users) => restoreFrom(operator, users, operator.backups)

const restoreLatest: Episode = (operator, users) => restoreFrom(operator, users, operator.backups.slice(-1))

const move: Episode = (operator, users) => users.during(changeAddresses(operator))

const drawChange = (version: Version): Effect.Effect<Version> =>
  oneOf<Version>(
    { ...version, roomKey: "team" },
    { ...version, roomKey: "name" },
    { ...version, isRenamed: !version.isRenamed },
  )

/** Tries a version on some nodes of one partition. Then all get it, or the earlier one, or one with another key for rooms. */
const canary: Episode = Effect.fnUntraced(function* (operator, users) {
  const earlier = operator.version
  const tried = yield* drawChange(earlier)
  const cluster = yield* pick([...operator.partitions])
  const nodes = yield* oneOf(cluster.site.nodes, yield* someOf(cluster.site.nodes))
  users.called = yield* oneOf<ReadonlyArray<Type>>(typesOf(earlier), ["Room"])
  operator.story.reached("a canary", `${describe(tried)}, on ${nodes.join(", ")} of partition ${cluster.number}`)
  yield* users.during(Effect.andThen(deploy(operator, tried, cluster, nodes), Effect.sleep("4 seconds")), 400)
  const corrected: Version = { ...tried, roomKey: tried.roomKey === "team" ? "name" : "team" }
  const next = yield* oneOf(earlier, tried, corrected)
  if (next === earlier) operator.story.reached("a rollback")
  yield* users.during(rollOut(operator, next))
})

/** Drops the trials, with or without their actors, or brings them back. */
const retire: Episode = Effect.fnUntraced(function* (operator, users) {
  const { story, version } = operator
  users.called = Arr.difference(users.called, ["Trial"])
  if (version.hasTrials && (yield* oneOf(true, true, false))) {
    yield* users.check(typesOf(version))
    yield* users.deleteAll("Trial")
    story.reached("a type whose actors are all deleted")
    // Their rows go in the background.
    yield* Effect.sleep("2 seconds")
  }
  if (version.hasTrials) story.reached("a retired type")
  yield* users.during(rollOut(operator, { ...version, hasTrials: !version.hasTrials }))
})

/** Episodes that are possible now. Some matter most in a certain order. */
export const drawEpisodes = ({ backups, partitions }: Operator): Effect.Effect<ReadonlyArray<Episode>> =>
  pick([
    [canary],
    [canary],
    [retire],
    [move],
    [backUp, restoreLatest],
    backups.length > 0 ? [restore] : [backUp],
    ...partitions.size < maxPartitions ? [[split], [retire, split], [backUp, split, restoreLatest], [splitTwice]] : [],
  ])
