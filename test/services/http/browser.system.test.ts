/** The API in a real browser, from its own page and from pages of other origins. */
import { expect, it } from "@effect/vitest"
import { Effect, Redacted, References, type Scope } from "effect"
import type { Page } from "playwright-core"
import { NodeId } from "../../../src/model/NodeId.ts"
import { Replica } from "../../../src/replicated/replica/Replica.ts"
import * as Server from "../../../src/replicated/server/mod.ts"
import { useBrowser } from "../../trace/browser.ts"
import { type Served, served } from "./fixture.ts"

const open = useBrowser()
const token = "correct horse battery staple"

/** Serves the API on a port of this machine, and returns its URL. */
const serve = ({ handle, replica }: Served, options: Partial<Server.Options> = {}) =>
  Effect.map(
    Effect.provideService(
      Server.make({ node: NodeId.make("a"), listen: { hostname: "127.0.0.1", port: 0 }, routes: handle, ...options }),
      Replica,
      { connect: (respond) => replica.connect(respond), failure: Effect.never },
    ),
    ({ url }) => url.replace("ws:", "http:"),
  ).pipe(Effect.provideService(References.MinimumLogLevel, "None"))

/** Serves an empty page from another origin than the node's, and returns that origin. */
const elsewhere: Effect.Effect<string, never, Scope.Scope> = Effect.map(
  Effect.acquireRelease(
    Effect.sync(() =>
      Deno.serve(
        { hostname: "127.0.0.1", port: 0, onListen: () => {} },
        () => new Response("<!doctype html><title>Console</title>", { headers: { "content-type": "text/html" } }),
      )
    ),
    (server) => Effect.promise(() => server.shutdown()),
  ),
  ({ addr }) => `http://127.0.0.1:${addr.port}`,
)

/** Sends a request from a page. Returns the status and text, or the error if the browser hides the response. */
const ask = (page: Page, url: string, init: RequestInit = {}) =>
  Effect.promise(() =>
    page.evaluate(
      ([url, init]) =>
        fetch(url, init).then(async (response) => [response.status, await response.text()], () => "blocked"),
      [url, init] as const,
    )
  )

it.live("a page of an allowed origin writes, reads and deletes with its token, and can read why a request is refused", () =>
  served((it) =>
    Effect.gen(function* () {
      const origin = yield* elsewhere
      const url = yield* serve(it, { origins: [origin], token: Redacted.make(token) })
      const { page } = yield* Effect.promise(() => open(new URL(origin)))
      const headers = { authorization: `Bearer ${token}` }
      const json = { ...headers, "content-type": "application/json" }
      const key = `${url}/v1/kv/colour`
      const put = { method: "PUT", headers: json, body: JSON.stringify({ value: "green" }) }
      expect(yield* ask(page, key, put)).toEqual([200, `{"revision":1}`])
      expect(yield* ask(page, key, { headers, credentials: "include" }))
        .toEqual([200, expect.stringContaining(`"value":"green"`)])
      expect(yield* ask(page, key, { method: "DELETE", headers })).toEqual([200, `{"revision":2,"deleted":true}`])
      expect(yield* ask(page, key)).toEqual([401, expect.stringContaining("show the node's token")])
      const strange = new URL(yield* elsewhere)
      const { page: stranger } = yield* Effect.promise(() => open(strange))
      expect(yield* ask(stranger, key, { headers })).toBe("blocked")
    }).pipe(Effect.scoped, Effect.orDie)
  ))

it.live("a page of an allowed origin can watch with EventSource", () =>
  served((it) =>
    Effect.gen(function* () {
      const origin = yield* elsewhere
      const url = yield* serve(it, { origins: [origin] })
      const { page } = yield* Effect.promise(() => open(new URL(origin)))
      yield* it.ask("PUT /v1/kv/colour", { value: "green" })
      const data = yield* Effect.promise(() =>
        page.evaluate((url) =>
          new Promise<string>((resolve, reject) => {
            const source = new EventSource(`${url}/v1/watch?key=colour&revision=1`, { withCredentials: true })
            source.addEventListener("changes", ({ data }) => {
              source.close()
              resolve(data)
            })
            source.addEventListener("error", () => reject(new Error("no stream")))
          }), url)
      )
      expect(data).toContain(`"value":"green"`)
    }).pipe(Effect.scoped, Effect.orDie)
  ))

it.live("the API's page sends its examples at the first click, and does not reveal the node's address", () =>
  served((it) =>
    Effect.gen(function* () {
      const url = yield* serve(it, { token: Redacted.make(token) })
      const { errors, page, requests } = yield* Effect.promise(() => open(new URL(`${url}/docs`)))
      yield* Effect.promise(async () => {
        await page.getByPlaceholder("Token").first().fill(token)
        const operations = [
          ["Read a key", "get /v1/kv/{key}"],
          ["Keep a lease alive", "post /v1/leases/{lease}/keepalive"],
        ] as const
        for (const [title, operation] of operations) {
          // The page renders an operation when the reader gets there.
          await page.getByRole("link", { name: title }).first().click()
          await page.getByRole("button", { name: `(${operation})` }).click()
          await page.getByRole("button", { name: /^Send Request/ }).click()
          await page.getByText("200 OK").waitFor()
          await page.keyboard.press("Escape")
          await page.getByText("200 OK").waitFor({ state: "hidden" })
        }
        const links = await page.locator("a[href]").evaluateAll((all) => all.map((one) => Object(one).href))
        expect(
          links.filter((link) => /^https?:/.test(link) && !link.startsWith(url) && /127\.0\.0\.1|localhost/.test(link)),
        ).toEqual([])
      })
      expect(requests.filter((request) => !request.startsWith(url) && !request.startsWith("data:"))).toEqual([])
      expect(errors).toEqual([])
    }).pipe(Effect.scoped, Effect.orDie)
  ))

it.live("no page can frame the API's page", () =>
  served((it) =>
    Effect.gen(function* () {
      const url = yield* serve(it)
      const { errors, page } = yield* Effect.promise(() => open(`<iframe src="${url}/docs"></iframe>`))
      // The frame may report its address after the page has loaded.
      yield* Effect.promise(() =>
        expect.poll(() => page.frames()[1]?.url(), { timeout: 60_000 }).toMatch(/^chrome-error:/)
      )
      expect(errors).toEqual([expect.stringContaining("frame-ancestors")])
    }).pipe(Effect.scoped, Effect.orDie)
  ))
