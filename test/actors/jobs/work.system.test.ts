/** Workers in real processes: a node's own, and those of `synod work`. */
import { join, relative } from "node:path"
import { expect, it } from "vitest"
import { boot, freePorts, output, run, temporaryDirectory } from "../../cli/program.ts"

const program = new URL("./program.ts", import.meta.url).pathname

const giveAt = async (address: string, text: string) => {
  const init = { method: "POST", headers: { "content-type": "application/json" }, body: JSON.stringify({ text }) }
  while (!(await fetch(`http://${address}/v1/actors/Boss/Give`, init).catch(() => undefined))?.ok);
}

const startNode = async (env: Record<string, string> = {}, directory = join(temporaryDirectory(), "a")) => {
  const port = freePorts()
  const flags = ["--node", "a", "--members", `a=127.0.0.1:${port}:${port + 1}`, "--disk", "new"]
  const secret = { SYNOD_SECRET: "a secret that is long enough" }
  const node = run(["serve", ...flags, "--directory", directory], { ...secret, ...env }, program)
  await node.printed(/leads/)
  const address = `127.0.0.1:${port + 1}`
  return { node, address, give: (text: string) => giveAt(address, text) }
}

it("an error that escapes from an attempt is logged, and one from Synod's own code still ends the node", async () => {
  const { give, node } = await startNode()
  for (const bug of ["promise", "timeout", "immediate", "imported", "signal", "socket", "pipe", "event"]) {
    await give(bug)
    await node.printed(new RegExp(`Error: .*${bug}`))
  }
  expect(node.lines.filter((line) => line.includes("has escaped from this job"))).toHaveLength(8)
  await give("pool")
  await node.printed(/the pool has closed/)
  await give("connection")
  await node.printed(/Error: connection/)
  expect(node.lines.filter((line) => line.includes("nobody awaits or catches"))).toHaveLength(2)
  expect(await node.stop("SIGWINCH")).toBe(1)
  expect(node.lines.join("\n")).toMatch(/Uncaught TypeError/)
})

it("a node keeps its disk when a job changes the working directory", async () => {
  const { address, give, node } = await startNode({}, relative(".", join(temporaryDirectory(), "a")))
  await give("moves")
  await node.printed(/moves: done/)
  // That measures the directory.
  expect(await output(program, ["status", "--nodes", address])).toMatchObject({ code: 0 })
  await give("quick")
  await node.printed(/quick: done/)
})

it("a job succeeds although a shared queue has run the bug of another in its context", async () => {
  const { give, node } = await startNode()
  await give("queues")
  await node.printed(/queues: done/)
  await give("innocent")
  await node.printed(/innocent: done/)
  expect(node.lines.join("\n")).toMatch(/Error: queues/)
})

it("an error that escapes from a handler is logged, also from a shared connection", async () => {
  const { give, node } = await startNode({ SYNOD_WORKERS: "none" })
  for (const bug of ["promise", "timeout", "immediate", "signal", "socket"]) {
    await give(`handler ${bug}`)
    await node.printed(new RegExp(`Error: ${bug}`))
  }
  expect(node.lines.filter((line) => /a defect in .*Boss.Slip, .*has escaped/.test(line))).toHaveLength(5)
  await give("handler pool")
  await node.printed(/nobody awaits or catches this error/)
  await give("handler connection")
  await node.printed(/Error: connection/)
  expect(await node.stop("SIGWINCH")).toBe(1)
})

it.for(["", "handler "])("an error of the program is only logged although Synod is on its stack: %s", async (place) => {
  const { give, node } = await startNode()
  await give(`${place}kept`)
  await node.printed(/Error: kept/)
  await give(`${place}misuse`)
  await node.printed(/TypeError/)
  await give("quick")
  await node.printed(/quick: done/)
})

it.for(["", "handler "])("the program's listeners for uncaught errors hear none of a run: %s", async (place) => {
  const { give, node } = await startNode({ LISTENS: "yes" })
  for (const bug of ["promise", "timeout", "pipe"]) {
    await give(`${place}${bug}`)
    await node.printed(new RegExp(`Error: ${bug}`))
  }
  await give("quick")
  await node.printed(/quick: done/)
  expect(await node.stop("SIGWINCH")).toBe(1)
})

it("a timer of a handler cannot end the node", async () => {
  const { give, node } = await startNode({ SYNOD_WORKERS: "none" })
  await give("handler quits")
  await node.printed(/a handler may not end its process/)
  await give("handler timeout")
  await node.printed(/Error: timeout/)
})

it.for(["job", "handler"])("a value without a text that escapes from a %s is logged too", async (place) => {
  const { give, node } = await startNode()
  const texts = {
    bare: /failed with \[Object: null prototype\]/,
    symbol: /failed with Symbol\(\)/,
    revoked: /failed with a value that cannot be printed/,
    unreadable: /cannot be printed/,
    thrown: /has thrown a value that cannot be printed/,
  }
  for (const [bug, text] of Object.entries(texts)) {
    await give(place === "job" ? bug : `handler ${bug}`)
    await node.printed(text)
  }
  await give("quick")
  await node.printed(/quick: done/)
})

it("a payload whose pattern backtracks for ever gets status 400, and the node goes on", async () => {
  const { address, give, node } = await startNode()
  await give("handler none")
  const response = await fetch(`http://${address}/v1/actors/Boss/Give`, {
    method: "POST",
    headers: { "content-type": "application/json" },
    body: JSON.stringify({ text: `${"a".repeat(60)}.` }),
  })
  expect([response.status, await response.text()]).toEqual([400, expect.stringContaining("took too long")])
  await give("quick")
  await node.printed(/quick: done/)
})

it("a node without workers says so, and synod work takes its jobs, and gives them back when it stops", async () => {
  const { address, give, node } = await startNode({ SYNOD_WORKERS: "none" })
  await give("waits")
  const refused = await output(program, ["work", "Tusk", "--nodes", address])
  expect(refused).toMatchObject({ code: 1, err: expect.stringContaining('no job "Tusk": use Task') })
  await node.printed(/jobs "Task" wait, and no worker takes them/)
  const first = run(["work", "--nodes", address], {}, program)
  await first.printed(/attempt 1 at waits/)
  const metrics = await (await fetch(`http://${address}/metrics`)).text()
  expect(metrics).toMatch(/^synod_queue_jobs\{(?=.*queue="job\/Task")(?=.*state="running").*\} 1$/m)
  expect((await output(program, ["messages", "list", "--all", "--nodes", address])).out).toMatch(/job +\| running/)
  expect((await output(program, ["messages", "list", "--all", "--json", "--nodes", address])).out)
    .toMatch(/"state": ?"waiting",\s*"running": ?true/)
  const { id } = JSON.parse((await output(program, ["messages", "list", "--all", "--json", "--nodes", address])).out)
  expect((await output(program, ["messages", "retry", id, "--nodes", address])).err).toContain("needs no retry")
  await first.stop("SIGTERM")
  expect(first.lines.join("\n")).toMatch(/an error has escaped from this job/)
  const listed = JSON.parse((await output(program, ["messages", "list", "--all", "--json", "--nodes", address])).out)
  expect(listed).toMatchObject({ kind: "job", attempts: 1, error: null })
  run(["work", "Task", "--nodes", address], {}, program)
  await node.printed(/waits: done/)
  expect(node.lines.join("\n")).not.toMatch(/attempt \d/)
})

it.for(["--expose-gc", "--no-turboshaft-loop-unrolling,--always-osr-from-maglev"])(
  "with V8 flags %j, a node warns only if it cannot stop every loop",
  async (flags) => {
    const { node } = await startNode({ DENO_V8_FLAGS: flags })
    expect(node.lines.join().includes("cannot stop every endless loop")).toBe(flags === "--expose-gc")
  },
)

it("an attempt that blocks ends a worker, or a node after its timeout, and the next worker goes on", async () => {
  const [own, apart] = await Promise.all([startNode({ TIMEOUT_MS: "5000" }), startNode({ SYNOD_WORKERS: "none" })])
  const work = () => run(["work", "--nodes", apart.address], {}, program)
  const blocked = [own.node, work()]
  await Promise.all([own.give("blocks"), apart.give("blocks")])
  for (const one of blocked) {
    await expect(one.printed(/attempt 2/)).rejects.toThrow(/it ended/)
    expect(one.lines.at(-1)).toMatch(/stood still for too long while a job ran/)
  }
  work()
  await apart.node.printed(/blocks: done/)
})

it("code that blocks after its attempt has ended still ends its worker", async () => {
  const { address, give } = await startNode({ SYNOD_WORKERS: "none" })
  const worker = run(["work", "--nodes", address], {}, program)
  await give("hangs later")
  await worker.ended
  expect(worker.lines.at(-1)).toMatch(/behind a forgotten await/)
})

it("a worker without the token fails although an actor is open, and with it the lists are whole", async () => {
  const token = "a-token-for-all-clients"
  const { address } = await startNode({
    OPEN: "yes",
    SYNOD_TOKEN: token,
    SYNOD_OPERATOR_TOKEN: "another-for-the-operator",
  })
  expect(await output(program, ["work", "--nodes", address])).toMatchObject({
    code: 1,
    err: expect.stringContaining("token"),
  })
  const { err } = await output(program, ["work", "--nodes", address, "--token", "a-token-of-another-cluster"])
  expect(err).toMatch(/ERROR\s+\S+ does not take the token/)
  for (const group of ["messages", "queues"]) {
    const { code, err } = await output(program, [group, "list", "--nodes", address, "--token", token])
    expect([code, err]).toEqual([0, expect.not.stringContaining("~partitions")])
  }
})

it("a worker without the token hears of that also if the open actor has the job", async () => {
  const env = { OPEN: "with jobs" }
  const { address } = await startNode({ ...env, SYNOD_TOKEN: "a-token-for-all-clients" })
  const worker = run(["work", "--nodes", address], env, program)
  expect([await worker.ended, worker.lines.join()]).toEqual([1, expect.stringContaining("give their token")])
})

it("a job that calls exit is lost three times, and the attempt beside it goes on", async () => {
  const { give, node } = await startNode()
  await give("waits")
  for (const text of ["exits by process", "exits by Deno"]) {
    await give(text)
    await node.printed(new RegExp(`${text}: the job was lost 3 times; attempt 3 has called exit`))
  }
  expect(node.lines.join("\n")).toMatch(/a job has died[^]*may not end its process[^]*jobs\/program\.ts/)
  await give("exits in a timer")
  await node.printed(/an error has escaped from this job/)
  expect(node.lines.filter((line) => line.includes(" at waits"))).toHaveLength(1)
})

it("synod start restarts a node whose job calls an imported exit", async () => {
  const cluster = boot({}, program)
  await cluster.up()
  await giveAt(`127.0.0.1:${cluster.port + 100}`, "exits")
  await cluster.printed(/restarts in|not restarted/)
  expect(cluster.lines.join("\n")).toMatch(/a job has called exit[^]*restarts in a second/)
})

it("synod work fails if a job exits with 0, so that its supervisor restarts it", async () => {
  const { address, give } = await startNode({ SYNOD_WORKERS: "none" })
  await give("exits with 0")
  expect(await output(program, ["work", "--nodes", address])).toMatchObject({
    code: 70,
    err: expect.stringContaining("a job has called exit"),
  })
})
