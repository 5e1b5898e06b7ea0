/**
 * Lets restored partitions serve. All counters are mended before any partition goes on, so it is safe to kill and repeat.
 *
 * @module
 */
import { Array as Arr, Clock, Effect } from "effect"
import { counted } from "../../internal/counted.ts"
import { buckets, contains, ownerOf, type Range, rangeAt } from "../../model/Partition.ts"
import { hasCode } from "../../replicated/client/errors.ts"
import { ReplicatedClient } from "../../replicated/client/ReplicatedClient.ts"
import type { ReplicatedClientService as Client } from "../../replicated/client/ReplicatedClientService.ts"
import * as Rows from "../client/Rows.ts"
import { PartitionRefused, Partitions } from "../contract.ts"
import { whyIdle } from "../names.ts"
import type { Samples } from "../state.ts"
import { type Channel, contractOf, type Counter, type Sent } from "../letters.ts"
import { identify, reportOf } from "./splits.ts"

const refuse = (problem: string) => new PartitionRefused({ problem: `nothing was resumed, because ${problem}` })

/** The target of a split may have moved right after the cut, before its source could tell it. */
const announceCuts = Effect.fnUntraced(function* (clients: ReadonlyArray<Client>) {
  const reports = yield* Effect.forEach(clients, reportOf, { concurrency: "unbounded" })
  for (const [client] of Arr.zip(clients, reports).filter(([, { mode }]) => mode === "spare")) {
    const { id } = yield* identify(client)
    const source = reports.find(({ directory, mode }) => mode === "serving" && directory.some((one) => one.id === id))
    if (source === undefined) continue
    const { Learn } = yield* Effect.provideService(Partitions.client, ReplicatedClient, client)
    yield* Learn({ directory: source.directory })
  }
})

const meet = Effect.fnUntraced(function* (client: Client) {
  const [cluster, report] = [yield* identify(client), yield* reportOf(client)]
  if (report.mode === "replaced") return yield* refuse(`cluster ${cluster.name} ${whyIdle.replaced}`)
  if (report.directory.length <= 1) {
    return yield* refuse(
      `cluster ${cluster.name} is not one of several partitions, or its backup is from before a split. ` +
        "Alone, it serves without this command. For several, restore it from a backup that is later than their split",
    )
  }
  const statuses = Arr.getSuccesses((yield* client.status).map(({ status }) => status))
  const ancestors = statuses.flatMap(({ cluster }) => cluster?.ancestors ?? [])
  const relatives = new Set([...ancestors, ...report.directory.map(({ id }) => id)])
  const ask = Effect.provideService(ReplicatedClient, client.partitions?.home ?? client)
  const actors = (yield* ask(Rows.directory)).filter(({ home }) => home === "all").map(({ name }) => name)
  const { HeldFor, Samples } = yield* ask(Partitions.client)
  const backup = yield* HeldFor()
  // An older node does not say which of its services are actors.
  const samples = yield* Effect.catchIf(Samples(), (error) => hasCode(error, "NoProcedure"), () => Effect.undefined)
  const lacking = statuses.flatMap(({ unserved = [] }) => unserved)
    .filter((name) => !actors.includes(name) && samples?.some(({ service }) => service === name) !== false)
  return {
    ...report,
    backup,
    lacking,
    samples,
    misfit: statuses.find(({ leader, node }) => leader === node)?.partition?.misfit,
    ...rangeAt(report.directory, report.from),
    actors,
    cluster,
    relatives,
    client,
    ask,
  }
})

type Met = Effect.Success<ReturnType<typeof meet>>

const checkRanges = Effect.fnUntraced(function* (all: ReadonlyArray<Met>) {
  for (const [end, start] of Arr.zip([0, ...all.map(({ to }) => to)], [...all.map(({ from }) => from), buckets])) {
    if (end < start) {
      return yield* refuse(
        `the buckets ${end} to ${start - 1} have no owner: name every partition`,
      )
    }
    if (end > start) {
      return yield* refuse(
        `bucket ${start} has two owners: name each partition once. If one is restored to before a split, ` +
          "stop those that have split off since, and restore all partitions from one backup",
      )
    }
  }
  for (const { directory, number } of all) {
    const gone = directory.find(({ from }) => all.every((one) => one.from !== from))
    if (gone === undefined) continue
    return yield* refuse(
      `partition ${number} knows of partition ${gone.number}, and the backup of bucket ${gone.from} is from before that ` +
        "split: restore all partitions from one backup",
    )
  }
  for (const [one, next] of Arr.zip(all, all.slice(1))) {
    if (!one.relatives.isDisjointFrom(next.relatives)) continue
    return yield* refuse(`the clusters ${one.cluster.name} and ${next.cluster.name} belong to different deployments`)
  }
})

/**
 * Whether a cluster counts on another one in the place of a partition that serves, and is not just behind. It is behind if it has
 * missed the end of a `resume`, or if its backup is older than one.
 */
const disowns = (one: Met, serving: Met): boolean => {
  const listed = one.directory.find(({ from }) => from === serving.from)
  if (listed === undefined || listed.id === serving.cluster.id) return false
  if (listed.version >= ownerOf(serving.directory, serving.from).version) return true
  const expected = serving.directory.find(({ from }) => from === one.from)
  if (expected === undefined || expected.id === ownerOf(one.directory, one.from).id) return false
  return one.mode === "serving" || one.cluster.ancestors?.includes(expected.id) === true
}

/** A copy has the ancestors of its source. Joining the two would replace a partition of each. */
const checkOneDeployment = Effect.fnUntraced(function* (all: ReadonlyArray<Met>) {
  for (const [one, serving] of Arr.cartesian(all, all.filter(({ mode }) => mode === "serving"))) {
    if (!disowns(one, serving)) continue
    return yield* refuse(
      `the clusters ${one.cluster.name} and ${serving.cluster.name} are not of one deployment: ${one.cluster.name} has cluster ` +
        `${
          ownerOf(one.directory, serving.from).name
        } as its partition ${serving.number}. One may be a copy, or may have ` +
        "been replaced: name only the partitions of one deployment, or restore all partitions from one backup",
    )
  }
})

/** Whether two partitions would put an actor into different buckets. Without a key that both have tried, their fingerprints decide. */
const areAtOdds = (one: Samples[number], other: Samples[number]): boolean => {
  if (one.service !== other.service || one.isTentative === true || other.isTentative === true) return false
  const bucketOf = new Map(other.keys)
  const shared = one.keys.filter(([key]) => bucketOf.has(key))
  if (shared.length > 0) return shared.some(([key, bucket]) => bucketOf.get(key) !== bucket)
  return one.fingerprint !== other.fingerprint && one.accepted?.some((own) => other.accepted?.includes(own)) === false
}

/** A partition key may have changed since a backup. Under two keys, an actor would get two states. */
const checkKeys = Effect.fnUntraced(function* (all: ReadonlyArray<Met>) {
  for (const [one, other] of Arr.cartesian(all.filter(({ mode }) => mode === "restored"), all)) {
    const differing = one.samples?.find((own) => other.samples?.some((theirs) => areAtOdds(own, theirs)))
    if (differing === undefined) continue
    return yield* refuse(
      `the partitions ${one.number} and ${other.number} have different partition keys for "${differing.service}": ` +
        "use backups from after that key has changed, or restore all partitions from one backup",
    )
  }
})

/** Only a program that has a type can mend its counters. Wrong ones would make a partition drop its later messages. */
const checkTypes = Effect.fnUntraced(function* (all: ReadonlyArray<Met>) {
  for (const { lacking: [type], number } of all) {
    if (type === undefined) continue
    return yield* refuse(
      `the partitions are not of one moment, and the program of partition ${number} lacks the actors "${type}", whose messages ` +
        "may be out of step: start its nodes with a version that has them, or restore all partitions from one backup",
    )
  }
})

/** Whether a partition that serves still counts on the cluster that this one replaces. That must have stopped. */
const isAlone = Effect.fnUntraced(function* ({ cluster, from, number }: Met, all: ReadonlyArray<Met>) {
  const peer = all.find(({ directory, mode }) => mode === "serving" && ownerOf(directory, from).id !== cluster.id)
  if (peer?.client.partitions === undefined) return false
  peer.client.partitions.learn(peer.directory, peer.from)
  const former = ownerOf(peer.directory, from)
  const answer = Effect.timeout(Effect.flatMap(peer.client.partitions.at(former), reportOf), "2 seconds")
  if (yield* Effect.isFailure(answer)) return true
  return yield* refuse(`cluster ${former.name} still serves as partition ${number}: stop its nodes for good`)
})

/** The channels whose receiver is not between what their sender has dropped and what it has sent, with their new counters. */
export const faultsOf = (sent: ReadonlyArray<Sent>, received: ReadonlyArray<Counter>) => {
  const byChannel = <A extends Channel>(all: ReadonlyArray<A>) =>
    new Map(all.map((one) => [one.source * buckets + one.target, one]))
  const [senders, receivers] = [byChannel(sent), byChannel(received)]
  return [...byChannel([...sent, ...received])].flatMap(([key, { source, target }]) => {
    const [{ broken = 0, dropped = 0, number = 0 }, was] = [{ ...senders.get(key) }, receivers.get(key)?.number ?? 0]
    if (was < dropped) return [{ source, target, was, number: dropped + broken, lost: dropped - was, repeated: 0 }]
    return was > number ? [{ source, target, was, number, lost: 0, repeated: was - number }] : []
  })
}

/** How many buckets of receivers one query covers. */
const bucketsAtOnce = 4

const cannotCompare = ({ number }: Met, actor: string, why: string): PartitionRefused =>
  refuse(
    `partition ${number} cannot serve "${actor}", whose messages may be out of step: start its nodes with a version ` +
      `that can, and run this command again (${why})`,
  )

const countersAt = (one: Met, actor: string, range: Range) =>
  Effect.mapError(
    Effect.flatMap(one.ask(contractOf(actor).client), (client) => client["~letters.Counters"](range)),
    (error) => hasCode(error, "CannotServe") ? cannotCompare(one, actor, error.message) : error,
  )

/** The faults of one type of actor. Between two partitions that serve, the counters move and need no check. */
const compare = Effect.fnUntraced(function* (actor: string, all: ReadonlyArray<Met>) {
  const ranges = Arr.makeBy(
    buckets / bucketsAtOnce,
    (at) => ({ from: at * bucketsAtOnce, to: (at + 1) * bucketsAtOnce }),
  )
  const pages = yield* Effect.forEach(
    Arr.cartesian(ranges, all.filter(({ actors }) => actors.includes(actor))),
    ([range, one]) => countersAt(one, actor, range),
    { concurrency: 16 },
  )
  const isRestored = (bucket: number) => all.some((one) => one.mode === "restored" && contains(one, bucket))
  return faultsOf(pages.flatMap(({ sent }) => sent), pages.flatMap(({ received }) => received))
    .filter(({ source, target }) => isRestored(source) || isRestored(target))
    .map((fault) => ({ ...fault, actor }))
})

const realign = Effect.fnUntraced(function* (receiver: Met, faults: Effect.Success<ReturnType<typeof compare>>) {
  for (
    const [actor, own] of Map.groupBy(faults.filter(({ target }) => contains(receiver, target)), (one) => one.actor)
  ) {
    const client = yield* receiver.ask(contractOf(actor).client)
    for (const counters of Arr.chunksOf(own, buckets)) yield* client["~letters.Realign"]({ counters })
  }
})

/** Each piece of a long message counts as one. */
export const lossInWords = ({ lost, repeated }: { readonly lost: number; readonly repeated: number }): string =>
  `${counted(lost, "message")} between partitions may be lost, and ${repeated} may repeat`

/** A cluster from before its first split serves by itself, so there is nothing to do. */
const resumeSole = Effect.fnUntraced(function* (client: Client) {
  const { directory, mode } = yield* reportOf(client)
  if (mode !== "serving" || directory.length > 1) {
    return yield* refuse("only one partition is named: name each, with spaces between them")
  }
  return { partitions: 1, resumed: [], lost: 0, repeated: 0, notes: [] }
})

/** Takes a client of each partition, restored or not. */
export const resume = Effect.fnUntraced(function* (clients: ReadonlyArray<Client>, acceptsLoss: boolean) {
  const [first, second] = clients
  if (first !== undefined && second === undefined) return yield* resumeSole(first)
  yield* announceCuts(clients)
  const all = (yield* Effect.forEach(clients, meet, { concurrency: "unbounded" })).sort((a, b) => a.from - b.from)
  yield* checkRanges(all)
  yield* checkOneDeployment(all)
  const restored = all.filter(({ mode }) => mode === "restored")
  yield* checkKeys(all)
  const [alone] = yield* Effect.filter(restored, (one) => isAlone(one, all))
  const actors = new Set(restored.length === 0 ? [] : all.flatMap(({ actors }) => actors))
  const faults = (yield* Effect.forEach(actors, (actor) => compare(actor, all))).flat()
  const sumOf = (kind: "lost" | "repeated") => faults.reduce((sum, fault) => sum + fault[kind], 0)
  const loss = { lost: sumOf("lost"), repeated: sumOf("repeated") }
  const areMixed = restored.some(({ backup }) => backup === null || backup !== restored[0]?.backup)
  if (alone !== undefined || areMixed) yield* checkTypes(all)
  if (!acceptsLoss && (alone !== undefined || areMixed || faults.length > 0)) {
    const why = alone ? `partition ${alone.number} was restored alone` : "the backups are of different moments"
    return yield* refuse(
      `${why}: ${lossInWords(loss)}. A transaction over several may have lost a part. ` +
        (alone ? "Its old nodes do not answer, but may still take writes: make sure that they stay stopped. " : "") +
        "Restore all partitions from one backup, or pass --accept-loss",
    )
  }
  yield* Effect.forEach(all, (one) => realign(one, faults))
  // Clients may know later versions than any backup does.
  const known = all.map(({ directory }) => Math.max(...directory.map(({ version }) => version + 1)))
  const version = Math.max(Math.floor(yield* Clock.currentTimeMillis), ...known)
  const directory = all.map(({ cluster, from, number }) => ({ ...cluster, number, from, version }))
  for (const { ask } of all) yield* (yield* ask(Partitions.client)).Resume({ directory })
  const notes = all.flatMap(({ misfit, number }) =>
    misfit === undefined ? [] : [`Partition ${number} cannot serve all its actors: ${misfit}`]
  )
  return { partitions: all.length, resumed: restored.map(({ number }) => number), ...loss, notes }
})
