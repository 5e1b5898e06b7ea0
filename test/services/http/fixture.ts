/** The services of one local replica by HTTP, called in process. */
import { Effect, Layer, References, Schema, Stream } from "effect"
import { NodeId, View } from "../../../src/model/mod.ts"
import { Network } from "../../../src/network/mod.ts"
import { ReplicatedLog } from "../../../src/protocols/mod.ts"
import { multiPaxos } from "../../../src/protocols/multipaxos/mod.ts"
import * as Views from "../../../src/protocols/reconfiguration/mod.ts"
import { Replica, ReplicatedClient, type ReplicatedService } from "../../../src/replicated/mod.ts"
import { Storage } from "../../../src/storage/mod.ts"
import { Election } from "../../../src/services/election/mod.ts"
import { handler, make } from "../../../src/services/http/mod.ts"
import { KeyValue } from "../../../src/services/keyvalue/mod.ts"
import { LockServer } from "../../../src/services/lock/mod.ts"
import { type LocalReplica, run } from "../LocalReplica.ts"

/** The parts of a response that tests check. */
export interface Answer {
  readonly status: number
  readonly type: string | null
  readonly body: Schema.Json
}

/** Sends a request such as `PUT /v1/kv/a`, with a JSON body if one is given. */
export type Ask = (what: string, body?: unknown, headers?: Record<string, string>) => Effect.Effect<Answer>

const parse = Schema.decodeUnknownSync(Schema.fromJsonString(Schema.Json))

export const requestOf = (what: string, body?: unknown, headers: Record<string, string> = {}): Request => {
  const [method = "", path = ""] = what.split(" ")
  return new Request(`http://synod${path}`, {
    method,
    headers: { ...body === undefined ? {} : { "content-type": "application/json" }, ...headers },
    ...body === undefined ? {} : { body: typeof body === "string" ? body : JSON.stringify(body) },
  })
}

/** The API and its replica, for a test. */
export interface Served {
  readonly ask: Ask
  readonly handle: (request: Request) => Promise<Response>
  readonly replica: LocalReplica
}

const readyMade = [KeyValue, LockServer, Election]

const askOf = (handle: Served["handle"]): Ask => (what, body, headers) =>
  Effect.promise(async () => {
    const response = await handle(requestOf(what, body, headers))
    const text = await response.text()
    const type = response.headers.get("content-type")
    return { status: response.status, type, body: /json/.test(type ?? "") ? parse(text) : text }
  })

export const served = <A>(program: (served: Served) => Effect.Effect<A>): Effect.Effect<A> =>
  run(
    readyMade,
    (replica) => Effect.scoped(Effect.flatMap(handler, (handle) => program({ ask: askOf(handle), handle, replica }))),
    { timeout: "100 millis" },
  )

/** A client of a real replica of these services, on a log in memory. It logs nothing. */
export const alone = (services: ReadonlyArray<ReplicatedService.Any>) => {
  const id = NodeId.NodeId.make("a")
  return Layer.unwrap(Effect.map(Replica, (a) => ReplicatedClient.layerMemory({ a }))).pipe(
    Layer.provideMerge(Replica.layer({ id, services })),
    Layer.provide(ReplicatedLog.layerMemory(id)),
    Layer.provide(Layer.succeed(References.MinimumLogLevel, "None")),
    Layer.orDie,
  )
}

/** The API of such a replica. */
export const servedWith = <A>(
  own: ReadonlyArray<ReplicatedService.Any>,
  program: (served: Omit<Served, "replica">) => Effect.Effect<A>,
): Effect.Effect<A> =>
  Effect.flatMap(Replica, (replica) => make({ readyMade, own, replica: { dataVersion: replica.dataVersion } })).pipe(
    Effect.flatMap((handle) => program({ ask: askOf(handle), handle })),
    Effect.scoped,
    Effect.provide(alone([...readyMade, ...own])),
  )

/** The API of a real cluster of one node, which has views and no services. */
export const servedWithViews = <A>(program: (served: Pick<Served, "handle">) => Effect.Effect<A>): Effect.Effect<A> => {
  const id = NodeId.NodeId.make("a")
  const first = View.first([{ node: id, address: "here" }], multiPaxos.name)
  const node = Layer.unwrap(Effect.map(Replica, (a) => ReplicatedClient.layerMemory({ a }))).pipe(
    Layer.provide(Replica.layer({ id, services: [] })),
    Layer.provide(Views.layer({ id, address: "here", first, protocols: [multiPaxos] })),
    Layer.provide([Network.layerMemory(), Storage.layerMemory()]),
  )
  return Effect.flatMap(handler, (handle) => program({ handle })).pipe(
    Effect.scoped,
    Effect.provide(node),
    Effect.orDie,
  )
}

/** The first `count` events of a stream, each up to the field `last`. Then the stream is closed. */
export const eventsOf = (
  handle: Served["handle"],
  what: string,
  count: number,
  headers?: Record<string, string>,
  last = "data",
): Effect.Effect<ReadonlyArray<Record<string, string>>> =>
  Effect.flatMap(
    Effect.promise(() => handle(requestOf(what, undefined, headers))),
    ({ body }) =>
      Stream.fromReadableStream({ evaluate: () => body ?? new ReadableStream(), onError: (error) => error }).pipe(
        Stream.decodeText,
        Stream.splitLines,
        Stream.filter((line) => line !== "" && !line.startsWith(":")),
        Stream.map((line) => line.split(/: ?(.*)/s, 2)),
        Stream.mapAccum((): Record<string, string> => ({}), (event, [name = "", value = ""]) => {
          const grown = { ...event, [name]: value }
          return name === last ? [{}, [grown]] : [grown, []]
        }),
        Stream.take(count),
        Stream.runCollect,
        Effect.orDie,
      ),
  )
