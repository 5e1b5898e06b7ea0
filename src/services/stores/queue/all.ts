/**
 * The procedures for operators over all jobs of one partition: those that the service of queues keeps, and those that the
 * types of actor do.
 *
 * @module
 */
import { Array as Arr, Effect, Result, Schema, Struct } from "effect"
import type * as Rpc from "effect/rpc/Rpc"
import { Cursor } from "../../../model/Table.ts"
import { directory } from "../../../partitions/client/each.ts"
import { serviceName as partitions } from "../../../partitions/names.ts"
import { ReplicatedClient } from "../../../replicated/client/ReplicatedClient.ts"
import type { CallOptions, TypedClient } from "../../../replicated/client/TypedClient.ts"
import * as ReplicatedService from "../../../replicated/ReplicatedService.ts"
import type { Procedures } from "./admin.ts"
import * as OfActors from "./ofActors.ts"
import type { Job, Named, Tally } from "./operators.ts"
import { Queues } from "./service.ts"

type Client = TypedClient<Procedures>
type Asked<Tag> = Rpc.Payload<Extract<Procedures, { readonly _tag: Tag }>>

/** A service that keeps jobs. */
interface Keeper extends Omit<Client, "Purge"> {
  readonly name: string
  readonly Purge: TypedClient<OfActors.Procedures>["_queuePurge"]
}

const actorNamed = (name: string): Effect.Effect<Keeper, never, ReplicatedClient> =>
  Effect.map(ReplicatedService.contract(name, { rpcs: OfActors.Procedures }).client, (client) => ({
    name,
    Count: client._queueCount,
    List: client._queueList,
    Show: client._queueShow,
    Retry: client._queueRetry,
    Cancel: client._queueCancel,
    Purge: client._queuePurge,
  }))

/** Whether a service is a type of actor that answers. One that does not must not hide the jobs of all others. */
const answers = ({ List, name }: Keeper): Effect.Effect<boolean> =>
  Effect.matchEffect(List({ limit: 1 }), {
    onSuccess: () => Effect.succeed(true),
    onFailure: (error) =>
      error._tag === "Rejected" && error.code === "NoProcedure"
        ? Effect.succeed(false)
        : Effect.as(Effect.logWarning(`the jobs of ${name} are left out: ${error.message}`), false),
  })

const duringUpgrade =
  "jobs of actors may be left out: an older version of Synod has answered, and does not know those that " +
  'a newer one has paused; "synod messages list --all" has them'

/** The procedure `Backlog` came with the version whose actors keep their jobs. */
const reachesOlderVersion = Effect.match(Effect.flatMap(Queues.client, ({ Backlog }) => Backlog({ queue: "job/" })), {
  onSuccess: () => false,
  onFailure: (error) => error._tag === "Rejected" && error.code === "NoProcedure",
})

/** The types of actor that may keep jobs of a queue, or of any, in the order of their names. */
const actorsFor = Effect.fnUntraced(function* (queue: string | undefined) {
  if (queue !== undefined && !OfActors.mayBeOfActors(queue)) return []
  const nodes = Arr.getSuccesses((yield* (yield* ReplicatedClient).status).map(({ status }) => status))
  const names = new Set(nodes.flatMap(({ services = [] }) => services.map(({ name }) => name)))
  names.delete(partitions)
  const all = yield* Effect.forEach([...names].sort(), actorNamed)
  const actors = yield* Effect.filter(all, answers, { concurrency: 16 })
  if (actors.length === 0 && (yield* reachesOlderVersion)) yield* Effect.logWarning(duringUpgrade)
  return actors
})

const sumOf = (tallies: Arr.NonEmptyReadonlyArray<Tally>): Tally => {
  const ages = tallies.flatMap(({ ageMs }) => ageMs ?? [])
  const count = tallies.reduce((sum, { count }) => sum + count, 0)
  return { ...tallies[0], count, ageMs: ages.length === 0 ? null : Math.max(...ages) }
}

export const count = Effect.fnUntraced(function* (asked: Asked<"Count">) {
  const own = yield* (yield* Queues.client).Count(asked)
  const pages = [own, ...yield* Effect.forEach(yield* actorsFor(asked.queue), ({ Count }) => Count(asked))]
  // Each service has counted at least this far.
  const [next = null] = pages.flatMap(({ next }) => next ?? []).sort()
  const tallies = pages.flatMap(({ tallies }) => tallies).filter(({ queue }) => next === null || queue <= next)
  return { tallies: Object.values(Arr.groupBy(tallies, ({ queue, state }) => `${state} ${queue}`)).map(sumOf), next }
})

/** A position among the jobs of a type of actor. No cursor of the service of queues begins with a text. */
const AtActor = Schema.Tuple([Schema.String, Schema.fromJsonString(Schema.NullOr(Cursor))])

/** Lists the jobs of one service after those of another. */
const listAll = Effect.fnUntraced(function* ({ after, limit = 100, ...filter }: Asked<"List">) {
  const at = Result.getOrUndefined(Schema.decodeUnknownResult(AtActor)(after))
  const jobs: Array<Job> = []
  if (at === undefined) {
    const page = yield* (yield* Queues.client).List({ ...filter, limit, ...after && { after } })
    if (page.next !== null) return page
    jobs.push(...page.jobs)
  }
  for (const { List, name } of yield* actorsFor(filter.queue)) {
    if (at !== undefined && name < at[0]) continue
    const from = name === at?.[0] ? at[1] : null
    const room = limit - jobs.length
    const page = yield* List({ ...filter, limit: Math.max(room, 1), ...from && { after: from } })
    if (room === 0 && page.jobs.length > 0) return { jobs, next: Schema.encodeSync(AtActor)([name, from]) }
    jobs.push(...page.jobs)
    if (page.next !== null) return { jobs, next: Schema.encodeSync(AtActor)([name, page.next]) }
  }
  return { jobs, next: null }
})

/** While a worker of an older version runs a job, two services have it. A page shows only the actor's. */
export const list = (asked: Asked<"List">) =>
  Effect.map(listAll(asked), ({ jobs, next }) => {
    const latest = new Map(jobs.map((job) => [JSON.stringify([job.queue, job.id]), job]))
    return { jobs: [...latest.values()], next }
  })

/** The service that has a job. While a worker of an older version runs one, both have it, and the actor comes first. */
const keeperOf = Effect.fnUntraced(function* (named: Named) {
  for (const actor of yield* actorsFor(named.queue)) {
    if (yield* Effect.catchTag(Effect.as(actor.Show(named), true), "JobNotFound", () => Effect.succeed(false))) {
      return actor
    }
  }
  const queues: Client = yield* Queues.client
  return queues
})

export const show = (named: Named) => Effect.flatMap(keeperOf(named), ({ Show }) => Show(named))
export const retry = (named: Named) => Effect.flatMap(keeperOf(named), ({ Retry }) => Retry(named))
export const cancel = (named: Named) => Effect.flatMap(keeperOf(named), ({ Cancel }) => Cancel(named))

/** Deletes a portion. Pass on the `beforeMs` of its answer, to spare the jobs that this has made ready. */
export const purge = Effect.fnUntraced(function* (asked: Asked<"Purge"> & { readonly beforeMs?: number }) {
  const own = yield* (yield* Queues.client).Purge(Struct.omit(asked, ["beforeMs"]))
  const ofActors = yield* Effect.forEach(yield* actorsFor(asked.queue), ({ Purge }) => Purge(asked))
  const [first] = ofActors
  const portions = [own, ...ofActors]
  return {
    purged: portions.reduce((sum, { purged }) => sum + purged, 0),
    hasMore: portions.some(({ hasMore }) => hasMore),
    ...first && { beforeMs: first.beforeMs },
  }
})

/** The service of queues that programs use is that of the first partition. */
const firstPartition = Effect.gen(function* () {
  const whole = yield* ReplicatedClient
  const [first] = yield* directory
  if (whole.partitions === undefined) return whole
  return first === undefined ? whole.partitions.home : yield* whole.partitions.at(first)
})

/** These procedures as a typed client, for the first partition. */
export const client: Effect.Effect<Client, never, ReplicatedClient> = Effect.gen(function* () {
  const queues: Client = yield* Queues.client
  const withWhole = Effect.provideService(ReplicatedClient, yield* ReplicatedClient)
  const method = <A extends { readonly queue?: string }>(
    own: (asked: A, options?: CallOptions) => unknown,
    ofAll: (asked: A) => Effect.Effect<unknown, unknown, ReplicatedClient>,
  ) =>
  (asked: A, options?: CallOptions) => {
    if (asked.queue !== undefined && !OfActors.mayBeOfActors(asked.queue)) return own(asked, options)
    const answer = withWhole(Effect.provideServiceEffect(ofAll(asked), ReplicatedClient, firstPartition))
    return options?.discard === true ? Effect.asVoid(answer) : answer
  }
  const methods = {
    Count: method(queues.Count, count),
    List: method(queues.List, list),
    Show: method(queues.Show, show),
    Retry: method(queues.Retry, retry),
    Cancel: method(queues.Cancel, cancel),
    Purge: method(queues.Purge, (asked) => Effect.map(purge(asked), Struct.omit(["beforeMs"]))),
  }
  // Each has the answers and the errors of its procedure.
  return methods as Client
})
