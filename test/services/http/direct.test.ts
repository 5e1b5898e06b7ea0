/** The direct routes of procedures, beside the router. */
import { expect, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { vi } from "vitest"
import { ReadOnly, ReplicatedClient, ReplicatedService } from "../../../src/mod.ts"
import { directRoutes } from "../../../src/services/http/direct.ts"
import { alone, servedWith } from "./fixture.ts"
import { Theatre } from "./theatre.ts"

const at = "/v1/services/Theatre"
const ada = JSON.stringify({ seat: "4A", guest: "Ada" })

const requestOf = (procedure: string, body: string | Uint8Array<ArrayBuffer> = "", headers = {}) => ({
  path: `${at}/${procedure}`,
  body: typeof body === "string" ? new TextEncoder().encode(body) : body,
  headers: { "content-type": "application/json", ...headers },
  guest: undefined,
})

const requests = [
  requestOf("Book", ada, { "idempotency-key": "k" }),
  requestOf("Book", ada, { "idempotency-key": '"k"' }),
  requestOf("Book", ada),
  requestOf("Book", `\uFEFF{"seat":"5A","guest":"Zoë"}`),
  requestOf("Seated"),
  requestOf("Burn"),
  requestOf("Book", "{"),
  requestOf("Book", "{}"),
  requestOf("Book", ada, { "idempotency-key": "" }),
  requestOf("Book", ada, { "content-type": "text/plain" }),
  requestOf("Book", ada, { "content-encoding": "gzip" }),
  requestOf("Book", Uint8Array.of(0x22, 0xe9, 0x22)),
]

const routes = Effect.map(ReplicatedClient, (client) => directRoutes([Theatre], { client, versions: {} }, () => ({})))

it.live("a direct route gives the status, the headers and the text that the router gives", () =>
  Effect.gen(function* () {
    const routed = yield* servedWith(
      [Theatre],
      ({ handle }) =>
        Effect.forEach(requests, ({ body, headers, path }) =>
          Effect.promise(async () => {
            const response = await handle(new Request(`http://synod${path}`, { method: "POST", body, headers }))
            return {
              status: response.status,
              headers: Object.fromEntries(response.headers),
              text: await response.text(),
            }
          })),
    )
    const direct = yield* Effect.flatMap(
      routes,
      (find) => Effect.forEach(requests, (one) => find("POST", one.path)!(one)),
    )
      .pipe(Effect.provide(alone([Theatre])))
    expect(JSON.parse(JSON.stringify(direct))).toEqual(routed)
    expect(direct.map(({ status }) => status)).toEqual([204, 204, 409, 204, 200, 500, 400, 400, 400, 415, 415, 415])
  }))

it.live("other methods and other spellings are left to the router", () =>
  Effect.map(routes, (find) => {
    expect(find("GET", `${at}/Book`)).toBeUndefined()
    for (const end of ["Book?a", "Book/", "%42ook", "book", "./Book", "watch", "constructor"]) {
      expect(find("POST", `${at}/${end}`)).toBeUndefined()
    }
  }).pipe(Effect.provide(alone([Theatre]))))

const lines = Array.from({ length: 3000 }, (_, number) => ({ number, text: `"é😀\n`.repeat(200) }))
const Scroll = ReplicatedService.make("Scroll", {
  rpcs: RpcGroup.make(Rpc.make("Unroll", { success: Schema.Json }).annotate(ReadOnly, true)),
  state: Schema.Null,
  initial: null,
  handlers: {
    *Unroll(state) {
      return [state, lines]
    },
  },
})

it.live("a long answer is encoded in pieces, and arrives whole by both ways", () =>
  Effect.gen(function* () {
    const [expected, path] = [JSON.stringify(lines), "/v1/services/Scroll/Unroll"]
    using stringify = vi.spyOn(JSON, "stringify")
    const { bytes, headers } = yield* Effect.flatMap(ReplicatedClient, (client) => {
      const route = directRoutes([Scroll], { client, versions: {} }, () => ({}))("POST", path)!
      return route(requestOf("Unroll"))
    }).pipe(Effect.provide(alone([Scroll])))
    expect(stringify.mock.results.filter(({ value }) => value?.length > expected.length / 4)).toHaveLength(0)
    expect(new TextDecoder().decode(bytes) === expected).toBe(true)
    expect(headers).toMatchObject({ "content-type": "application/json", "content-length": `${bytes!.length}` })
    const routed = yield* servedWith(
      [Scroll],
      ({ handle }) =>
        Effect.promise(() => handle(new Request(`http://synod${path}`, { method: "POST" })).then((it) => it.text())),
    )
    expect(routed === expected).toBe(true)
  }))
