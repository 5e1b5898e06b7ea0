/** A page behind the development server of Vite, with the proxy from the manual. */
import { spawn } from "node:child_process"
import { readFileSync, writeFileSync } from "node:fs"
import process from "node:process"
import { expect, it } from "@effect/vitest"
import { Effect, Layer, References } from "effect"
import { follow, freePorts, temporaryDirectory } from "../../cli/program.ts"
import { bundle } from "../../support/bundle.ts"
import { useBrowser } from "../../trace/browser.ts"
import { deployed } from "../fixture.ts"
import { Everybody, Guestbook } from "./guestbook.ts"
import { eventually } from "./nginx.ts"

const open = useBrowser()
const token = "correct horse battery staple"

const [, entry = "no entry"] = /`("\/synod\/v1": {.*?})`/.exec(readFileSync("docs/proxies.md", "utf8")) ?? []

/** Below `/changed`, the proxy also has `changeOrigin`. */
const script = (root: string, port: number) => `
  const proxy = { ${entry} }
  proxy["/changed"] = { ...proxy["/synod/v1"], changeOrigin: true, rewrite: (path) => path.slice("/changed".length) }
  const { createViteServer } = await import("vitest/node")
  const server = { host: "127.0.0.1", port: ${port}, strictPort: true, proxy }
  await (await createViteServer({ root: ${JSON.stringify(root)}, publicDir: ".", server })).listen()
  console.log("listens")
`

it.live("A page calls through Vite, and learns that changeOrigin has the node refuse its origin", () =>
  Effect.gen(function* () {
    const [root, port] = [temporaryDirectory(), freePorts()]
    const members = `a=127.0.0.1:0:${port}`
    const settings = { node: "a", members, secret: token, token, directory: temporaryDirectory(), disk: "new" }
    const services = [Guestbook.provide(Layer.succeed(Everybody, (handler) => handler))]
    yield* Layer.build(deployed(settings, { services }))
    writeFileSync(`${root}/index.html`, "<!doctype html>")
    yield* Effect.promise(() => bundle("test/serve/network/guestbook.ts", `${root}/page.js`))
    const env = { ...process.env, SYNOD_URL: `http://127.0.0.1:${port}` }
    const vite = follow(spawn("node", ["--input-type=module", "-e", script(root, port + 1)], { env }))
    yield* Effect.promise(() => vite.printed(/listens/))
    const origin = `http://127.0.0.1:${port + 1}`
    const { page } = yield* Effect.promise(() => open(new URL(origin)))
    const sign = (url: string, timeout: string) => () => {
      const options = JSON.stringify({ urls: [url], timeout })
      return page.evaluate(`import("/page.js").then((it) => (window["${url}"] ??= it.signer(${options}))())`)
    }
    expect(yield* Effect.promise(sign(origin, "60 seconds"))).toBe(1)
    const refusal = `it answered 403: pages of ${origin} may not connect`
    yield* eventually(sign(`${origin}/changed`, "1 second"), expect.stringContaining(refusal))
  }).pipe(Effect.provideService(References.MinimumLogLevel, "None")))
