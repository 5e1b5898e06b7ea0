/**
 * The worker of a job: in a node, for that node's partition, or in a process of its own, for all partitions.
 *
 * @module
 */
import { Effect, FiberMap, type Scope } from "effect"
import { once } from "../../internal/memoize.ts"
import type { Partition } from "../../model/Partition.ts"
import { directory } from "../../partitions/client/each.ts"
import { ReplicatedClient } from "../../replicated/client/ReplicatedClient.ts"
import * as Exact from "../../replicated/machine/service/Exact.ts"
import * as SchemaCodec from "../../runtime/SchemaCodec.ts"
import { Isolation, TakesJobs, workers } from "../../services/workers.ts"
import { faultInPayload } from "../unreadable.ts"
import { Claimer } from "./Claimer.ts"
import { type Feeds, openFeeds, until } from "./Feed.ts"
import { claimSafely } from "./isolation.ts"
import * as Legacy from "./legacy.ts"
import type { Demand } from "./procedures.ts"
import { Runner } from "./Runner.ts"
import { type Definition, type Work, type Worker, works } from "./Work.ts"

/** How long jobs wait before a node says that nobody takes them, and how often it repeats that. */
const neglectMs = 5000
const reminderMs = 60_000

/** If all nodes stop at once, a worker needs a majority to give its attempts back. So the nodes stay up to this long. */
const lingerMs = 2200

/** How often a process asks for new partitions. */
const directoryMs = 2000

const home = Effect.map(ReplicatedClient, (whole) => whole.partitions?.home ?? whole)

const isNeglected = (demands: ReadonlyArray<Demand>): boolean =>
  demands.some(({ isReady, suspectMs }) => isReady || suspectMs !== null) &&
  demands.every(({ running }) => running === 0)

const warnOfNeglect = Effect.fnUntraced(function* ({ name }: Work, feeds: Feeds) {
  const isTakenWithin = (ms: number) => Effect.isSuccess(Effect.timeout(until(feeds, (all) => !isNeglected(all)), ms))
  yield* until(feeds, isNeglected)
  for (let waitMs = neglectMs; !(yield* isTakenWithin(waitMs)); waitMs = reminderMs) {
    yield* Effect.logWarning(
      `jobs "${name}" wait, and no worker takes them: run "synod work", or give a node the setting workers = "all". ` +
        "If workers run already, look at their logs",
    )
  }
})

const workAtNode = Effect.fnUntraced(function* (work: Work, node: string) {
  const feeds = yield* openFeeds(work, yield* home)
  const isOver = until(feeds, (all) => all.every((demand) => demand.running === 0 || demand.node === node))
  yield* Effect.addFinalizer(() => Effect.timeoutOption(Effect.interruptible(isOver), lingerMs))
  if (!(yield* TakesJobs)) return yield* Effect.forever(warnOfNeglect(work, feeds))
  const [runner, isolation] = [yield* Runner.make(work), yield* Isolation]
  if (isolation === undefined) return yield* Claimer.run(runner, feeds, node)
  return yield* claimSafely(runner, feeds, node, isolation)
})

/** Returns an effect that takes jobs in place of a node. When that is interrupted, its attempts go on until the scope closes. */
export const workerFor = (work: Work) =>
  Effect.map(Runner.make(work), (runner) =>
    Effect.scoped(Effect.gen(function* () {
      yield* Claimer.run(runner, yield* openFeeds(work, yield* home), null)
    })))

/** Takes jobs from every partition, also from those that later splits add. */
export const workApart: (work: Work) => Effect.Effect<never, never, ReplicatedClient | Scope.Scope> = Effect.fnUntraced(
  function* (work) {
    const { partitions } = yield* ReplicatedClient
    const runner = yield* Runner.make(work)
    const claimers = yield* FiberMap.make<string | undefined>()
    const claimAt = Effect.fnUntraced(function* (partition: Partition | undefined) {
      const client = yield* partition === undefined || partitions === undefined ? home : partitions.at(partition)
      return yield* Claimer.run(runner, yield* openFeeds(work, client), null)
    }, Effect.scoped)
    while (true) {
      const known: ReadonlyArray<Partition | undefined> = partitions?.directory.length
        ? partitions.directory
        : [undefined]
      for (const [id] of [...claimers]) if (!known.some((one) => one?.id === id)) yield* FiberMap.remove(claimers, id)
      for (const one of known) yield* FiberMap.run(claimers, one?.id, claimAt(one), { onlyIfMissing: true })
      const before = partitions?.directory
      yield* Effect.ignore(directory)
      if (partitions?.directory === before) yield* Effect.sleep(directoryMs)
    }
  },
)

/** The singleton of a worker that takes the same jobs, but runs something else for each attempt. */
export const workerRunning = (work: Work, run: Work["run"]): Worker["run"] => {
  // The job of a workflow is known by its identity.
  const replaced = run === work.run ? work : { ...work, run }
  const worker: Worker["run"] = ({ node }) => workAtNode(replaced, node)
  workers.add(worker)
  return worker
}

/** Makes the worker of a job. */
export const makeWorker = (definition: Definition): Worker => {
  const payloads = once(() => Exact.make(definition.payload))
  const work: Work = {
    ...definition,
    payloads,
    results: once(() => SchemaCodec.make(definition.result)),
    users: new Map(),
  }
  const offer = Legacy.offerTo(work.name, work.migrations)
  works.set(offer, work)
  return {
    uses: Legacy.uses,
    offer,
    faultIn: (payload, version) => faultInPayload(payloads(), work.migrations, { payload, version }),
    run: ({ node }) => workAtNode(work, node),
  }
}
