/** The package, installed from its tarball outside the checkout, on Node and on Deno. */
import { cpSync, globSync, mkdtempSync, readFileSync, renameSync, rmSync, symlinkSync, writeFileSync } from "node:fs"
import { spawn } from "node:child_process"
import { tmpdir } from "node:os"
import { dirname, join } from "node:path"
import process from "node:process"
import { parseEnv } from "node:util"
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest"
import { addressesAt, execute, follow, freePorts, run, temporaryDirectory } from "./cli/program.ts"
import { blocksOf } from "./manual/page.ts"
import { followTutorial } from "./manual/tutorial.ts"
import { describeReactTemplate, pageTools } from "./package/reactTemplate.ts"

const project = mkdtempSync(join(tmpdir(), "synod-package-"))
/** Node 26 is installed beside the package, and comes first. */
const env = { ...process.env, PATH: `${project}/node_modules/.bin:${process.env["PATH"]}`, NO_COLOR: "1" }

beforeAll(async () => {
  const packed = await execute("npm", ["pack", "--pack-destination", project])
  expect(packed, packed.err).toMatchObject({ code: 0 })
  writeFileSync(`${project}/package.json`, "{}")
  expect(await execute("npm", ["pkg", "set", "type=module"], { cwd: project })).toMatchObject({ code: 0 })
  cpSync("examples/first-service", project, { recursive: true })
  const tarball = globSync(`${project}/*.tgz`)
  const installed = await execute("npm", [
    "install",
    "--no-audit",
    "--prefer-offline",
    ...tarball,
    "effect@4.2.3",
    "esbuild@0.28.2",
    "node@26",
    "typescript@7.1.2",
    "@types/node@26.6.13",
    ...pageTools,
  ], { cwd: project, env })
  expect(installed, installed.err).toMatchObject({ code: 0 })
})

afterAll(() => rmSync(project, { recursive: true }))

it("all that it exports has types", async () => {
  const { exports } = JSON.parse(readFileSync("deno.json", "utf8"))
  const imports = Object.keys(exports).map((path) => `import "@synod/synod${path.slice(1)}"\n`)
  writeFileSync(`${project}/all.ts`, imports.join(""))
  const checked = await execute(process.execPath, ["check", "-q", "all.ts", "theatre.ts", "visit.ts"], {
    cwd: project,
    env,
  })
  expect(checked).toMatchObject({ code: 0, err: "" })
})

it("it has the changelog, with a section for its version", () => {
  const read = (file: string) => readFileSync(`${project}/node_modules/@synod/synod/${file}`, "utf8")
  expect(read("CHANGELOG.md")).toContain(`\n## ${JSON.parse(read("package.json")).version}\n`)
})

it("the links of its README lead to files in it", () => {
  const root = `${project}/node_modules/@synod/synod`
  const links = readFileSync(`${root}/README.md`, "utf8").matchAll(/\]\((?![a-z]+:|#)([^)#]+)/g)
  const targets = Array.from(links, ([, target = ""]) => target)
  expect(targets.length).toBeGreaterThan(5)
  expect(targets.filter((target) => globSync(`${root}/${target}`).length === 0)).toEqual([])
})

describe.each([
  ["Node", ["node_modules/.bin/synod"], ["node_modules/.bin/node", "theatre.ts"]],
  ["Deno", [process.execPath, "run", "-A", "npm:@synod/synod"], [process.execPath, "run", "-A", "theatre.ts"]],
])("on %s", (_runtime, synod, theatre) => {
  const run = ([command = "", ...first]: ReadonlyArray<string>, ...args: ReadonlyArray<string>) =>
    execute(command, [...first, ...args], { cwd: project, env })

  it("it starts a cluster of processes, which a client and a lock use", async () => {
    const port = freePorts()
    const [command = "", ...first] = theatre
    const args = [...first, "start", "--port", `${port}`, "--directory", `disks-${port}`]
    const cluster = follow(spawn(command, args, { cwd: project, env, stdio: ["ignore", "pipe", "pipe"] }))
    await cluster.printed(/leads, /)
    const [url = ""] = cluster.lines.flatMap((line) => /(?<=^The console is at ).*/.exec(line) ?? [])
    await expect.poll(async () => (await fetch(url)).text(), { timeout: 60_000 }).toContain("class ConsolePage")
    const nodes = ["--nodes", addressesAt(port)]
    expect(await run(synod, "kv", "put", "colour", "green", ...nodes)).toMatchObject({ code: 0, out: "revision 1" })
    expect(await run(synod, "lock", "nightly", ...nodes, "--", "printenv", "SYNOD_FENCING_TOKEN")).toMatchObject({
      code: 0,
      out: "1",
      err: expect.not.stringContaining("ffi-rs"),
    })
    const native = `${project}/node_modules/ffi-rs`
    renameSync(native, `${native}-gone`)
    onTestFinished(() => renameSync(`${native}-gone`, native))
    expect(await run(synod, "lock", "nightly", ...nodes, "--", "printenv", "SYNOD_FENCING_TOKEN")).toMatchObject({
      code: 0,
      out: "3",
      err: expect.stringContaining("cannot use the optional package ffi-rs"),
    })
    expect(await cluster.stop()).toBe(130)
  })

  it("it simulates a service of one's own", async () => {
    const days = ["simulate", "--service", "theatre", "--seeds", "2", "--duration", "5 seconds"]
    expect(await run(theatre, ...days)).toMatchObject({ code: 0, out: expect.stringMatching(/^2 days, /m) })
  })
})

describe("the project of synod init", () => {
  // Outside the installation, so that it is a project of its own.
  const cwd = `${mkdtempSync(join(tmpdir(), "synod-init-"))}/My Shop`
  const manifest = () => JSON.parse(readFileSync(`${cwd}/package.json`, "utf8"))
  const sh = (line: string, more = {}) => execute("sh", ["-c", line], { cwd, env: { ...env, ...more } })

  beforeAll(async () => {
    expect(await execute("synod", ["init", cwd], { cwd: project, env })).toMatchObject({ code: 0, err: "" })
    symlinkSync(`${project}/node_modules`, `${cwd}/node_modules`)
  })
  afterAll(() => rmSync(dirname(cwd), { recursive: true }))

  it("asks for what is installed here, and holds the package as a tarball", async () => {
    const { dependencies: { "@synod/synod": synod, ...others }, devDependencies, name } = manifest()
    expect(name).toBe("my-shop")
    for (const [name, version] of Object.entries({ ...others, ...devDependencies })) {
      expect(JSON.parse(readFileSync(`${project}/node_modules/${name}/package.json`, "utf8")).version).toBe(version)
    }
    const filesOf = async (file: string) => (await sh(`tar tzf ${file} | grep -v '/$' | sort`)).out
    expect(await filesOf(synod.replace("file:", ""))).toBe(await filesOf(`${project}/*.tgz`))
  })

  it.each(["Node", "Deno"])("starts, passes its tests and checks its types on %s", async (runtime) => {
    const [, onDeno = ""] = blocksOf(`${cwd}/README.md`, "sh")
    const [start, client, test, types]: ReadonlyArray<string> = runtime === "Node"
      ? Object.values(manifest().scripts)
      : onDeno.split("\n").map((line) => line.replace(/ +#.*/, "").replace("deno", process.execPath))
    const port = freePorts()
    const line = `exec ${start} --port ${port} --directory .synod/${runtime}`
    const cluster = follow(spawn("sh", ["-c", line], { cwd, env, stdio: ["ignore", "pipe", "pipe"] }))
    expect(await sh(`${types}`)).toMatchObject({ code: 0 })
    expect(await sh(`${test}`)).toMatchObject({ code: 0, out: expect.stringMatching(/pass 2|2 passed/) })
    await cluster.printed(/leads, /)
    expect(await sh(`${client}`, { SYNOD_NODES: addressesAt(port) })).toMatchObject({ out: "2 chairs are left" })
    expect(await cluster.stop()).toBe(130)
  })

  it("keeps secrets, keys and disks out of git", async () => {
    const paths = [".env", "keys/a.key", ".synod/a/synod.db", "data/synod.db"]
    const { out } = await sh(`git init -q && git check-ignore ${paths.join(" ")} *.tgz main.ts src/data/prices.ts`)
    expect(out.split("\n")).toEqual(paths)
  })

  it("has a command for containers that makes a disk only when told to, and stops in order", async () => {
    const port = freePorts()
    const read = (name: string) => readFileSync(`${cwd}/${name}`, "utf8")
    const [, script = ""] = /- \|\n(.*?exec [^\n]*)/s.exec(read("compose.yaml").replaceAll("$$", "$")) ?? []
    const settings = {
      ...parseEnv(read(".env")),
      NODE_OPTIONS: /NODE_OPTIONS=(.*)/.exec(read("Dockerfile"))?.[1],
      SYNOD_NODE: "a",
      SYNOD_MEMBERS: `a=127.0.0.1:${port}:${port + 100}`,
      SYNOD_DIRECTORY: `${temporaryDirectory()}/synod`,
    }
    expect(await sh(script, { ...settings, EMPTY_VOLUME: "existing" })).toMatchObject({ code: 1 })
    // A container restarts with the variables of its first start.
    const first = { ...env, ...settings, EMPTY_VOLUME: "new" }
    for (const left of [2, 4]) {
      const node = follow(spawn("sh", ["-c", script], { cwd, env: first, stdio: ["ignore", "pipe", "pipe"] }))
      await node.printed(/leads, /)
      expect(await sh("node --env-file=.env client.ts", { SYNOD_NODES: `127.0.0.1:${port + 100}` }))
        .toMatchObject({ out: `${left} chairs are left` })
      expect(await node.stop("SIGTERM")).toBe(130)
    }
  })
})

describeReactTemplate(project, env)

it.each(["Node", "Deno"] as const)("the tutorial works step by step on %s", async (runtime) => {
  const cwd = `${temporaryDirectory()}/auctions`
  expect(await execute("synod", ["init", cwd], { cwd: project, env })).toMatchObject({ code: 0, err: "" })
  symlinkSync(`${project}/node_modules`, `${cwd}/node_modules`)
  await followTutorial(runtime, { cwd, env })
})

it("on the oldest Node and Effect that it allows, a user's program serves workflows and a failing job", async () => {
  const cwd = temporaryDirectory()
  const { engines, peerDependencies } = JSON.parse(readFileSync("package.json", "utf8"))
  const [node, effect] = [engines.node, peerDependencies.effect].map((range) => range.replace(/^>=| <.*/g, ""))
  writeFileSync(`${cwd}/package.json`, `{ "type": "module" }`)
  const packages = [...globSync(`${project}/*.tgz`), `node@${node}`, `effect@${effect}`]
  const installed = await execute("npm", ["install", "--no-audit", "--prefer-offline", ...packages], { cwd })
  expect(installed, installed.err).toMatchObject({ code: 0 })
  cpSync("test/package/group.ts", `${cwd}/group.ts`)
  cpSync("test/package/shop.ts", `${cwd}/shop.ts`)
  const oldest = `${cwd}/node_modules/.bin/node`
  expect(await execute(oldest, ["--version"])).toMatchObject({ out: `v${node}` })

  const port = freePorts()
  const args = ["group.ts", "start", "--port", `${port}`]
  const cluster = follow(spawn(oldest, args, { cwd, env, stdio: ["ignore", "pipe", "pipe"] }))
  await cluster.printed(/leads, /)
  const { code, err, out } = await execute(oldest, ["shop.ts", addressesAt(port)], { cwd, env })
  expect(code, err).toBe(0)
  expect(out.replaceAll("\n", ", ")).toBe(
    "reserve, charge, charge, ship, shipped, reserve, release, declined, receipt bounced, receipt sent in attempt 2",
  )
  expect(await cluster.stop()).toBe(130)
})

it("its bench shows that Paxos commits in two round trips, and Multi-Paxos in one", async () => {
  const { code, out } = await execute("synod-bench", ["--quick"], { cwd: project, env })
  expect(code).toBe(0)
  expect(out).toMatch(/^\| Paxos +\| any node +\| +2 \|/m)
  expect(out).toMatch(/^\| Multi-Paxos +\| the leader +\| +1 \|/m)
})

it("a bundle of its root for a page needs nothing from Node, and a bundle for Node holds the whole program", async () => {
  const bundle = (file: string, ...flags: ReadonlyArray<string>) =>
    execute("esbuild", [file, "--bundle", "--format=esm", "--log-level=error", `--outfile=out/${file}.js`, ...flags], {
      cwd: project,
      env,
    })
  writeFileSync(`${project}/page.ts`, `export * from "@synod/synod"`)
  // For a page, esbuild refuses every module of Node.
  expect(await bundle("page.ts", "--platform=browser")).toMatchObject({ code: 0, err: "" })
  expect(await bundle("theatre.ts", "--platform=node", "--external:ws")).toMatchObject({ code: 0, err: "" })
  const served = await execute("node", ["out/theatre.ts.js", "serve"], { cwd: project, env })
  expect(served.err).toContain(`"node" is not set`)
  for (const command of [["simulate"], ["lock", "nightly", "--nodes", "127.0.0.1:1", "--", "true"]]) {
    const refused = await execute("node", ["out/theatre.ts.js", ...command], { cwd: project, env })
    expect(refused).toMatchObject({ code: 1, err: expect.stringContaining("leave packages out of the bundle") })
  }
})

it.each(["manual", "auto"])(
  "unpacked beside a project of Deno's, with nodeModulesDir %s, it starts a cluster",
  async (mode) => {
    const cwd = temporaryDirectory()
    const [config = ""] = blocksOf("docs/installing.md", "json")
    writeFileSync(`${cwd}/deno.json`, config.replace('"manual"', `"${mode}"`))
    cpSync("examples/first-service/theatre.ts", `${cwd}/theatre.ts`)
    expect(await execute("tar", ["xzf", ...globSync(`${project}/*.tgz`)], { cwd })).toMatchObject({ code: 0 })
    expect(await execute(process.execPath, ["install"], { cwd })).toMatchObject({ code: 0 })
    const cluster = run(["start", "--port", `${freePorts()}`], {}, `${cwd}/theatre.ts`, cwd)
    const ends = (lines: ReadonlyArray<string>) =>
      lines.flatMap((line) => /serves clients|failed with/.exec(line) ?? [])
    await cluster.shown((lines) => ends(lines).length === 3 || undefined)
    expect(ends(cluster.lines)).toEqual(Array(3).fill("serves clients"))
  },
)
