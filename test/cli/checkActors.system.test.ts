/** `synod check` on actors, as their author meets it. */
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { createServer } from "node:net"
import process from "node:process"
import { expect, it, onTestFinished } from "@effect/vitest"
import { execute, output } from "./program.ts"

const booking = readFileSync("examples/actors/booking.ts", "utf8")

/** A project inside the clone, so that its imports resolve. */
const projectWith = (source: string): string => {
  const directory = mkdtempSync(`${process.cwd()}/.project-`)
  onTestFinished(() => rmSync(directory, { recursive: true }))
  writeFileSync(`${directory}/main.ts`, source)
  return directory
}

it("tells the story of the manual, with a trace, and a test that fails until the bug is fixed", async () => {
  const cwd = projectWith(booking)
  const { code, err, out } = await output(`${cwd}/main.ts`, ["check"], cwd)
  expect(code, err).toBe(1)
  const [shown = "no story"] = /^at rest, [^`]*outcome\.$/m.exec(readFileSync("docs/check.md", "utf8")) ?? []
  const linesOf = (text: string) => text.split("\n").map((line) => line.replace(/^ +\d\. (10m later, )?/, ""))
  expect(linesOf(out)).toEqual(expect.arrayContaining(linesOf(shown)))
  expect(JSON.parse(readFileSync(`${cwd}/actors.trace.json`, "utf8")).nodes).toEqual(["client", "Booking.a", "Charge"])

  writeFileSync(`${cwd}/story.test.ts`, /^ {2}import \{ test \}.*runPromise\)\)$/ms.exec(out)?.[0] ?? "no test")
  const test = () => execute(process.execPath, ["test", "-A", "--no-check", "story.test.ts"], { cwd })
  expect(await test()).toMatchObject({ code: 1, out: expect.stringContaining('"a paid booking is sold" is broken') })
  writeFileSync(`${cwd}/main.ts`, booking.replace('status === "paying" ? "sold" : status', '"sold"'))
  expect(await test()).toMatchObject({ code: 0 })
})

/** A port on loopback that counts its connections. */
const provider = async () => {
  const mock = { port: 0, connections: 0 }
  const server = createServer((socket) => {
    mock.connections++
    socket.destroy()
  })
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve))
  onTestFinished(() => void server.close())
  mock.port = Object(server.address()).port
  return mock
}

/** The booking without its stand-in. Its job runs a statement first, and its provider is at this port. */
const bookingWith = (statement: string, port: number): string =>
  [
    ...["child_process", "fs", "http", "net", "sqlite"].map((name) => `import * as ${name} from "node:${name}"`),
    booking
      .replace("const request =", `${statement}\n    const request =`)
      .replace("https://payments.example", `http://127.0.0.1:${port}`)
      .replace("standIns, scenarios })", "scenarios })"),
  ].join("\n")

/** Tries each way to the outside, at once and after a promise. */
const reachingOut = (port: number): string => `
  for (const act of [
    () => fetch("http://127.0.0.1:${port}"),
    () => http.get("http://127.0.0.1:${port}").on("error", () => {}),
    () => net.connect(${port}, "127.0.0.1").on("error", () => {}),
    () => new WebSocket("ws://127.0.0.1:${port}"),
    () => import("http://127.0.0.1:${port}/" + "module.ts"),
    () => fs.writeFileSync("written", id),
    () => fs.promises.mkdir("made"),
    () => fs.rmSync("precious"),
    () => new sqlite.DatabaseSync("charges.db").exec("create table charges (id)"),
    () => localStorage.setItem(process.cwd(), id),
    () => caches.open(process.cwd()),
    () => child_process.execSync("touch touched"),
    () => new Deno.Command("touch", { args: ["touched"] }).output(),
    () => process.kill(process.ppid),
  ]) {
    void (async () => await act())().catch(() => {})
    void (async () => await act(await null))().catch(() => {})
  }`

/** Deno keeps these two without any permission. */
const lookIntoStores = `
  if (process.argv[2] === "look") {
    console.log(localStorage.getItem(process.cwd()), await caches.delete(process.cwd()))
    localStorage.removeItem(process.cwd())
    process.exit()
  }`

const followed = "the search has run the code of Charge up to its first promise"

it("follows a job's own code and says so, but nothing of that reaches the network, a file or a process", async () => {
  const mock = await provider()
  const cwd = projectWith(lookIntoStores + "\n" + bookingWith(reachingOut(mock.port), mock.port))
  writeFileSync(`${cwd}/precious`, "")
  const { code, err, out } = await output(`${cwd}/main.ts`, ["check", "--only", "actors"], cwd)
  expect(code, err).toBe(1)
  expect.soft(out).toContain(followed)
  expect.soft(mock.connections).toBe(0)
  expect.soft(readdirSync(cwd).toSorted()).toEqual(["actors.trace.json", "main.ts", "precious"])
  expect.soft((await output(`${cwd}/main.ts`, ["look"], cwd)).out).toBe("null false")
})

it("runs no code of a job on Node, which has no sandbox", async () => {
  const mock = await provider()
  // Node would resolve the package's name to its build.
  const source = bookingWith(reachingOut(mock.port), mock.port).replace(/"@synod\/synod(.*)"/g, '"../src$1/mod.ts"')
  const cwd = projectWith(source)
  const { code, err, out } = await execute("node", ["main.ts", "check", "--only", "actors"], { cwd })
  expect(code, err).toBe(1)
  expect(out).toContain("The result of Charge was drawn from its Schemas")
  expect(out).not.toContain(followed)
  expect(mock.connections).toBe(0)
  expect(readdirSync(cwd).toSorted()).toEqual(["actors.trace.json", "main.ts"])
})

it.each([
  ["throws from a callback", 'fs.createWriteStream("charged").end(id)'],
  ["ends its process", "Deno.exit(3)"],
  ["prints into the reports of its process", 'fs.writeSync(1, "charging")'],
])("finds that race although the code of a job %s", async (_, statement) => {
  const cwd = projectWith(bookingWith(statement, (await provider()).port))
  const { code, err, out } = await output(`${cwd}/main.ts`, ["check", "--only", "actors"], cwd)
  expect(code, err).toBe(1)
  expect(readdirSync(cwd)).not.toContain("charged")
  expect(out).toContain("The result of Charge was drawn from its Schemas")
})

/** A correct program. A drawn success of its job, without the job's call, would break its invariant. */
const saga = `
import { Effect, Result, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { Actor, Invariant, Job } from "@synod/synod"
import { main } from "@synod/synod/cli"
const Order = Actor.make("Order", {
  rpcs: RpcGroup.make(Rpc.make("Place"), Rpc.make("Reserve", { payload: { secret: Schema.String } })),
})
const secret = "only the job knows this"
const Reserve = Job.make("Reserve", {
  payload: Schema.Null,
  run: () => Effect.flatMap(Order.client, (order) => order().Reserve({ secret })),
})
const note = (order, word) => Effect.asVoid(order.update((words) => [...new Set([...words, word])]))
const Server = Actor.implement(Order, {
  state: Schema.Array(Schema.String),
  initial: [],
  uses: [Reserve],
  handlers: {
    Place: () => Reserve.enqueue(null),
    Reserve: (given, order) => given.secret === secret ? note(order, "reserved") : Effect.void,
  },
  onResult: { Reserve: ({ result }, order) => Result.isSuccess(result) ? note(order, "placed") : Effect.void },
})
const isReserved = ({ value }) => !value.includes("placed") || value.includes("reserved")
const invariants = [Invariant.make("it is reserved", [Server], ({ actors }) => [...actors].every(isReserved))]
main({ services: [Server], invariants })`

it("a day that fails after a drawn result says so, and is no finding if the job's code is known to do more", async () => {
  const cwd = projectWith(saga)
  const alone = await output(`${cwd}/main.ts`, ["simulate", "--service", "order", "--seed", "0", "--small"], cwd)
  expect(alone.code, alone.err).toBe(1)
  expect(alone.out).toMatch(/a job of Order ends with .*The result of Reserve was drawn from its Schemas/s)
  const { code, err, out } = await output(`${cwd}/main.ts`, ["check", "--service", "order", "--minutes", "0.2"], cwd)
  expect(code, out + err).not.toBe(1)
  expect(out).toContain("the search has run the code of Reserve")
})
