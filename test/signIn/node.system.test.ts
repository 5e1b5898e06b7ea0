/** The example of the manual as real processes: under `dev` with the stand-in, and under `serve` with a provider. */
import { expect, it } from "@effect/vitest"
import { Forbidden, Live, SignIn, WebSocketClient } from "@synod/synod"
import { Effect, Fiber, Stream } from "effect"
import { List } from "../../examples/sign-in/lists.ts"
import { execute, freePorts, run, running, temporaryDirectory } from "../cli/program.ts"
import { useBrowser } from "../trace/browser.ts"
import { startIssuer } from "./Issuer.ts"
import { saidBy } from "./Provider.ts"

const program = new URL("../../examples/sign-in/main.ts", import.meta.url).pathname
const open = useBrowser()
const SYNOD_TOKEN = "a token that only the nodes know"

const serve = (env: Record<string, string>) => {
  const port = freePorts()
  const members = `a=127.0.0.1:${port}:${port + 100}`
  const args = [
    "serve",
    "--node",
    "a",
    "--members",
    members,
    "--directory",
    `${temporaryDirectory()}/a`,
    "--disk",
    "new",
  ]
  return { ...run(args, { SYNOD_SECRET: "s".repeat(32), ...env }, program), url: `http://127.0.0.1:${port + 100}` }
}

const post = (url: string, token: string) =>
  fetch(url, { method: "POST", headers: { authorization: `Bearer ${token}` } })
    .then(async (response) => [response.status, await response.json()])

it("under dev, a developer picks a name on a page, gets short tokens, and signs out", async () => {
  const port = freePorts()
  const url = `http://127.0.0.1:${port + 100}`
  const dev = run(["dev", "--port", `${port}`, "--directory", temporaryDirectory()], {}, program)
  await dev.printed(/leads/)
  expect(dev.lines.join("\n")).toMatch(/WARN.*no token, although "List"/)

  const name = `Zoë <b>"&; =`
  const { page } = await open(new URL(`${url}/dev/sign-in?next=/dev/sign-in?again`))
  const token = () => page.evaluate(() => fetch("/dev/token").then((response) => response.text()))
  expect(await token()).toBe("")
  await page.getByLabel("Name").fill(name)
  await page.getByRole("button", { name: "Sign in" }).click()
  await page.waitForURL(/\?again$/)
  expect(await page.locator("p").innerText()).toBe(`You are signed in as ${name}.`)
  const { exp, iat, sub } = saidBy(await token())!
  expect([sub, exp - iat]).toEqual([name, 60])
  expect(await post(`${url}/v1/actors/List/${encodeURIComponent(name)}/Items`, await token())).toEqual([200, []])
  await page.getByRole("button", { name: "Sign out" }).click()
  await page.waitForURL(`${url}/`)
  expect(await token()).toBe("")

  const [command = "", ...args] = running("examples/sign-in/client.ts")
  expect(await execute(command, args, { env: { ...process.env, SYNOD_URL: url } })).toMatchObject({
    out: "Ann needs milk",
  })

  for (const next of ["https://example.invalid/", "//example.invalid", "/.//example.invalid", "/\\example.invalid"]) {
    const options = { method: "POST", body: "user=ann", redirect: "manual" } as const
    const response = await fetch(`${url}/dev/sign-in?${new URLSearchParams({ next })}`, options)
    expect(response.headers.get("location")).toBe("/")
  }
})

it("serve refuses to start with the stand-in", async () => {
  const node = serve({ SYNOD_TOKEN })
  expect(await node.ended).toBe(1)
  expect(node.lines.join("\n")).toContain('the option "issuer" is not set')
})

it.live("with a provider, guests sign in by HTTP and by WebSocket, and reach only their own lists", () =>
  Effect.gen(function* () {
    const issuer = yield* startIssuer
    const node = serve({ SYNOD_TOKEN, OIDC_ISSUER: issuer.url, OIDC_AUDIENCE: "lists" })
    const tokenOf = (sub: string, changes = {}) =>
      issuer.keys[0]!.sign({ ...issuer.claims(Date.now()), sub, ...changes })
    yield* Effect.promise(async () => {
      await node.printed(/leads/)
      const items = `${node.url}/v1/actors/List/ann/Items`
      expect(await post(items, tokenOf("ann"))).toEqual([200, []])
      expect(await post(items, tokenOf("eve"))).toMatchObject([403, { error: { _tag: "Forbidden" } }])
      expect(await post(items, tokenOf("ann", { exp: 1 }))).toMatchObject([401, { error: { code: "Expired" } }])
      const response = await fetch(`${node.url}/dev/token?user=ann`)
      expect([response.ok, node.lines.join("\n")]).toEqual([false, expect.not.stringContaining("no token")])
      await response.body?.cancel()
    })

    let user = "ann"
    yield* Effect.gen(function* () {
      const seen: Array<ReadonlyArray<string>> = []
      const items = Stream.runForEach(List.live("ann").Items(), (one) => Effect.sync(() => seen.push(one)))
      const reader = yield* Effect.forkChild(Effect.flip(items), { startImmediately: true })
      yield* (yield* List.client)("ann").Add({ item: "milk" })
      yield* Live.caughtUp
      expect(seen.at(-1)).toEqual(["milk"])
      user = "eve"
      yield* SignIn.refresh
      expect(yield* Fiber.join(reader)).toEqual(new Forbidden())
    }).pipe(
      Effect.provide(WebSocketClient.layer({ urls: [node.url], userToken: () => Promise.resolve(tokenOf(user)) })),
    )
  }))
