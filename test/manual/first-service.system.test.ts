/** docs/first-service.md and the pages after it, followed in a project of its own: by the package's name, under Deno's own compiler options. */
import { copyFileSync, readdirSync, readFileSync, writeFileSync } from "node:fs"
import { expect, it } from "vitest"
import { boot, output, run, temporaryDirectory } from "../cli/program.ts"
import { blocksOf, commandsOf } from "./page.ts"

const page = "docs/first-service.md"
const files = "examples/first-service"

/** A project with the example's files, and the manual's `deno.json` that names a clone. */
const project = (): string => {
  const directory = temporaryDirectory()
  for (const file of readdirSync(files).filter((name) => name.endsWith(".ts"))) {
    copyFileSync(`${files}/${file}`, `${directory}/${file}`)
  }
  const config = blocksOf("docs/installing.md", "json").find((block) => block.includes("../synod")) ?? ""
  writeFileSync(`${directory}/deno.json`, config.replace("../synod", Deno.cwd()))
  return directory
}

const deno = async (cwd: string, ...args: ReadonlyArray<string>) => {
  const { code, stderr, stdout } = await new Deno.Command(Deno.execPath(), {
    cwd,
    args: [...args],
    env: { NO_COLOR: "1" },
  })
    .output()
  const decoder = new TextDecoder()
  return { code, out: decoder.decode(stdout), err: decoder.decode(stderr) }
}

it(
  "everything that the package exports has types in a project of your own, and the service's tests pass there",
  async () => {
    const directory = project()
    const { exports } = JSON.parse(readFileSync("deno.json", "utf8"))
    const imports = Object.keys(exports).map((path) => `import "@synod/synod${path.slice(1)}"\n`)
    writeFileSync(`${directory}/all.ts`, imports.join(""))
    expect(await deno(directory, "check", "-q", ".")).toMatchObject({
      code: 0,
      err: expect.not.stringContaining("ERROR"),
    })

    expect(commandsOf("docs/testing.md")).toContain("deno test -A service.test.ts")
    expect(await deno(directory, "test", "-A", "--no-check", "service.test.ts")).toMatchObject({
      code: 0,
      out: expect.stringMatching(/4 passed \| 0 failed/),
    })
  },
)

it("a client that imports only the root has types too, although nothing else brings those of ws", async () => {
  const directory = project()
  writeFileSync(`${directory}/client.ts`, `import "@synod/synod"\n`)
  expect(await deno(directory, "check", "-q", "client.ts")).toMatchObject({ code: 0 })
})

it("the service starts as a cluster, and a visitor sees what the page prints", async () => {
  const directory = project()
  expect(commandsOf(page)).toEqual(expect.arrayContaining(["deno run -A theatre.ts start", "deno run -A visit.ts"]))
  const cluster = boot({}, `${directory}/theatre.ts`)
  await cluster.up()
  for (const file of [`${directory}/visit.ts`, `${directory}/follow.ts`]) {
    // By default, `start` takes the ports from 7100 on.
    const moved = readFileSync(file, "utf8")
      .replaceAll(/localhost:(\d+)/g, (_, port) => `127.0.0.1:${cluster.port + Number(port) - 7100}`)
    expect(moved.match(/127\.0\.0\.1:\d+/g)?.join()).toBe(cluster.nodes)
    writeFileSync(file, moved)
  }
  const follower = run([], {}, `${directory}/follow.ts`)
  await follower.printed(/^Seats sold: 0$/)
  const { code, out } = await output(`${directory}/visit.ts`, [])
  expect({ code, out: `${out}\n` }).toEqual({ code: 0, out: blocksOf(page, "")[0] })
  await follower.printed(/^Seats sold: 2$/)
})

it("the service runs inside a program, which logs for its node", async () => {
  const { code, out } = await output(`${project()}/embedded.ts`, [])
  const printed = out.split("\n").filter((line) => !/^\[\d/.test(line))
  expect({ code, printed }).toEqual({ code: 0, printed: [`[ { seat: "1A", guest: "Edsger" } ]`] })
  expect(out).toMatch(/^\[.*\] INFO .*leads, /m)
})

it("a watch of the key-value store sees a put and a compare-and-swap", async () => {
  expect(await output(`${project()}/keys.ts`, [])).toMatchObject({
    code: 0,
    out: expect.stringMatching(/"tomato".*revision: 1\n.*"leek".*revision: 2\n/s),
  })
})

it("the service is simulated without a word of its author's", async () => {
  const command = commandsOf("docs/testing.md").find((line) => line.includes(" check ")) ?? ""
  const [, program = "", ...args] = /^deno run -A (\S+) check (.*) --minutes 1$/.exec(command) ?? []
  // A number of days does not depend on the machine's speed, as a number of minutes would.
  const few = ["simulate", ...args.join(" ").split(" "), "--seeds", "3", "--duration", "10 seconds"]
  expect(await output(`${project()}/${program}`, few)).toMatchObject({
    code: 0,
    out: expect.stringMatching(/^3 days, .*: all passed$/m),
  })
})

it("a workload is simulated, and reaches its situation", async () => {
  const args = ["simulate", "--service", "box-office", "--seeds", "3", "--duration", "10 seconds"]
  expect(await output(`${project()}/workload.ts`, args)).toMatchObject({
    code: 0,
    out: expect.stringMatching(/^ {2}a seat that was taken: \d+ times.*^3 days, [^\n]*: all passed$/ms),
  })
})

it("a broken invariant is shown as on the page", async () => {
  const directory = project()
  const args = ["simulate", "--service", "box-office", "--seed", "1", "--duration", "2 seconds"]
  const { code, out } = await output(`${directory}/invariants.ts`, args)
  // Times, counts and payloads change with the nodes' code.
  const shapeOf = (text = "") => text.replace(/\d+(?= ms| calls)|[{[].*|^ +/gm, "")
  expect(code).toBe(1)
  expect(shapeOf(out)).toContain(shapeOf(blocksOf("docs/testing.md", "")[0]))
})
