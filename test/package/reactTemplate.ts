/** The cases of test/package.system.test.ts for the project of `synod init --template react`. */
import { spawn } from "node:child_process"
import { mkdtempSync, readFileSync, rmSync, symlinkSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import process from "node:process"
import { parseEnv } from "node:util"
import type { Page } from "playwright-core"
import { afterAll, beforeAll, describe, expect, it } from "vitest"
import { execute, follow, freePorts, temporaryDirectory } from "../cli/program.ts"
import { blocksOf } from "../manual/page.ts"
import { OpenIdProvider, signIn } from "../support/OpenIdProvider.ts"
import { useBrowser } from "../trace/browser.ts"

const readJson = (path: string) => JSON.parse(readFileSync(path, "utf8"))

/** What its page needs, in the versions with which the example's types are checked. */
export const pageTools: ReadonlyArray<string> = [
  "@types/react",
  "@types/react-dom",
  "@vitejs/plugin-react",
  "oidc-client-ts",
  "react",
  "react-dom",
  "vite",
].map((name) => readJson("deno.json").imports[name].replace("npm:", ""))

const add = async (page: Page, text: string) => {
  await page.getByLabel("New task").fill(text)
  await page.getByLabel("New task").press("Enter")
  await page.getByRole("checkbox", { name: text }).waitFor()
}

/** `installation` is a directory in which the package and `pageTools` are installed. */
export const describeReactTemplate = (installation: string, env: NodeJS.ProcessEnv) =>
  describe("the project of synod init --template react", () => {
    const open = useBrowser()
    const cwd = mkdtempSync(join(tmpdir(), "synod-react-"))
    const read = (name: string) => readFileSync(`${cwd}/${name}`, "utf8")
    const manifest = () => readJson(`${cwd}/package.json`)
    const sh = (line: string, more = {}) => execute("sh", ["-c", line], { cwd, env: { ...env, ...more } })
    const start = (line: string, more = {}) =>
      follow(spawn("sh", ["-c", line], { cwd, env: { ...env, ...more }, stdio: ["ignore", "pipe", "pipe"] }))

    beforeAll(async () => {
      expect(await sh("synod init --template react .")).toMatchObject({ code: 0, err: "" })
      symlinkSync(`${installation}/node_modules`, `${cwd}/node_modules`)
    })
    afterAll(() => rmSync(cwd, { recursive: true }))

    it("asks for what is installed here", () => {
      const { dependencies: { effect }, devDependencies } = manifest()
      for (const [name, version] of Object.entries({ effect, ...devDependencies })) {
        expect(readJson(`${installation}/node_modules/${name}/package.json`).version, name).toBe(version)
      }
    })

    it.each(["Node", "Deno"])("passes its tests and checks its types on %s", async (runtime) => {
      const [, onDeno = ""] = blocksOf(`${cwd}/README.md`, "sh")
      const [, test, types]: ReadonlyArray<string> = runtime === "Node"
        ? Object.values(manifest().scripts)
        : onDeno.split("\n").map((line) => line.replace(/ +#.*/, "").replace("deno", process.execPath))
      expect(await Promise.all([sh(`${types}`), sh(`${test}`)]))
        .toMatchObject([{ code: 0 }, { code: 0, out: expect.stringMatching(/pass 2|2 passed/) }])
    })

    it("runs a node and Vite with one command, and signs users in at the stand-in", async () => {
      const dev = start(`exec ${manifest().scripts.dev.replace(" -- ", ` --port ${freePorts()} -- `)} --port 0`)
      const [url] = await dev.printed(/(?<=Local: +)http\S+/)
      const { page } = await open(new URL(url))
      await signIn(page, "ann")
      await add(page, "Buy milk")
      await page.getByRole("button", { name: "Sign out" }).click()
      await signIn(page, "bob")
      await page.getByText("No tasks yet").waitFor()
      expect(await dev.stop()).toBe(130)
    })

    it("built and run as in its image, needs a token and a provider, and serves a live page", async () => {
      const [, build] = /^RUN (npm run .*)/m.exec(read("Dockerfile")) ?? []
      expect(await sh(`unset NODE_ENV; ${build}`)).toMatchObject({ code: 0 })
      const [, script = ""] = /- \|\n(.*?exec [^\n]*)/s.exec(read("compose.yaml").replaceAll("$$", "$")) ?? []
      const provider = new OpenIdProvider()
      const port = freePorts()
      const given = Object.entries({ ...parseEnv(read(".env")), ...provider.variables })
      const settings = {
        ...Object.fromEntries(given.filter(([name]) => read("compose.yaml").includes(`  ${name}: \${${name}:?`))),
        EMPTY_VOLUME: "new",
        SYNOD_NODE: "a",
        SYNOD_MEMBERS: `a=127.0.0.1:${port}:${port + 100}`,
        SYNOD_DIRECTORY: `${temporaryDirectory()}/synod`,
      }
      const without = async (name: string) => {
        const { code, err, out } = await sh(`unset ${name}; ${script}`, settings)
        return { code, said: `${out} ${err}`.replace(/\s+/g, " ") }
      }
      expect(await without("SYNOD_TOKEN")).toEqual({ code: 1, said: expect.stringContaining("SYNOD_TOKEN is not set") })
      expect(await without("OIDC_ISSUER")).toEqual({ code: 1, said: expect.stringContaining('"issuer" is not set') })

      await start(script, settings).printed(/leads, /)
      const url = new URL(`http://localhost:${port + 100}`)
      const [desktop, phone] = await Promise.all([open(url), open(url, { width: 390 })])
      await Promise.all([signIn(desktop.page, "Zoë"), signIn(phone.page, "Zoë")])
      expect(await desktop.page.textContent("header")).toContain("Zoë")
      await add(desktop.page, "<b>Buy milk</b>")
      await phone.page.getByRole("checkbox", { name: "<b>Buy milk</b>" }).click()
      await desktop.page.getByRole("checkbox", { checked: true }).waitFor()
      await desktop.page.getByRole("button", { name: "Remove" }).click()
      await phone.page.getByText("No tasks yet").waitFor()
      expect([...desktop.errors, ...phone.errors]).toEqual([])
      expect(await (await fetch(`${url}dev/token?user=ann`)).text()).not.toMatch(/^eyJ/)
    })
  })
