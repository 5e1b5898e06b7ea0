/** A call that finds no room, on its way from a replica to a client, out of a transaction, and by HTTP. */
import { expect, it } from "@effect/vitest"
import { Effect, Layer } from "effect"
import { Transaction } from "../../../src/mod.ts"
import { Replica, ReplicatedClient } from "../../../src/replicated/mod.ts"
import type { ReplicaService } from "../../../src/replicated/wire/Connection.ts"
import { decodeResponses, encodeResponse } from "../../../src/replicated/wire/frames.ts"
import { Unavailable } from "../../../src/replicated/wire/messages.ts"
import { make } from "../../../src/services/http/mod.ts"
import { alone, requestOf } from "./fixture.ts"
import { Theatre } from "./theatre.ts"

/** Refuses each booking with this code. The refusal passes through a frame. */
const refusing = (replica: ReplicaService, code: string): ReplicaService => ({
  connect: (respond) => {
    const connection = replica.connect(respond)
    return {
      close: () => connection.close(),
      request: (request) => {
        if (!JSON.stringify(request).includes('"Book"')) return connection.request(request)
        const refusal = Unavailable({ id: request.id, why: "the outbox is full", isFinal: true, code })
        const responses = decodeResponses(`[${encodeResponse(refusal)}]`)
        if (typeof responses === "string") throw new Error(responses)
        queueMicrotask(() => responses.forEach(respond))
      },
    }
  },
})

const refusedWith = (code: string) =>
  Layer.unwrap(Effect.map(Replica, (a) => ReplicatedClient.layerMemory({ a: refusing(a, code) }))).pipe(
    Layer.provide(alone([Theatre])),
  )

const ada = { seat: "4A", guest: "Ada" }
const book = Effect.flatMap(Theatre.client, ({ Book }) => Book(ada))

it.live("a client shows the code, also out of a transaction", () =>
  Effect.gen(function* () {
    const error = { _tag: "Unavailable", isRefused: true, code: "NoRoom" }
    expect(yield* Effect.flip(book)).toMatchObject(error)
    expect(yield* Effect.flip(Transaction.run(book))).toMatchObject(error)
  }).pipe(Effect.provide(refusedWith("NoRoom"))))

it.live("a client takes a refusal whose code it does not know for one of no particular kind", () =>
  Effect.gen(function* () {
    const error = yield* Effect.flip(book)
    expect(error).toMatchObject({ _tag: "Unavailable", problem: "the outbox is full", code: "Refused" })
  }).pipe(Effect.provide(refusedWith("OfNextYear"))))

it.live("HTTP answers 503 if a handler was stopped early because of others", () =>
  Effect.gen(function* () {
    const handle = yield* make({ readyMade: [], own: [Theatre] })
    const response = yield* Effect.promise(() => handle(requestOf("POST /v1/services/Theatre/Book", ada)))
    expect(response.status).toBe(503)
    expect(yield* Effect.promise(() => response.json())).toMatchObject({ error: { code: "NoTime" } })
  }).pipe(Effect.scoped, Effect.provide(refusedWith("NoTime"))))

it.live("HTTP answers 429 with Retry-After and the code, as its description says", () =>
  Effect.gen(function* () {
    const handle = yield* make({ readyMade: [], own: [Theatre] })
    const response = yield* Effect.promise(() => handle(requestOf("POST /v1/services/Theatre/Book", ada)))
    expect([response.status, response.headers.get("retry-after")]).toEqual([429, "1"])
    expect(yield* Effect.promise(() => response.json())).toMatchObject({
      type: "urn:synod:problem:NoRoom",
      error: { code: "NoRoom" },
    })
    const { paths } = yield* Effect.promise(async () => (await handle(requestOf("GET /openapi.json"))).json())
    const described = paths["/v1/services/Theatre/Book"].post.responses[429]
    expect(described.headers).toHaveProperty("Retry-After")
    expect(JSON.stringify(described.content)).toContain("NoRoomProblem")
  }).pipe(Effect.scoped, Effect.provide(refusedWith("NoRoom"))))
