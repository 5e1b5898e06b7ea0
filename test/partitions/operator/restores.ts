/** An operator backs partitions up, restores some or all of them, and runs `synod partitions resume`. */
import { Array as Arr, Effect, Equal, Result } from "effect"
import { contains } from "../../../src/model/Partition.ts"
import * as Resume from "../../../src/partitions/operator/resume.ts"
import { ReplicatedClient } from "../../../src/replicated/client/ReplicatedClient.ts"
import { oneOf } from "../../../src/testing/campaign/chance.ts"
import { curesByDeploy } from "./deploys.ts"
import { downloadAll, type File, install } from "./files.ts"
import { type Cluster, entranceOf } from "./Machines.ts"
import { type Backup, type Cure, insisting, type Operator } from "./Operator.ts"

export const backUp = Effect.fnUntraced(function* (operator: Operator) {
  const { first, ledger, machines, story } = operator
  const end = ledger.beginBackup()
  const command = Effect.provideServiceEffect(downloadAll(machines, first), ReplicatedClient, operator.connect(first))
  const files = yield* operator.orViolated("a backup", insisting(Effect.scoped(command)))
  operator.backups = [...operator.backups, { files, fates: end() }]
  story.reached("a backup", `of the partitions ${files.map(({ number }) => number).join(", ")}`)
})

/** What a refused command must leave as it is: which clusters wait, and whether any partition counts on them. */
const standingOf = Effect.fnUntraced(function* (operator: Operator) {
  const reports = yield* Effect.forEach(operator.partitions, (cluster) => operator.reportAt(cluster))
  const waiting = [...operator.partitions].filter((_, at) => reports[at]?.mode !== "serving").map(({ name }) => name)
  const listed = reports.flatMap(({ directory }) => directory.map(({ name }) => name))
  return { waiting, listed: Arr.intersection(waiting, listed) }
})

/** The partitions, and the targets of the splits that are past their cut. */
const ownersOfBuckets = Effect.fnUntraced(function* (operator: Operator) {
  const reports = yield* Effect.forEach(operator.partitions, (cluster) => operator.reportAt(cluster))
  const listed = reports.flatMap(({ directory }) => directory.map(({ name }) => name))
  return [...operator.machines.running].filter((one) => operator.partitions.has(one) || listed.includes(one.name))
})

export const resume = Effect.fnUntraced(
  function* (operator: Operator, acceptsLoss: boolean, cures: () => ReadonlyArray<Cure>) {
    const before = yield* standingOf(operator)
    const clients = Effect.flatMap(ownersOfBuckets(operator), Effect.forEach((cluster) => operator.connect(cluster)))
    const command = Effect.scoped(Effect.flatMap(clients, (all) => Resume.resume(all, acceptsLoss)))
    const outcome = yield* Effect.result(insisting(command))
    if (Result.isSuccess(outcome)) return operator.story.tell(`has resumed: ${JSON.stringify(outcome.success)}`)
    const { message } = outcome.failure
    const after = yield* standingOf(operator)
    if (!Equal.equals(before, after)) {
      const change = `${JSON.stringify(before)} to ${JSON.stringify(after)}`
      return yield* operator.story.violated(`resume has changed ${change}, although it said: ${message}`)
    }
    yield* operator.cure(message, cures())
  },
)

export interface Restore {
  readonly backup: Backup
  readonly files: ReadonlyArray<File>
  /** Whether the operator also stops the partitions that have split off from these since the backup. */
  readonly stopsHeirs: boolean
}

const isWhole = ({ backup, files, stopsHeirs }: Restore): boolean =>
  files.length === backup.files.length && (stopsHeirs || files.length === 1)

/** The partitions whose buckets are in these files. The heirs have split off since. */
const ownersOf = Effect.fnUntraced(function* (operator: Operator, files: ReadonlyArray<File>) {
  const [originals, heirs] = [new Array<Cluster>(), new Array<Cluster>()]
  for (const cluster of operator.partitions) {
    const { from } = yield* operator.reportAt(cluster)
    if (files.some((file) => file.from === from)) originals.push(cluster)
    else if (files.some((file) => contains(file, from))) heirs.push(cluster)
  }
  return { originals, heirs }
})

const replace = Effect.fnUntraced(function* (operator: Operator, lost: ReadonlyArray<Cluster>, plan: Restore) {
  const { ledger, machines, partitions, version } = operator
  for (const cluster of lost) {
    partitions.delete(cluster)
    machines.entrances.delete(entranceOf(cluster.number))
    yield* machines.stopForGood(cluster)
  }
  // The last answers of the old nodes arrive.
  yield* Effect.sleep("1 second")
  ledger.restore(plan.backup.fates, plan.files, isWhole(plan))
  const keepsAddresses = yield* oneOf(true, false)
  for (const file of plan.files) {
    const cluster = yield* machines.start({
      number: file.number,
      version,
      place: keepsAddresses ? lost.find(({ number }) => number === file.number)?.at.place : undefined,
      install: (disk) => install(file, machines.hardware.protocol, disk),
    })
    operator.adopt(cluster)
  }
})

const curesOf = (operator: Operator, plan: Restore): ReadonlyArray<Cure> => {
  const { backup } = plan
  const isDue = !isWhole(plan)
  return [
    {
      name: "accepting a loss",
      words: /pass --accept-loss/,
      isDue,
      follow: () => resume(operator, true, () => []),
    },
    {
      name: "restoring all partitions",
      words: /restore all partitions from one backup/i,
      isDue,
      follow: () => restore(operator, { backup, files: backup.files, stopsHeirs: true }),
    },
    ...curesByDeploy(operator).map((cure): Cure => ({
      ...cure,
      // `resume` cannot tell whether a type that the program lacks has any rows.
      isDue,
      follow: (match) => Effect.andThen(cure.follow(match), resumeAfter(operator, plan)),
    })),
  ]
}

/** A refusal may name several cures, and each must work. */
const resumeAfter = (operator: Operator, plan: Restore): Effect.Effect<void> =>
  Effect.flatMap(oneOf(0, 0, 1, 2), (by) => resume(operator, false, () => Arr.rotate(curesOf(operator, plan), -by)))

export const restore: (operator: Operator, plan: Restore) => Effect.Effect<void> = Effect.fnUntraced(
  function* (operator, plan) {
    const { backup, files, stopsHeirs } = plan
    const { heirs, originals } = yield* ownersOf(operator, files)
    const position = operator.backups.indexOf(backup)
    operator.story.reached(
      `a restore of ${isWhole(plan) ? "all" : "some"}${heirs.length > 0 ? " to before a split" : ""}`,
      `${files.map(({ number }) => number).join(", ")} from backup ${position + 1}`,
    )
    yield* replace(operator, stopsHeirs || isWhole(plan) ? [...originals, ...heirs] : originals, plan)
    // Later backups are of a history that has been given up.
    operator.backups = operator.backups.slice(0, position + 1)
    if (backup.files.length > 1) yield* resumeAfter(operator, plan)
  },
)
