/**
 * Begins a split, watches it, or gives it up.
 *
 * @module
 */
import { Context, Effect, Layer, Option, Schedule } from "effect"
import { evenStart, rangeAt } from "../../model/Partition.ts"
import { Unavailable } from "../../replicated/client/errors.ts"
import { each } from "../../partitions/client/each.ts"
import { ReplicatedClient } from "../../replicated/client/ReplicatedClient.ts"
import type { ReplicatedClientService as Client } from "../../replicated/client/ReplicatedClientService.ts"
import type { Split } from "../../replicated/wire/ownership.ts"
import { PartitionRefused, Partitions } from "../../partitions/contract.ts"
import { awaitSplit, beginSplit, clientOf, identify, reportOf } from "../../partitions/operator/splits.ts"
import { describeSplit } from "../../partitions/operator/survey.ts"
import * as Cluster from "../cluster.ts"
import { allPartitions } from "../deployment.ts"
import { print, printNotice, progressReporter, showProgress } from "../output.ts"
import * as Local from "./local.ts"

const refuse = (problem: string) => new PartitionRefused({ problem })

const connect = (access: Cluster.ClusterAccess, nodes: string) =>
  Effect.map(Layer.build(Cluster.layer({ ...access, nodes, cluster: Option.none() })), Context.get(ReplicatedClient))

const whileSilent = { while: (error: unknown) => error instanceof Unavailable, schedule: Schedule.spaced("1 second") }

const whileHeldUp = "It goes on by itself once that is mended, and this command waits until then. " +
  "You may stop the command, and give the split up with --undo."

/** A restored partition still shows the split of its source, so it is refused. */
const sourceOf = (number: number) => Effect.andThen(allPartitions, clientOf(number))

/** Watches a split to its end, also while its partition is down. */
const watch = Effect.fnUntraced(function* (source: Client, target: string) {
  const show = yield* progressReporter
  let said: string | null = null
  const say = (problem: string | null) => {
    const isNews = problem !== null && problem !== said
    said = problem
    return isNews ? printNotice(`The split is held up: ${problem}. ${whileHeldUp}`) : Effect.void
  }
  const showSplit = (split: Split, problem: string | null) =>
    show(problem === null ? describeSplit(split) : `${describeSplit(split)}, held up: ${problem}`)
  yield* awaitSplit(
    source,
    target,
    ({ problem, split }) => split === null ? Effect.void : Effect.andThen(say(problem), showSplit(split, problem)),
  ).pipe(Effect.tapErrorTag("Unavailable", ({ problem }) => say(problem)), Effect.retry(whileSilent))
}, Effect.ensuring(showProgress("")))

/** Shares the buckets evenly among the new clusters of `synod start`. It is safe to repeat. */
export const found = Effect.fnUntraced(function* (access: Cluster.ClusterAccess, plan: Local.Plan) {
  const at = (number: number) => connect(access, Local.addressesOf(Local.membersOf(plan, number)))
  for (let number = 1; number < plan.founding; number++) {
    const [source, spare] = [yield* at(number - 1), yield* at(number)]
    const begun = beginSplit(source, spare, evenStart(number, plan.founding))
    const wait = ({ problem }: Unavailable) => printNotice(`Still waiting for the nodes: ${problem}`)
    yield* watch(source, yield* begun.pipe(Effect.tapErrorTag("Unavailable", wait), Effect.retry(whileSilent)))
  }
}, Effect.scoped)

/** `to` has the addresses of the new nodes. Without it, the `synod start` of `directory` runs them. */
export interface Options {
  readonly number: number
  readonly to: Option.Option<string>
  readonly directory: string
}

/** Finds the new nodes, and begins the split. Only a look at all partitions shows which numbers are taken. */
const begin = Effect.fnUntraced(function* (access: Cluster.ClusterAccess, options: Options, plan?: Local.Plan) {
  const { directory, number, to } = options
  const reports = yield* each(() => Effect.flatMap(ReplicatedClient, reportOf))
  const others = reports.flatMap((one) => [...one.directory, ...one.split === null ? [] : [one.split.target]])
  const nodes = plan
    ? yield* Local.request(directory, plan, number, [0, ...others.map(({ number }) => number)])
    : Option.getOrUndefined(to)
  if (nodes === undefined) {
    return yield* refuse(`"${directory}" is not of this cluster's synod start: name its --directory, or pass --to`)
  }
  const spare = yield* connect(access, nodes)
  const report = yield* Effect.retry(reportOf(spare), { ...whileSilent, times: plan ? 5 : 0 }).pipe(
    Effect.catchTag(
      "Unavailable",
      ({ problem }) => refuse(`cannot reach the new nodes; check that they run, and with the same TLS: ${problem}`),
    ),
  )
  const { id } = yield* identify(spare)
  if (others.some((other) => other.number === report.number && other.id !== id)) {
    return yield* refuse(`the number ${report.number} is taken: start the new nodes with another in --partition`)
  }
  yield* beginSplit(yield* clientOf(number), spare)
  if (report.mode !== "spare") yield* printNotice(`Partition ${report.number} serves already, so no new split begins.`)
  return { id, number: report.number }
}, Effect.scoped)

/** Splits a partition, or watches the split that it has under way. */
export const split = Effect.fnUntraced(function* (access: Cluster.ClusterAccess, options: Options) {
  const source = yield* sourceOf(options.number)
  const { directory: [first], split: underWay } = yield* reportOf(source)
  const { members } = first ?? (yield* identify(source))
  const plan = Option.isNone(options.to) ? Local.planOf(options.directory, members) : undefined
  const target = underWay !== null && Option.isNone(options.to) ? underWay.target : yield* begin(access, options, plan)
  yield* watch(source, target.id)
  const { directory } = yield* reportOf(source)
  for (const { from, number } of directory.filter(({ number }) => [options.number, target.number].includes(number))) {
    const { to } = rangeAt(directory, from)
    yield* print({ number, from, to }, `Partition ${number} owns the buckets ${from} to ${to - 1}.`)
  }
  if (plan) yield* Local.withdraw(options.directory, options.number, target.number)
})

/** Gives up the split of a partition, unless it is past its cut. */
export const undo = Effect.fnUntraced(function* (number: number) {
  const source = yield* sourceOf(number)
  const { split } = yield* reportOf(source)
  if (split === null) return yield* refuse(`partition ${number} has no split under way: see synod partitions`)
  const { Undo } = yield* Effect.provideService(Partitions.client, ReplicatedClient, source)
  yield* Undo({ target: split.target.id, problem: "an operator gave it up" })
  yield* print({ number, undone: split.target.number }, `The split is undone. Partition ${number} keeps its actors.`)
})
