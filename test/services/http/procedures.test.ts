/** Any service by HTTP: its procedures, its errors, its changes and its description. */
import { expect, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import * as OpenApi from "effect/http-api/OpenApi"
import { Rpc, RpcGroup } from "effect/rpc"
import { KeyValue, ReplicatedService } from "../../../src/mod.ts"
import { make } from "../../../src/services/http/mod.ts"
import { alone, eventsOf, requestOf, servedWith } from "./fixture.ts"
import { Theatre } from "./theatre.ts"

const theatre = (program: Parameters<typeof servedWith>[1]) => servedWith([Theatre], program)

const at = "POST /v1/services/Theatre"
const ada = { seat: "4A", guest: "Ada" }
const problem = "application/problem+json"

it.live("a procedure takes its payload and gives its result in the JSON of their Schemas", () =>
  theatre(Effect.fnUntraced(function* ({ ask }) {
    expect(yield* ask(`${at}/Book`, ada)).toMatchObject({ status: 204, body: "" })
    expect(yield* ask(`${at}/Donate`, { cents: `${2n ** 70n}` })).toMatchObject({ status: 200, body: `${2n ** 70n}` })
    for (const nothing of [undefined, {}, "null"]) expect((yield* ask(`${at}/Seated`, nothing)).body).toEqual([ada])
    expect((yield* ask("POST /v1/services/KeyValue/Put", { key: "a", value: "b" })).body).toEqual({ revision: 1 })
  })))

it.live("a typed error is a problem with its message, and with the status that its Schema asks for", () =>
  theatre(Effect.fnUntraced(function* ({ ask }) {
    yield* ask(`${at}/Book`, ada)
    expect(yield* ask(`${at}/Book`, { ...ada, guest: "Tony" })).toEqual({
      status: 409,
      type: problem,
      body: {
        type: "urn:synod:problem:Theatre:SeatTaken",
        title: "SeatTaken",
        status: 409,
        detail: "Ada has this seat",
        error: { _tag: "SeatTaken", by: "Ada" },
      },
    })
    expect(yield* ask(`${at}/Book`, { ...ada, seat: "roof" })).toMatchObject({ status: 404, body: { title: "NoSeat" } })
  })))

it.live("a handler that dies gives 500, and the caller does not learn the defect", () =>
  theatre(Effect.fnUntraced(function* ({ ask }) {
    expect(yield* ask(`${at}/Burn`)).toMatchObject({
      status: 500,
      body: { detail: "Theatre.Burn died: the log says why" },
    })
  })))

it.live("a wrong request is refused with its fault, and changes nothing", () =>
  theatre(Effect.fnUntraced(function* ({ ask }) {
    const cases: ReadonlyArray<readonly [status: number, words: string, ...Parameters<typeof ask>]> = [
      [404, `there is no service "Cinema"`, "POST /v1/services/Cinema/Book", ada],
      [404, `there is no procedure "constructor": use Book, Donate, Seated, Burn`, `${at}/constructor`],
      [405, "takes only POST", "GET /v1/services/Theatre/Book"],
      [404, "no endpoint has this method", "GET /v1/services/Theatre"],
      [400, "guest", `${at}/Book`, { seat: "4A" }],
      [400, "row", `${at}/Book`, { ...ada, row: 4 }],
      [400, "not JSON", `${at}/Book`, "{"],
      [400, "nests deeper", `${at}/Book`, "[".repeat(5000) + "]".repeat(5000)],
      [400, `no parameter "ifFree"`, `${at}/Book?ifFree=1`, ada],
      [400, "takes no payload", `${at}/Seated`, ada],
      [415, "content-type: application/json", `${at}/Book`, ada, { "content-type": "text/plain" }],
      [400, "not both", "GET /v1/services/Theatre/watch?topic=4A&prefix=4"],
      [400, "seat", "GET /v1/services/Theatre/watch?seat=4A"],
      [400, "index", "GET /v1/services/Theatre/watch?index=-1"],
      [400, "last-event-id", "GET /v1/services/Theatre/watch", undefined, { "last-event-id": "x" }],
    ]
    for (const [status, words, ...request] of cases) {
      expect(yield* ask(...request)).toMatchObject({
        status,
        type: problem,
        body: { detail: expect.stringContaining(words) },
      })
    }
    expect((yield* ask(`${at}/Seated`)).body).toEqual([])
  })))

it.live("a request with an Idempotency-Key takes effect once, and its key fits no other payload", () =>
  theatre(Effect.fnUntraced(function* ({ ask }) {
    const key = (key: string) => ({ "idempotency-key": key })
    const donate = (cents: string, headers = {}) => ask(`${at}/Donate`, { cents }, headers)
    const answers = yield* Effect.all([donate("5", key("a")), donate("5", key("a")), donate("5", key(`"a"`))], {
      concurrency: 3,
    })
    expect(answers.map(({ body }) => body)).toEqual(["5", "5", "5"])
    expect(yield* donate("6", key("a"))).toMatchObject({ status: 422, body: { type: "urn:synod:problem:KeyReused" } })
    for (const wrong of ["", "x".repeat(256)]) expect((yield* donate("5", key(wrong))).status).toBe(400)
    expect([(yield* donate("5", key("b"))).body, (yield* donate("5")).body]).toEqual(["10", "15"])

    const put = (value: string) => ask("PUT /v1/kv/soup", { value }, key("a"))
    expect([(yield* put("leek")).body, (yield* put("leek")).body]).toEqual([{ revision: 1 }, { revision: 1 }])
    expect(yield* put("pea")).toMatchObject({ status: 422, body: { type: "urn:synod:problem:KeyReused" } })
  })))

it.live.each(
  [
    ["is refused while a leader might ignore the key", false, [503, 503, 204]],
    ["is served beside an older member, but only by the endpoints that this member has too", true, [200, 503, 204]],
  ] as const,
)("a request with a key %s", ([, isOlder, statuses]) =>
  Effect.gen(function* () {
    const replica = { obstacle: () => "c may be old", hasOlderMember: () => isOlder }
    const handle = yield* make({ readyMade: [], own: [Theatre], replica })
    const key = { "idempotency-key": "a" }
    const requests = [
      requestOf("PUT /v1/kv/soup", { value: "leek" }, key),
      requestOf(`${at}/Book`, ada, key),
      requestOf(`${at}/Book`, ada),
    ]
    const responses = yield* Effect.forEach(requests, (request) => Effect.promise(() => handle(request)))
    expect(responses.map(({ status }) => status)).toEqual(statuses)
  }).pipe(Effect.provide(alone([KeyValue, Theatre]))))

it.live("changes are a stream of events, which takes topics and continues after its last id", () =>
  theatre(Effect.fnUntraced(function* ({ ask, handle }) {
    const bookings = ["4A", "5A", "4B"].map((seat) => ({ ...ada, seat }))
    for (const booking of bookings) yield* ask(`${at}/Book`, booking)
    const watch = "GET /v1/services/Theatre/watch?prefix=4&index=1"
    const [first, second] = yield* eventsOf(handle, watch, 2)
    expect([first, second]).toMatchObject([1, 3].map((index) => ({
      event: "changes",
      data: JSON.stringify({ index, changes: [bookings[index - 1]] }),
    })))
    expect(yield* eventsOf(handle, watch, 1, { "last-event-id": `${first?.["id"]}` })).toEqual([second])
    expect(yield* eventsOf(handle, "GET /v1/services/Theatre/watch", 1, {}, "id")).toEqual([{ id: second?.["id"] }])
    expect(yield* eventsOf(handle, watch, 1, { "last-event-id": "99" })).toMatchObject([{ event: "compacted" }])
  })))

it.live("/docs shows the procedures of the author's services", () =>
  theatre(Effect.fnUntraced(function* ({ handle }) {
    const response = yield* Effect.promise(() => handle(requestOf("GET /docs")))
    expect(yield* Effect.promise(() => response.text())).toContain("Books a free seat.")
  })))

it.live("/openapi.json describes each procedure with its payload, its result and its errors, and the watch", () =>
  theatre(Effect.fnUntraced(function* ({ ask }) {
    const { paths, tags } = Object((yield* ask("GET /openapi.json")).body)
    expect(tags[0]).toEqual({ name: "Theatre" })
    expect(Object.keys(paths).filter((path) => path.startsWith("/v1/services/")))
      .toEqual(
        ["Book", "Donate", "Seated", "Seated/live", "Burn", "watch"].map((name) => `/v1/services/Theatre/${name}`),
      )
    const { description, parameters, requestBody, responses } = paths["/v1/services/Theatre/Book"].post
    expect(description).toBe("Books a free seat.")
    expect(parameters).toMatchObject([{ name: "Idempotency-Key", in: "header" }])
    expect(requestBody.content["application/json"].schema.required).toEqual(["seat", "guest"])
    expect(Object.keys(responses).join(" ")).toBe("204 400 401 403 404 409 413 415 421 422 429 500 502 503 504")
    expect(responses[409].content[problem].schema.properties.title.enum).toEqual(["SeatTaken"])
    expect(paths["/v1/services/Theatre/Donate"].post.responses[200].content["application/json"].schema.type).toBe(
      "string",
    )
  })))

it.live("names that a URL must escape, and Schemas with the names of ours, are served and described", () => {
  const Problem = Schema.Struct({ riddle: Schema.String }).annotate({ identifier: "Problem" })
  const Odd = ReplicatedService.make("a/b: c*", {
    rpcs: RpcGroup.make(Rpc.make("watch", { payload: Problem, success: Problem })),
    state: Schema.Null,
    initial: null,
    changes: Schema.Int.annotate({ identifier: "my/Entry" }),
    handlers: {
      *watch(state, problem) {
        return [state, problem]
      },
    },
  })
  return servedWith(
    [Odd],
    Effect.fnUntraced(function* ({ ask }) {
      const { components, paths } = Object((yield* ask("GET /openapi.json")).body)
      const [path = ""] = Object.keys(paths)
      expect(Object.keys(paths[path])).toEqual(["post", "get"])
      expect((yield* ask(`POST ${path}`, { riddle: "why" })).body).toEqual({ riddle: "why" })
      expect(components.schemas.Problem.required).toEqual(["riddle"])
    }),
  )
})

it.live("the answer to an unknown procedure does not name those that are hidden from the description", () => {
  const nothing = () => Effect.succeed([null, undefined] as const)
  const Office = ReplicatedService.make("Office", {
    rpcs: RpcGroup.make(Rpc.make("Buy"), Rpc.make("Refund").annotate(OpenApi.Exclude, true)),
    state: Schema.Null,
    initial: null,
    handlers: { Buy: nothing, Refund: nothing },
  })
  return servedWith(
    [Office],
    Effect.fnUntraced(function* ({ ask }) {
      expect((yield* ask("POST /v1/services/Office/x")).body).toMatchObject({
        detail: `there is no procedure "x": use Buy`,
      })
    }),
  )
})
