import { expect, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { RpcGroup } from "effect/rpc"
import { ReplicatedService, Table } from "../../../src/mod.ts"
import { onTestFinished, vi } from "vitest"
import { prepare } from "../../../src/services/http/description.ts"
import { requestOf, type Served, served, servedWith, servedWithViews } from "./fixture.ts"

const seats = Table.schema(Schema.Struct({ seat: Schema.String, guest: Schema.String }), { key: ({ seat }) => seat })

/** The examples for tables name this service, since an operator can change no table of a ready-made one. */
const Seating = ReplicatedService.make("Example", {
  rpcs: RpcGroup.make(),
  state: Schema.Struct({ seats }),
  initial: { seats: Table.fromIterable(seats, [{ seat: "4A", guest: "Ada" }]) },
  handlers: {},
})

const servedWithTable: typeof servedWithViews = (program) => servedWith([Seating], program)

interface Example<Value = string> {
  readonly examples: { readonly default: { readonly value: Value } }
}

interface Operation {
  readonly parameters: ReadonlyArray<
    { readonly in: string; readonly name: string; readonly required: boolean } & Example
  >
  readonly requestBody?: { readonly content: { readonly "application/json": Example<object> } }
  readonly summary?: string
  readonly description?: string
  readonly responses: Readonly<Record<string, unknown>>
}

it.live("/openapi.json describes every operation with all its statuses", () =>
  served(({ ask }) =>
    Effect.gen(function* () {
      const { body, status } = yield* ask("GET /openapi.json")
      expect(status).toBe(200)
      const { paths } = body as unknown as {
        readonly paths: Readonly<Record<string, Readonly<Record<string, Operation>>>>
      }
      const operations = Object.entries(paths).flatMap(([path, methods]) =>
        Object.entries(methods).map(([method, { description, responses, summary }]) => {
          expect(summary).toBeDefined()
          expect(description).toMatch(/\.$/)
          return [`${method.toUpperCase()} ${path}`, Object.keys(responses).join(" ")]
        })
      )
      expect(Object.fromEntries(operations)).toMatchInlineSnapshot(`
        {
          "DELETE /v1/elections/{election}/candidates/{claim}": "204 400 401 403 410 421 422 500 502 503 504",
          "DELETE /v1/kv/{key}": "200 400 401 403 421 422 500 502 503 504",
          "DELETE /v1/leases/{lease}": "200 400 401 403 404 421 422 500 502 503 504",
          "DELETE /v1/locks/{name}/claims/{claim}": "204 400 401 403 410 421 422 500 502 503 504",
          "DELETE /v1/tables/{table}/row": "200 400 401 403 404 409 412 421 422 500 501 502 503 504",
          "GET /v1/elections/{election}": "200 400 401 403 421 500 502 503 504",
          "GET /v1/elections/{election}/watch": "200 400 401 403 421 500",
          "GET /v1/kv": "200 400 401 403 421 500 502 503 504",
          "GET /v1/kv/{key}": "200 400 401 403 404 421 500 502 503 504",
          "GET /v1/locks/{name}": "200 400 401 403 421 500 502 503 504",
          "GET /v1/members": "200 400 401 403 421 500 502 503 504",
          "GET /v1/status": "200 400 401 403 421 500",
          "GET /v1/tables": "200 400 401 403 404 409 412 421 500 501 502 503 504",
          "GET /v1/tables/{service}/state": "200 400 401 403 404 409 412 421 500 501 502 503 504",
          "GET /v1/tables/{service}/version": "200 400 401 403 404 409 412 421 500 501 502 503 504",
          "GET /v1/tables/{table}": "200 400 401 403 404 409 412 421 500 501 502 503 504",
          "GET /v1/tables/{table}/row": "200 400 401 403 404 409 412 421 500 501 502 503 504",
          "GET /v1/tables/{table}/rows": "200 400 401 403 404 409 412 421 500 501 502 503 504",
          "GET /v1/watch": "200 400 401 403 421 500 502 503 504",
          "POST /v1/elections/{election}/candidates": "200 400 401 403 413 415 421 422 500 502 503 504",
          "POST /v1/elections/{election}/candidates/{claim}/keepalive": "200 400 401 403 410 421 422 500 502 503 504",
          "POST /v1/kv/cas": "200 400 401 403 404 412 413 415 421 422 500 502 503 504",
          "POST /v1/kv/txn": "200 400 401 403 404 413 415 421 422 500 502 503 504",
          "POST /v1/leases": "200 400 401 403 413 415 421 422 500 502 503 504",
          "POST /v1/leases/{lease}/keepalive": "200 400 401 403 404 421 422 500 502 503 504",
          "POST /v1/locks/{name}/claims": "200 400 401 403 409 413 415 421 422 500 502 503 504",
          "POST /v1/locks/{name}/claims/{claim}/keepalive": "200 400 401 403 410 421 422 500 502 503 504",
          "POST /v1/members/changes": "200 400 401 403 409 413 415 421 500 502 503 504",
          "POST /v1/tables/{table}/check": "200 400 401 403 404 409 412 413 415 421 500 501 502 503 504",
          "POST /v1/tables/{table}/rows": "200 400 401 403 404 409 412 413 415 421 422 500 501 502 503 504",
          "PUT /v1/kv/{key}": "200 400 401 403 404 413 415 421 422 500 502 503 504",
          "PUT /v1/tables/{table}/row": "200 400 401 403 404 409 412 413 415 421 422 500 501 502 503 504",
        }
      `)
    })
  ))

it.live("/openapi.json describes the problems that occur before an endpoint gets the request", () =>
  served(({ ask, handle }) =>
    Effect.gen(function* () {
      const { paths, components } = Object((yield* ask("GET /openapi.json")).body)
      const { responses } = Object(paths)["/v1/kv/{key}"].put
      for (const status of [401, 403, 413, 415, 421]) {
        expect(responses[status]).toMatchObject({
          description: expect.stringMatching(/./),
          content: { "application/problem+json": { schema: { $ref: "#/components/schemas/Problem" } } },
        })
      }
      const request = requestOf("PUT /v1/kv/a", "value=1")
      request.headers.set("content-type", "application/x-www-form-urlencoded")
      const problem = yield* Effect.promise(async () => (await handle(request)).json())
      const { properties, required } = components.schemas.Problem
      expect([Object.keys(properties), required]).toEqual([Object.keys(problem), Object.keys(problem)])
    })
  ))

it.live("/openapi.json describes the token of every operation, so that /docs can ask for it", () =>
  served(({ ask }) =>
    Effect.gen(function* () {
      const { body } = yield* ask("GET /openapi.json")
      expect(body).toMatchObject({ components: { securitySchemes: { token: { type: "http", scheme: "bearer" } } } })
      const operations = Object.values(Object(Reflect.get(Object(body), "paths")))
        .flatMap((methods) => Object.values(Object(methods)))
      expect(operations).not.toHaveLength(0)
      for (const operation of operations) expect(operation).toMatchObject({ security: [{ token: [] }, {}] })
    })
  ))

it.live("/openapi.json has an example for every operation, and /docs makes it work on an empty store", () =>
  Effect.gen(function* () {
    const spec = yield* served(({ ask }) => Effect.map(ask("GET /openapi.json"), ({ body }) => Object(body)))
    const paths: Readonly<Record<string, Readonly<Record<string, Operation>>>> = spec.paths
    const requests = Object.entries(paths).flatMap(([path, methods]) =>
      Object.entries(methods).map(([method, { parameters, requestBody }]) => {
        const filled = parameters.filter((one) => one.required).reduce(
          (path, { examples: { default: { value } }, in: place, name }) =>
            place === "path" ? path.replace(`{${name}}`, value) : `${path}?${name}=${value}`,
          path,
        )
        const body = requestBody?.content["application/json"].examples.default.value
        return [`${method.toUpperCase()} ${filled}`, body] as const
      })
    )
    expect(requests).toHaveLength(32)
    // The page runs it from its source text alone.
    const prepared: typeof prepare = new Function(`return ${prepare}`)()
    for (const [what, body] of requests) {
      const status =
        yield* (what.includes("/members") ? servedWithViews : what.includes("/tables") ? servedWithTable : served)((
          { handle }: Pick<Served, "handle">,
        ) =>
          Effect.promise(async () => {
            vi.stubGlobal(
              "fetch",
              (path: string, init: RequestInit) => handle(new Request(`http://synod${path}`, init)),
            )
            onTestFinished(() => void vi.unstubAllGlobals())
            const response = await handle(await prepared(requestOf(what, body)))
            await response.body?.cancel()
            return response.status
          })
        )
      expect([what, status]).toEqual([what, status === 204 ? 204 : 200])
    }
  }))

it.live("/docs may run its own scripts and call its own node, and no other page may frame it", () =>
  served(({ handle }) =>
    Effect.gen(function* () {
      const { headers } = yield* Effect.promise(() => handle(requestOf("GET /docs")))
      expect(Object.fromEntries(headers)).toMatchObject({
        "content-security-policy": "default-src 'none'; script-src 'unsafe-inline'; style-src 'unsafe-inline'; " +
          "img-src 'self' data:; font-src 'self' data:; connect-src 'self'; base-uri 'none'; form-action 'none'; " +
          "frame-ancestors 'none'",
        "referrer-policy": "same-origin",
        "x-frame-options": "DENY",
      })
    })
  ))

it.live("/docs is a page that shows the API without loading anything from elsewhere", () =>
  served(({ ask }) =>
    Effect.gen(function* () {
      const { body, status, type } = yield* ask("GET /docs")
      expect([status, type]).toEqual([200, expect.stringMatching(/^text\/html/)])
      expect(String(body)).toContain("/v1/kv/{key}")
      expect(String(body)).not.toMatch(/<script[^>]+src=/)
      // By default, its script loads two fonts from the vendor.
      expect(String(body)).toContain(`"withDefaultFonts":false`)
    })
  ))

it.live("/openapi.json gives numbers in a query their type, and leads to the API below any path", () =>
  served(({ ask }) =>
    Effect.gen(function* () {
      const { paths, servers } = Object((yield* ask("GET /openapi.json")).body)
      const parameters = ["/v1/kv", "/v1/watch"].flatMap((path) => paths[path].get.parameters)
      expect(parameters.filter(({ schema }) => schema.type === "integer").map(({ name }) => name)).toEqual([
        "limit",
        "revision",
      ])
      expect(new URL(`${servers[0].url}/v1/kv`, "https://host/synod/openapi.json").href).toBe(
        "https://host/synod/v1/kv",
      )
    })
  ))
