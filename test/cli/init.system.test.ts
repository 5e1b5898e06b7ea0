/** `synod init` from a clone. test/package.system.test.ts runs the project that the package writes. */
import { once } from "node:events"
import { readdirSync, readFileSync, statSync, writeFileSync } from "node:fs"
import * as http from "node:http"
import * as https from "node:https"
import { resolve } from "node:path"
import process from "node:process"
import { expect, it } from "vitest"
import { filesOf, onDeno, onNode } from "../../src/cli/containers.ts"
import { makeAuthority, makeIdentity } from "../network/websocket/certificates.ts"
import { command } from "./inProcess.ts"
import { execute, running, synodItself, temporaryDirectory } from "./program.ts"

it("writes a project that links this clone, and says how to run it", async () => {
  const directory = `${temporaryDirectory()}/new/shop`
  expect(await command("init", directory)).toMatchObject({ code: 0, out: expect.stringContaining("deno task start") })
  expect(readdirSync(directory).toSorted().join(" ")).toBe(
    ".dockerignore .env .gitignore AGENTS.md Dockerfile README.md client.ts compose.yaml deno.json main.ts service.test.ts service.ts",
  )
  expect(statSync(`${directory}/.env`).mode & 0o777).toBe(0o600)
  // Compose takes a shorter name for a drive, and then mounts no named volume.
  expect(new Set(readFileSync(`${directory}/compose.yaml`, "utf8").match(/"[\w-]{2,}:\/data"/g)).size).toBe(3)
  const { links: [clone] } = JSON.parse(readFileSync(`${directory}/deno.json`, "utf8"))
  expect(resolve(directory, clone)).toBe(resolve("."))
})

it("points coding agents to pages of the manual that exist", async () => {
  const directory = temporaryDirectory()
  await command("init", directory)
  const text = readFileSync(`${directory}/AGENTS.md`, "utf8")
  const [, manual = ""] = /manual in `(.*?)`/.exec(text) ?? []
  const pages = text.match(/[\w-]+\.md/g) ?? []
  expect(pages).toContain("tutorial.md")
  expect(readdirSync(resolve(directory, manual))).toEqual(expect.arrayContaining(pages))
})

it("takes an empty directory, but refuses one that is not, and a file", async () => {
  const directory = temporaryDirectory()
  expect(await command("init", directory)).toMatchObject({ code: 0 })
  writeFileSync(`${directory}/service.ts`, "mine")
  const refusalOf = async (path: string) => (await command("init", path)).err.replace(/\s+/g, " ")
  expect(await refusalOf(directory)).toContain("it is not empty")
  expect(await refusalOf(`${directory}/service.ts`)).toContain("it is a file")
  expect(await refusalOf(`${directory}/service.ts/below`)).toContain("its path leads through a file")
  expect(readFileSync(`${directory}/service.ts`, "utf8")).toBe("mine")
})

it("refuses an unknown template, and writes nothing", async () => {
  const directory = temporaryDirectory()
  expect(await command("init", "--template", "vue", directory)).toMatchObject({ err: expect.stringContaining("react") })
  expect(readdirSync(directory)).toEqual([])
})

it("says so if npm cannot build the tarball for the React template, and leaves the directory empty", async () => {
  const directory = temporaryDirectory()
  const [program = "", ...args] = running(synodItself, "init", "--template", "react", directory)
  const { code, err } = await execute(program, args, { env: { ...process.env, PATH: directory } })
  expect({ code, files: readdirSync(directory) }).toEqual({ code: 1, files: [] })
  expect(err.replace(/\s+/g, " ")).toContain("cannot run npm")
})

it("covers the life of a cluster in containers: first start, deploy, backup and restore", async () => {
  const directory = temporaryDirectory()
  await command("init", directory)
  const read = (name: string) => readFileSync(`${directory}/${name}`, "utf8")
  expect(read("README.md")).toMatch(/=new [^\n]*\ndocker compose up .* preflight && .* backup .* restore /s)
  expect(read("compose.yaml")).toContain("SYNOD_CLUSTER: ${SYNOD_CLUSTER:-synod}")
  for (const name of [".gitignore", ".dockerignore"]) expect(read(name)).toContain("*.backup.gz\n")
  expect(onNode.install).toContain("then npm ci ")
})

it.each([onNode, onDeno(".")])("the health check of $base works with and without TLS", async (image) => {
  const { certificate: cert, key } = await makeIdentity("a.test", await makeAuthority())
  const [, check = ""] = /^ +CMD (.*)/m.exec(`${filesOf(image).Dockerfile}`) ?? []
  const codeAt = async (server: http.Server, status: number) => {
    server.on("request", (_, answer) => answer.writeHead(status).end())
    await once(server.listen(0, "127.0.0.1"), "listening")
    const [program, ...args] = JSON.parse(check.replace("7200", Object(server.address()).port))
    return (await execute(program, args).finally(() => server.close())).code
  }
  const secure = https.createServer({ cert, key })
  expect(await Promise.all([codeAt(secure, 200), codeAt(http.createServer(), 200), codeAt(http.createServer(), 503)]))
    .toEqual([0, 0, 1])
})
