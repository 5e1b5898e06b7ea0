/** The gate's share of an operator's days, and scripted days for what drawn ones have found. */
import { readFileSync } from "node:fs"
import { expect, it } from "@effect/vitest"
import { Array as Arr, Effect, Fiber, Stream } from "effect"
import { beginSplit, reportOf } from "../../../src/partitions/operator/splits.ts"
import { NodeId } from "../../../src/model/NodeId.ts"
import { localOf } from "../../../src/partitions/node/LocalPartition.ts"
import { Replica, type RunningReplica } from "../../../src/replicated/replica/Replica.ts"
import { together } from "../../../src/testing/campaign/chance.ts"
import type { Disk } from "../../../src/testing/simulation/Disk.ts"
import { edited } from "../../slips/Slip.ts"
import { root } from "../../support/copyProject.ts"
import { live, liveWith, type Verdict } from "./day.ts"
import { type Episode, relocate } from "./episodes.ts"
import { install } from "./files.ts"
import type { Cluster } from "./Machines.ts"
import type { Operator } from "./Operator.ts"
import { backUp, restore } from "./restores.ts"
import { slips } from "./slips.ts"
import { split } from "./splits.ts"

const expectPassed = ({ story, violation }: Verdict) => expect(violation, story.join("\n")).toBeUndefined()

for (const seed of [0, 1, 2, 3]) {
  it.live(`the day of seed ${seed} passes`, () => Effect.map(live(seed), expectPassed))
}

it("every slip still fits the code", () => {
  for (const edits of Object.values(slips)) {
    for (const { file } of edits) {
      const text = readFileSync(`${root}/${file}`, "utf8")
      expect(edited(file, text, edits)).not.toBe(text)
    }
  }
})

const a = NodeId.make("a")

/** The day must pass, and lead to these situations. */
const scripted = (name: string, expected: ReadonlyArray<string>, work: Episode) =>
  it.live(name, () =>
    Effect.map(liveWith(work, 1, { nodes: [a] }), (verdict) => {
      expectPassed(verdict)
      expect([...verdict.situations]).toEqual(expect.arrayContaining([...expected]))
    }))

const splitOff = Effect.fnUntraced(function* (operator: Operator, source: Cluster) {
  const spare = yield* operator.start(operator.newNumber())
  yield* split(operator, { source, spare }, [])
  return spare
})

const restoreAll = (operator: Operator) =>
  Effect.forEach(
    operator.backups.slice(-1),
    (backup) => restore(operator, { backup, files: backup.files, stopsHeirs: true }),
  )

const everyType = ["Account", "Cart", "Trial"] as const

scripted(
  "old clients forget the partitions that two restores to before a split have removed",
  ["a restore of all to before a split"],
  Effect.fnUntraced(function* (operator, users) {
    yield* backUp(operator)
    for (let round = 0; round < 2; round++) {
      yield* splitOff(operator, operator.first)
      yield* users.check(everyType)
      yield* restoreAll(operator)
      yield* users.check(everyType)
    }
  }),
)

scripted(
  "a restored partition never says that it serves, not even before its first batch",
  [],
  Effect.fnUntraced(function* (operator) {
    const one = yield* splitOff(operator, operator.first)
    yield* backUp(operator)
    const [{ machines, version }, file] = [operator, operator.backups[0]!.files[1]!]
    const fill = (disk: Disk) => install(file, machines.hardware.protocol, disk)
    const starting = yield* Effect.forkChild(
      machines.start({ number: one.number, version, place: "copy", install: fill }),
    )
    const client = yield* machines.connect("copy", 10_000)
    const ask = (at: number) => Effect.delay(operator.orViolated("a report", reportOf(client)), 5 * at)
    const reports = yield* Effect.forEach(Arr.range(0, 400), ask, { concurrency: "unbounded" })
    expect(Arr.dedupe(reports.map(({ mode }) => mode))).toEqual(["restored"])
    yield* machines.stopForGood(yield* Fiber.join(starting))
  }, Effect.scoped),
)

scripted(
  "resume names a cure if a partition is restored beside one that has split off since",
  ["a cure by restoring all partitions"],
  Effect.fnUntraced(function* (operator, users) {
    yield* splitOff(operator, operator.first)
    yield* backUp(operator)
    yield* splitOff(operator, operator.first)
    yield* users.check(everyType)
    for (const backup of operator.backups) {
      yield* restore(operator, { backup, files: backup.files.slice(0, 1), stopsHeirs: false })
    }
  }),
)

const begin = Effect.fnUntraced(function* (operator: Operator, source: Cluster, spare: Cluster) {
  yield* beginSplit(yield* operator.connect(source), yield* operator.connect(spare))
}, (command, operator) => operator.orViolated("a split", Effect.scoped(command)))

/** Returns in the very step in which a node installs the cut. */
const untilCut = ({ site }: Cluster) =>
  Effect.orDie(
    site.on(a)(Replica.use((replica) =>
      Stream.runHead(Stream.filter(localOf(replica as RunningReplica)!.changes, ({ own }) => own?.isSweeping === true))
    )),
  )

scripted(
  "a split whose nodes move before the cut can begin again",
  ["a cure by beginning a split again"],
  Effect.fnUntraced(function* (operator) {
    const [source, spare] = [operator.first, yield* operator.start(1)]
    yield* begin(operator, source, spare)
    yield* relocate(operator, [spare, source])
    yield* split(operator, { source, spare }, [])
  }),
)

scripted(
  "a split whose target moves right after the cut is finished by resume",
  ["a cure by naming the new addresses"],
  Effect.fnUntraced(function* (operator) {
    const [source, spare] = [operator.first, yield* operator.start(1)]
    yield* begin(operator, source, spare)
    yield* untilCut(source)
    yield* relocate(operator, [spare, source])
    expect((yield* operator.reportAt(spare)).mode).toBe("spare")
    yield* split(operator, { source, spare }, [])
  }),
)

scripted(
  "two partitions that cannot reach each other do not give away one number twice",
  ["a cure by another number"],
  Effect.fnUntraced(function* (operator) {
    const sources = [operator.first, yield* splitOff(operator, operator.first)]
    const number = operator.newNumber()
    const splits = yield* Effect.forEach(
      sources,
      (source) => Effect.map(operator.start(number), (spare) => ({ source, spare })),
    )
    yield* relocate(operator, sources)
    yield* Effect.forEach(splits, (one) => split(operator, one, splits.filter((other) => other !== one)), together)
  }),
)
