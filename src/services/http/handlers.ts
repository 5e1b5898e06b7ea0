/**
 * The handlers of the HTTP API.
 *
 * @module
 */
import { Clock, Effect, Layer, Option, Predicate, Schema, Stream } from "effect"
import * as HttpApiBuilder from "effect/http-api/HttpApiBuilder"
import type { HttpServerResponse } from "effect/http/HttpServerResponse"
import { compiled } from "../../internal/compiled.ts"
import { type QueryError, Unavailable } from "../../replicated/client/errors.ts"
import * as Members from "../../replicated/client/Members.ts"
import { ReplicatedClient } from "../../replicated/client/ReplicatedClient.ts"
import * as Rows from "../../partitions/client/Rows.ts"
import type { ReplicaService } from "../../replicated/wire/Connection.ts"
import { RowsRefused } from "../../replicated/wire/rows.ts"
import type { Position } from "../../replicated/wire/watches.ts"
import { Election } from "../election/Election.ts"
import { KeyValue, type Revision, type WatchedKeys, watchRevisions } from "../keyvalue/KeyValue.ts"
import { LockServer } from "../lock/LockServer.ts"
import { api, ElectionEvent, KeyEvent } from "./api.ts"
import { compacted, eventIdOf, type Part, respond, startTimeout } from "./events.ts"
import { KeyNotFound } from "./problems.ts"
import { clusterStatusOf, CurrentSurvey, surveyBy } from "./status.ts"

/** The stream outlives its handler, and so needs the client for itself. */
const streaming = <E extends Error>(parts: Stream.Stream<Part, E, ReplicatedClient>) =>
  Effect.map(ReplicatedClient, (client) => respond(Stream.provideService(parts, ReplicatedClient, client)))

const encodeKeyEvent = Schema.encodeSync(compiled(KeyEvent))

const partOf = ({ changes, epoch, revision }: Revision): Part => {
  const id = eventIdOf({ index: revision, epoch })
  return changes.length === 0 ? { id } : encodeKeyEvent({ event: "changes", id, data: { revision, changes } })
}

/**
 * The position from which a watch of new changes starts. The response starts with it, so that a browser can always
 * continue from there.
 */
const latest = (keys: WatchedKeys): Effect.Effect<Position, QueryError, ReplicatedClient> =>
  Stream.runHead(watchRevisions(keys, { progress: true })).pipe(
    Effect.catchTag("ChangesCompacted", Effect.die),
    Effect.timeoutOption(startTimeout),
    Effect.flatMap((head) =>
      Option.match(Option.flatten(head), {
        onNone: () => Effect.fail(new Unavailable({ problem: "no node started the watch in time" })),
        onSome: ({ epoch, revision }) => Effect.succeed({ index: revision, epoch }),
      })
    ),
  )

/** Streams the changes of keys after an event, from a revision on, or from now on. */
const watch: (
  keys: WatchedKeys,
  last: Position | undefined,
  revision: number | undefined,
) => Effect.Effect<HttpServerResponse, QueryError, ReplicatedClient> = Effect.fnUntraced(
  function* (keys, last, revision) {
    const given = last ?? (revision === undefined ? undefined : { index: Math.max(revision, 1) - 1 })
    const after = given ?? (yield* latest(keys))
    const changes = watchRevisions(keys, { after, progress: true }).pipe(
      Stream.map(partOf),
      Stream.catchTag("ChangesCompacted", (error) => Stream.succeed(compacted(error))),
    )
    // By the HTML standard, an EventSource forgets its id at the first heartbeat of a stream that has not repeated it.
    const hasId = given === undefined || last !== undefined
    return yield* streaming(hasId ? Stream.concat(Stream.succeed({ id: eventIdOf(after) }), changes) : changes)
  },
)

const keyvalue = HttpApiBuilder.group(
  api,
  "keyvalue",
  (handlers) =>
    Effect.map(KeyValue.client, (kv) =>
      handlers.handleAll({
        get: ({ params }) => Effect.filterOrFail(kv.Get(params), Predicate.isNotNull, () => new KeyNotFound(params)),
        put: ({ params, payload }) => kv.Put({ ...params, ...payload }),
        delete: ({ params }) => kv.Delete(params),
        range: ({ query }) => kv.Range(query),
        compareAndSwap: ({ payload }) => kv.CompareAndSwap(payload),
        transact: ({ payload }) => kv.Transact(payload),
        grant: ({ payload }) => kv.Grant(payload),
        keepAlive: ({ params }) => kv.KeepAlive(params),
        revoke: ({ params }) => kv.Revoke(params),
        watch: ({ headers, query: { revision, ...keys } }) => watch(keys, headers["last-event-id"], revision),
      })),
)

const locks = HttpApiBuilder.group(
  api,
  "locks",
  (handlers) =>
    Effect.map(LockServer.client, (client) =>
      handlers.handleAll({
        inspect: ({ params }) => client.Inspect(params),
        acquire: ({ params, payload }) => client.Acquire({ ...params, ...payload }),
        keepAlive: ({ params }) => client.KeepAlive(params),
        release: ({ params }) => client.Release(params),
      })),
)

const encodeElectionEvent = Schema.encodeSync(ElectionEvent)

const elections = HttpApiBuilder.group(
  api,
  "elections",
  (handlers) =>
    Effect.map(Election.client, (client) =>
      handlers.handleAll({
        inspect: ({ params }) => client.Observe(params),
        observe: ({ params: { election } }) =>
          streaming(Stream.map(Election.observe(election), (data) => encodeElectionEvent({ event: "master", data }))),
        campaign: ({ params, payload }) => client.Campaign({ ...params, ...payload }),
        keepAlive: ({ params }) => client.KeepAlive(params),
        resign: ({ params }) => client.Resign(params),
      })),
)

const survey = CurrentSurvey.use((own) => own ?? ReplicatedClient.use(surveyBy))

const members = HttpApiBuilder.group(api, "members", (handlers) =>
  handlers.handleAll({
    status: () => Effect.map(survey, clusterStatusOf),
    list: () => Members.list,
    change: ({ payload }) => Members.advance(payload),
  }))

const noReplica = "this server has no replica whose data it could watch: ask a node"

/** A node does not see the changes in other partitions, so there the version grows every second. */
const nextTick = (after: number) =>
  Effect.delay(Clock.currentTimeMillis, after < 0 ? 0 : "1 second").pipe(
    Effect.map((nowMs) => ({ version: Math.max(Math.floor(nowMs), after + 1) })),
  )

const at = <A, E>({ table }: { readonly table: string }, use: (table: Rows.RemoteTable) => Effect.Effect<A, E>) =>
  Effect.flatMap(Rows.open(table), use)

const tables = ({ dataVersion }: Pick<ReplicaService, "dataVersion">) =>
  HttpApiBuilder.group(api, "tables", (handlers) =>
    handlers.handleAll({
      all: () => Rows.tables,
      state: ({ params }) => Rows.state(params.service),
      version: Effect.fnUntraced(function* ({ params: { service }, query: { after = -1 } }) {
        if ((yield* Rows.checkService(service)).home !== undefined) return yield* nextTick(after)
        if (dataVersion === undefined) return yield* new RowsRefused({ reason: "Unsupported", problem: noReplica })
        return { version: yield* dataVersion(service, after) }
      }),
      describe: ({ params }) => at(params, (table) => table.describe),
      list: ({ params, query }) => at(params, (table) => table.list(query)),
      get: ({ params, query }) => at(params, (table) => table.get(query)),
      put: ({ params, payload }) => at(params, (table) => table.put(payload)),
      delete: ({ params, query }) => at(params, (table) => table.delete(query)),
      write: ({ params, payload }) => at(params, (table) => table.write(payload)),
      check: ({ params, payload }) => at(params, (table) => table.check(payload)),
    }))

/** Handles all endpoints with the client from the context. */
export const handlers = (replica: Pick<ReplicaService, "dataVersion">) =>
  Layer.mergeAll(keyvalue, locks, elections, members, tables(replica))
