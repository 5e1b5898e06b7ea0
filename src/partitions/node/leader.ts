/**
 * What the leader of a partition does besides its calls. The partition's state says which tasks there are, so the next leader
 * takes them over. A cluster that has never split has none.
 *
 * @module
 */
import { Effect, Equal, FiberMap, Option, Stream, Struct } from "effect"
import { violated } from "../../internal/invariant.ts"
import { merge, ownerOf, type Partition, rangeAt } from "../../model/Partition.ts"
import { ReplicatedLog } from "../../protocols/ReplicatedLog.ts"
import { ReplicatedClient } from "../../replicated/client/ReplicatedClient.ts"
import type * as ReplicatedService from "../../replicated/ReplicatedService.ts"
import type { PartitionState } from "../machine/PartitionState.ts"
import { placementOf } from "../../replicated/machine/service/Placement.ts"
import { localOf } from "./LocalPartition.ts"
import { Replica } from "../../replicated/replica/Replica.ts"
import { contactsOf } from "../operator/splits.ts"
import { Partitions } from "../contract.ts"
import { contractOf } from "../letters.ts"
import type { Samples } from "../state.ts"
import { makeHandOver, preferredLeaders } from "./balance.ts"
import { carry } from "./courier.ts"
import { clientAt, type Duty, type Node, persist } from "./duty.ts"
import { confirmKey, registerKey, replaceKey } from "./keys.ts"
import { copyAndCut, problemOf, sweep } from "./split.ts"
import { checkAtStart, credentialsOf } from "./startup.ts"

interface Leading extends Duty {
  readonly actors: ReadonlyArray<ReturnType<typeof contractOf>>
  readonly handOver: ReturnType<typeof makeHandOver>
}

interface Task {
  /** Completes "cannot …". */
  readonly what: string
  /** The task starts over when these change. */
  readonly given: ReadonlyArray<string | number>
  readonly run: Effect.Effect<unknown, Error>
}

/** Exchanges directories. Each new partition does so with all that it knows, so all soon know each other. */
const greet = Effect.fnUntraced(function* (duty: Duty, other: Partition) {
  const { Learn } = yield* clientAt(duty, other, Partitions.client)
  const directory = yield* Learn({ directory: duty.local.ownership.state.directory })
  const known = duty.local.ownership.state.directory
  if (merge(known, directory) !== known) yield* duty.own.Learn({ directory })
})

/** Polls for news, since this partition may be replaced while it is cut off. All polls together come to about one per second. */
const stayInformed = Effect.fnUntraced(function* (duty: Duty, other: Partition) {
  const { Report } = yield* clientAt(duty, other, Partitions.client)
  const known = () => duty.local.ownership.state.directory
  const news = Effect.repeat(Effect.delay(Report(), 1000 * known().length), {
    until: ({ directory }) => merge(known(), directory) !== known(),
  })
  return yield* Effect.forever(Effect.andThen(greet(duty, other), news))
})

/** Waits until the cluster has other members than the directory says, and corrects that. */
const trackMembers = Effect.fnUntraced(function* ({ node, own }: Leading, self: Partition) {
  while (Equal.equals(contactsOf(node.view()), self.members)) yield* Effect.sleep("1 second")
  yield* own.Learn({ directory: [{ ...self, members: contactsOf(node.view()), version: self.version + 1 }] })
})

function* tasksForKeys(duty: Leading, samples: Samples): Generator<Task> {
  const { actors, local } = duty
  for (const { name } of actors) {
    const what = `take this version's partitionKey of ${name}`
    const noted = samples.find(({ service }) => service === name)
    if (local.hasOtherKey(name)) yield { what, given: ["replace"], run: replaceKey(duty, name) }
    else if (!local.fits(name, samples)) continue
    else if (noted === undefined) yield { what, given: ["register"], run: registerKey(duty, name) }
    else if (noted.isTentative === true) yield { what, given: ["confirm"], run: confirmKey(duty, name) }
  }
}

function* tasksOf(duty: Leading, { own: owned, restoreIndex, state }: PartitionState): Generator<Task> {
  const [{ actors, node, own }, { directory, from, samples, split }] = [duty, state]
  if (directory.length === 0 || state.isReplaced) return
  const self = ownerOf(directory, from)
  // A restored cluster may be a copy for a test, and must leave the partitions of its source alone.
  if (self.id !== node.clusterId()) {
    if (owned !== undefined || split === null || restoreIndex === state.restoreIndex) return
    const run = own.Undo({ target: split.target.id, problem: "the cluster was restored from a backup" })
    return yield { what: "undo a split", given: [], run }
  }
  if (split !== null) {
    const isCut = split.phase === "sweeping"
    const step: Task["run"] = isCut ? sweep(duty, split) : copyAndCut(duty, split)
    const run = Effect.tapError(step, (error) => own.Note({ progress: 0, problem: problemOf(split, error) }))
    // The target gets the partition keys when a copy begins. Before the first split, only a copy notes any.
    const keys = isCut || owned === undefined ? [] : samples.map((one) => JSON.stringify(Struct.omit(one, ["keys"])))
    yield { what: isCut ? "finish its split" : "split", given: [split.target.id, split.target.from, ...keys], run }
  }
  if (owned === undefined) return
  yield* tasksForKeys(duty, samples)
  yield { what: "announce its members", given: [self.version], run: trackMembers(duty, self) }
  const preferred = preferredLeaders(directory).get(self.number)
  // A new leader would begin a split's copy again.
  if (preferred !== undefined && split === null) {
    yield { what: "hand over", given: [preferred.node], run: duty.handOver(preferred.node) }
  }
  for (const other of directory.filter((other) => other !== self)) {
    const [{ id, number }, range] = [other, rangeAt(directory, other.from)]
    yield { what: `reach partition ${number}`, given: [id, self.version], run: stayInformed(duty, other) }
    for (const actor of actors) {
      const what = `pass the messages of ${actor.name} to partition ${number}`
      yield { what, given: [id, range.to], run: carry(duty, actor, other, range) }
    }
  }
}

/** Tells the node's client of the other partitions, and returns whether there are any. Until then, it takes itself for the first. */
const inform = ({ local, node, partitions }: Leading): boolean => {
  const { directory, from } = local.ownership.state
  const isOneOfMany = directory.length > 1 && ownerOf(directory, from).id === node.clusterId()
  if (isOneOfMany) partitions.learn(directory, from)
  return isOneOfMany
}

const lead = Effect.fnUntraced(function* (duty: Leading) {
  const running = yield* FiberMap.make<string>()
  yield* Stream.runForEach(
    duty.local.changes,
    Effect.fnUntraced(function* (ownership) {
      inform(duty)
      const tasks = new Map(tasksOf(duty, ownership).map((task) => [[task.what, ...task.given].join(), task]))
      for (const [key] of [...running]) if (!tasks.has(key)) yield* FiberMap.remove(running, key)
      for (const [key, { run, what }] of tasks) {
        yield* FiberMap.run(running, key, Effect.andThen(persist(what, run), Effect.never), { onlyIfMissing: true })
      }
    }),
  )
}, Effect.scoped)

/** Keeps the node's client informed, and does the leader's tasks whenever this node leads, until the scope closes. */
export const run = Effect.fnUntraced(function* (services: ReadonlyArray<ReplicatedService.Any>, node: Node) {
  const local = localOf(yield* Replica)
  if (local === undefined) return
  const log = yield* ReplicatedLog
  const own = yield* Partitions.client
  const partitions = (yield* ReplicatedClient).partitions ?? violated("the client of a node knows no partitions")
  const actors = services.filter(placementOf).map(({ name }) => contractOf(name))
  const handOver = makeHandOver(node.id, partitions.home, log)
  const duty = { credentials: credentialsOf(node), local, partitions, own, node, actors, handOver }
  yield* Effect.forkScoped(Stream.runForEach(local.changes, () => Effect.sync(() => inform(duty))))
  yield* Effect.forkScoped(checkAtStart(duty, () => inform(duty)))
  yield* log.leaderChanges.pipe(
    Stream.map(Option.contains(node.id)),
    Stream.changes,
    Stream.switchMap((leads) => leads ? Stream.fromEffect(lead(duty)) : Stream.empty),
    Stream.runDrain,
    Effect.forkScoped,
  )
})
