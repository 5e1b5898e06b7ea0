import { describe, expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { requestOf, served } from "./fixture.ts"

const problem = (status: number, tag: string, error: object = {}) => ({
  status,
  type: "application/problem+json",
  body: {
    type: `urn:synod:problem:${tag}`,
    title: expect.any(String),
    status,
    detail: expect.stringMatching(/: /),
    error: { _tag: tag, ...error },
  },
})

describe("the key-value store by HTTP", () => {
  it.live("puts, gets and deletes keys with any characters in their names", () =>
    served(({ ask }) =>
      Effect.gen(function* () {
        for (
          const key of [
            "a",
            "a/",
            "/a",
            "a/b",
            "a;b",
            "A",
            "%",
            "%2F",
            "?x=1#y",
            "é \u{1F600}",
            "cas",
            "txn",
            "__proto__",
            "語".repeat(1024),
          ]
        ) {
          const path = `/v1/kv/${encodeURIComponent(key)}`
          expect(yield* ask(`GET ${path}`)).toMatchObject(problem(404, "KeyNotFound", { key }))
          expect(yield* ask(`PUT ${path}`, { value: key })).toMatchObject({ status: 200 })
          expect(yield* ask(`GET ${path}`)).toMatchObject({
            status: 200,
            type: "application/json",
            body: { key, value: key, version: 1, lease: null },
          })
          expect(yield* ask(`DELETE ${path}`)).toMatchObject({ status: 200, body: { deleted: true } })
          expect(yield* ask(`DELETE ${path}`)).toMatchObject({ status: 200, body: { deleted: false } })
        }
      })
    ))

  it.live("reads ranges page by page", () =>
    served(({ ask }) =>
      Effect.gen(function* () {
        for (const key of ["a", "b%2F1", "b%2F2", "b%2F3", "c"]) yield* ask(`PUT /v1/kv/${key}`, { value: "" })
        expect(yield* ask("GET /v1/kv?prefix=b/&limit=2")).toMatchObject({
          body: { entries: [{ key: "b/1" }, { key: "b/2" }], next: "b/3", revision: 5 },
        })
        expect(yield* ask("GET /v1/kv?prefix=b/&from=b/3")).toMatchObject({
          body: { entries: [{ key: "b/3" }], next: null },
        })
        expect(yield* ask("GET /v1/kv?from=b&to=c")).toMatchObject({ body: { entries: { length: 3 } } })
        expect(yield* ask("GET /v1/kv?limit=0")).toMatchObject(problem(400, "LimitExceeded", { given: 0 }))
      })
    ))

  it.live("compares and swaps, or answers 412 with the current entry", () =>
    served(({ ask }) =>
      Effect.gen(function* () {
        const swap = { key: "a", value: "1", expected: { exists: false } }
        expect(yield* ask("POST /v1/kv/cas", swap)).toMatchObject({ status: 200, body: { revision: 1 } })
        expect(yield* ask("POST /v1/kv/cas", swap)).toMatchObject(
          problem(412, "CompareFailed", { key: "a", found: expect.objectContaining({ value: "1", modRevision: 1 }) }),
        )
      })
    ))

  it.live("does transactions", () =>
    served(({ ask }) =>
      Effect.gen(function* () {
        const transaction = {
          conditions: [{ key: "a", exists: false }],
          then: [{ _tag: "Put", key: "a", value: "1" }, { _tag: "Put", key: "b", value: "2" }],
          else: [{ _tag: "Delete", key: "a" }],
        }
        expect(yield* ask("POST /v1/kv/txn", transaction)).toMatchObject({ status: 200, body: { succeeded: true } })
        expect(yield* ask("POST /v1/kv/txn", transaction)).toMatchObject({
          body: { succeeded: false, found: [{ value: "1" }] },
        })
        const twice = { conditions: [], then: [transaction.then[0], transaction.then[0]] }
        expect(yield* ask("POST /v1/kv/txn", twice)).toMatchObject(problem(400, "KeyWrittenTwice", { key: "a" }))
      })
    ))

  it.live("grants, keeps alive and revokes leases, and answers 404 if there is none", () =>
    served(({ ask }) =>
      Effect.gen(function* () {
        const { body } = yield* ask("POST /v1/leases", { timeToLiveMs: 60_000 })
        const { lease } = body as { readonly lease: string }
        expect(yield* ask("PUT /v1/kv/a", { value: "", lease })).toMatchObject({ status: 200 })
        expect(yield* ask(`POST /v1/leases/${lease}/keepalive`)).toMatchObject({
          body: { lease, timeToLiveMs: 60_000 },
        })
        expect(yield* ask(`DELETE /v1/leases/${lease}`)).toMatchObject({ status: 200, body: { revision: 2 } })
        expect(yield* ask("GET /v1/kv/a")).toMatchObject({ status: 404 })
        for (const what of [`DELETE /v1/leases/${lease}`, `POST /v1/leases/${lease}/keepalive`]) {
          expect(yield* ask(what)).toMatchObject(problem(404, "LeaseNotFound", { lease }))
        }
        expect(yield* ask("PUT /v1/kv/a", { value: "", lease })).toMatchObject(problem(404, "LeaseNotFound"))
        expect(yield* ask("POST /v1/leases", { timeToLiveMs: 1 })).toMatchObject(problem(400, "LimitExceeded"))
      })
    ))

  it.live("answers 503 if nothing was done because there is no cluster, and 504 if that is not known", () =>
    served(({ ask, replica }) =>
      Effect.gen(function* () {
        yield* ask("PUT /v1/kv/a", { value: "" })
        replica.disconnect()
        expect(yield* ask("GET /v1/kv/a")).toMatchObject(problem(503, "Unavailable"))
        expect(yield* ask("PUT /v1/kv/a", { value: "" })).toMatchObject(
          problem(504, "OutcomeUnknown", { service: "KeyValue", procedure: "Put" }),
        )
        replica.reconnect()
      })
    ))

  it.live("says what is wrong with an invalid request", () =>
    served(({ ask }) =>
      Effect.gen(function* () {
        for (
          const [what, body] of [
            ["PUT /v1/kv/a", { valeu: "" }],
            ["PUT /v1/kv/a", { value: 1 }],
            ["PUT /v1/kv/a", "{"],
            ["POST /v1/kv/cas", { key: "a", value: "", expected: { exists: true, value: "" } }],
            ["POST /v1/kv/txn", { conditions: [], then: [{ _tag: "Append", key: "a" }] }],
            ["GET /v1/kv?limit=many"],
            ["GET /v1/watch?revision=-1"],
          ] as const
        ) {
          const answer = yield* ask(what, body)
          expect({ what, ...answer }).toMatchObject({ what, status: 400, body: { code: "BadRequest" } })
        }
        expect(yield* ask("PUT /v1/kv/a", { value: 1 })).toMatchObject({
          type: "application/problem+json",
          body: { errors: [{ path: ["payload", "value"] }] },
        })
        expect(yield* ask("GET /v1/kv/a")).toMatchObject({ status: 404 })
      })
    ))

  it.live("rejects unknown fields by name instead of ignoring them, since they may have been a condition", () =>
    served(({ ask }) =>
      Effect.gen(function* () {
        yield* ask("PUT /v1/kv/a", { value: "1" })
        const kept = yield* ask("GET /v1/kv/a")
        const put = { _tag: "Put", key: "a", value: "2" }
        for (
          const [what, path, body] of [
            ["PUT /v1/kv/a", ["payload", "expect"], { value: "2", expect: { modRevision: 7 } }],
            ["PUT /v1/kv/a?modRevision=7", ["query", "modRevision"], { value: "2" }],
            ["POST /v1/kv/cas", ["payload", "leas"], { key: "a", value: "2", expected: { exists: true }, leas: "x" }],
            ["POST /v1/kv/txn", ["payload", "condition"], { conditions: [], condition: [], then: [put] }],
            ["POST /v1/kv/txn", ["payload", "then", 0, "leas"], { conditions: [], then: [{ ...put, leas: "x" }] }],
            ["POST /v1/leases", ["payload", "ttl"], { timeToLiveMs: 60_000, ttl: 1 }],
            ["GET /v1/kv?prefx=b", ["query", "prefx"]],
            ["GET /v1/kv/a?stale=true", ["query", "stale"]],
            ["GET /v1/watch?form=3", ["query", "form"]],
            // An endpoint without a body or query accepts no field.
            ["DELETE /v1/kv/a", ["payload", "modRevision"], { modRevision: 7 }],
            ["DELETE /v1/kv/a", ["payload"], [7]],
            ["DELETE /v1/kv/a", ["payload"], "modRevision=7"],
            ["DELETE /v1/kv/a?prefix=a", ["query", "prefix"]],
          ] as const
        ) {
          expect({ what, ...yield* ask(what, body) }).toMatchObject({
            what,
            status: 400,
            type: "application/problem+json",
            body: { title: "Bad Request", errors: [{ path, message: expect.any(String) }] },
          })
        }
        expect(yield* ask("GET /v1/kv/a")).toEqual(kept)
        expect(yield* ask("DELETE /v1/kv/a", {})).toMatchObject({ status: 200, body: { deleted: true } })
      })
    ))

  it.live("rejects a body that is declared as compressed, and says how to send it", () =>
    served(({ ask, handle }) =>
      Effect.gen(function* () {
        const json = new Blob([`{"value":"1"}`])
        const zipped = yield* Effect.promise(() =>
          new Response(json.stream().pipeThrough(new CompressionStream("gzip"))).bytes()
        )
        const put = (body: BodyInit, coding: string) =>
          Effect.promise(() => {
            const headers = { "content-type": "application/json", "content-encoding": coding }
            return handle(new Request("http://synod/v1/kv/a", { method: "PUT", headers, body }))
          })
        for (const [body, coding] of [[json, "gzip"], [zipped, "gzip"], [json, "identity, br"]] as const) {
          const answer = yield* put(body, coding)
          expect([answer.status, answer.headers.get("content-type")]).toEqual([415, "application/problem+json"])
          expect(answer.headers.get("accept-encoding")).toBe("identity")
          expect(yield* Effect.promise(() => answer.json())).toEqual({
            type: "about:blank",
            title: "Unsupported Media Type",
            status: 415,
            detail: "send the body uncompressed, without the header content-encoding",
            code: "UnsupportedMediaType",
          })
        }
        expect(yield* ask("GET /v1/kv/a")).toMatchObject({ status: 404 })
        expect((yield* put(json, "Identity")).status).toBe(200)
      })
    ))

  it.live("rejects text that is not UTF-8, since another text would be stored or read instead", () =>
    served(({ ask, handle }) =>
      Effect.gen(function* () {
        const put = (body: Uint8Array<ArrayBuffer>, type = "application/json") =>
          Effect.promise(async () => {
            const request = new Request("http://synod/v1/kv/a", {
              method: "PUT",
              headers: { "content-type": type },
              body,
            })
            const response = await handle(request)
            return [response.status, await response.text()] as const
          })
        const text = `{"value":"café"}`
        const utf8 = new TextEncoder().encode(text)
        const latin1 = Uint8Array.from(text, (letter) => letter.charCodeAt(0))
        const utf16 = (text: string) => new Uint8Array(Uint16Array.from(text, (letter) => letter.charCodeAt(0)).buffer)
        for (
          const [body, type, named] of [
            [latin1, "application/json", ": convert it first"],
            [latin1, "application/json; charset=ISO-8859-1", ": convert it first"],
            [utf16(text), "application/json; charset=utf-16", "(utf-16): convert it first"],
            [utf16("\uFEFF" + text), "application/json", ": convert it first"],
            [utf16(`{"value":"cafe"}`), "application/json", ": convert it first"],
            // Two characters in GBK that look like one in UTF-8.
            [
              Uint8Array.of(...new TextEncoder().encode(`{"value":"`), 0xc4, 0xa3, 0x22, 0x7d),
              "application/json;charset=gbk",
              "(gbk)",
            ],
          ] as const
        ) {
          const [status, answer] = yield* put(body, type)
          expect([type, status, answer]).toEqual([type, 415, expect.stringContaining("the body must be JSON in UTF-8")])
          expect(answer).toContain(named)
        }
        expect(yield* ask("GET /v1/kv/a")).toMatchObject({ status: 404 })
        const marked = Uint8Array.of(0xef, 0xbb, 0xbf, ...utf8)
        for (
          const [body, type] of [[marked], [utf8, 'application/json; charset="UTF-8"'], [
            utf8,
            "application/json; charset=latin1",
          ]] as const
        ) {
          expect((yield* put(body, type))[0]).toBe(200)
          expect(yield* ask("GET /v1/kv/a")).toMatchObject({ body: { value: "café" } })
        }
        const problem = {
          status: 400,
          body: { detail: expect.stringContaining("is not UTF-8: percent-encode") },
        }
        for (
          const what of [
            "PUT /v1/kv/caf%E9",
            "GET /v1/kv/%ff",
            "GET /v1/kv?prefix=caf%E9",
            "GET /v1/watch?key=%ed%a0%80",
          ]
        ) {
          expect(yield* ask(what, what.startsWith("PUT") ? { value: "1" } : undefined)).toMatchObject(problem)
        }
        expect(yield* ask("GET /v1/kv?prefix=100%")).toMatchObject({ status: 200 })
        expect(yield* ask("GET /v1/kv")).toMatchObject({ body: { entries: [{ key: "a" }] } })
      })
    ))

  it.live("rejects a body that is not declared as JSON, as by curl, and says how to send it", () =>
    served(({ ask, handle }) =>
      Effect.gen(function* () {
        const form = requestOf("PUT /v1/kv/a", { value: "1" }, {})
        form.headers.set("content-type", "application/x-www-form-urlencoded")
        const answer = yield* Effect.promise(() => handle(form))
        expect([answer.status, answer.headers.get("content-type")]).toEqual([415, "application/problem+json"])
        expect(yield* Effect.promise(() => answer.json())).toMatchObject({
          title: "Unsupported Media Type",
          status: 415,
          detail: expect.stringContaining("content-type: application/json"),
        })
        expect(yield* ask("GET /v1/kv/a")).toMatchObject({ status: 404 })
      })
    ))

  it.live("answers only at its own paths, and never for another key", () =>
    served(({ ask, handle }) =>
      Effect.gen(function* () {
        yield* ask("PUT /v1/kv/a", { value: "1" })
        const kept = yield* ask("GET /v1/kv/a")
        const nothing = {
          status: 404,
          type: "application/problem+json",
          body: {
            type: "about:blank",
            title: "Not Found",
            status: 404,
            detail: "no endpoint has this method and path; /docs lists them all. " +
              'Within a key, write "/" as %2F, ";" as %3B, and "%" as %25',
            code: "NotFound",
          },
        }
        for (
          const what of ["GET /v2/kv/a", "GET /v1/kv/a/b", "POST /v1/kv/a", "GET /", "PATCH /v1/kv", "PURGE /v1/kv"]
        ) {
          expect({ what, ...yield* ask(what) }).toEqual({ what, ...nothing })
        }
        const others = ["a/", "/a", "a//", "a;", "a;b", "a%zz", "a%", "%", ".", "a#", "a/../"]
        for (
          const path of [...others.map((key) => `/v1/kv/${key}`), "//v1/kv/a", "/v1//kv/a", "/V1/kv/a", "/v1/KV/a"]
        ) {
          for (const [what, body] of [[`GET ${path}`], [`PUT ${path}`, { value: "2" }], [`DELETE ${path}`]] as const) {
            expect({ what, ...yield* ask(what, body) }).toEqual({ what, ...nothing })
          }
        }
        expect(yield* ask("GET /v1/kv/a")).toEqual(kept)
        expect((yield* Effect.promise(() => handle(requestOf("HEAD /v1/kv")))).status).toBe(200)
      })
    ))
})
