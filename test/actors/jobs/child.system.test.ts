/** After a loss, and while a member is down, nodes run the jobs of that name in a child process. */
import { join } from "node:path"
import { expect, it } from "vitest"
import { freePorts, run, temporaryDirectory } from "../../cli/program.ts"

const program = new URL("./program.ts", import.meta.url).pathname
const token = "a-token-for-all-clients"

const cluster = (size: number) => {
  const [port, directory] = [freePorts(), temporaryDirectory()]
  const members = Array.from({ length: size }, (_, n) => `n${n}=127.0.0.1:${port + n}:${port + 100 + n}`).join()
  const start = (n: number, disk: string, env = {}) =>
    run(
      ["serve", "--node", `n${n}`, "--members", members, "--disk", disk, "--directory", join(directory, `${n}`)],
      { SYNOD_SECRET: "a secret that is long enough", SYNOD_TOKEN: token, ...env },
      program,
    )
  /** The job may block this node before it has answered. */
  const give = (n: number, text: string) =>
    void fetch(`http://127.0.0.1:${port + 100 + n}/v1/actors/Boss/Give`, {
      method: "POST",
      headers: { "content-type": "application/json", authorization: `Bearer ${token}` },
      body: JSON.stringify({ text }),
    }).catch(() => "its node has ended")
  return { start, give, port }
}

it("a job that always blocks, or always exits, costs one node of three, and other jobs go on", async () => {
  await Promise.all(["hangs", "exits"].map(async (bug) => {
    const { give, start } = cluster(3)
    const nodes = [0, 1, 2].map((n) => start(n, "new"))
    const whoPrints = (pattern: RegExp) => Promise.any(nodes.map((node, n) => node.printed(pattern).then(() => n)))
    await Promise.all(nodes.map((node) => node.printed(/serves clients/)))
    give(await whoPrints(/leads/), bug)
    const first = await whoPrints(/attempt 1 at/)
    give(await whoPrints(new RegExp(`${bug}: the job was lost 3 times`)), "quick")
    expect(await whoPrints(/quick: done/)).not.toBe(first)
    if (bug === "exits") await whoPrints(/for jobs has ended with code 70/)
    // A node counts as stopped only once its children have closed its output too.
    await Promise.all(nodes.map((node, n) => node.stop(n === first ? "SIGKILL" : "SIGTERM")))
  }))
})

it("a child ends with its node, and a node whose program cannot run twice runs the job itself", async () => {
  await Promise.all([false, true].map(async (holdsPort) => {
    const { give, port, start } = cluster(1)
    const before = start(0, "new")
    await Promise.all([before.printed(/leads/), before.printed(/serves clients/)])
    give(0, "waits")
    await before.printed(/attempt 1 at waits/)
    await before.stop("SIGKILL")
    const node = start(0, "existing", holdsPort ? { OWN_PORT: `${port + 9}` } : {})
    await node.printed(/in a child process/)
    await node.printed(/waits: done/)
    expect(node.lines.join().includes("A child has failed")).toBe(holdsPort)
    await node.stop("SIGKILL")
  }))
})

it("while a member is down, jobs run in a child, which gives them back when its node stops", async () => {
  const { give, start } = cluster(3)
  const nodes = [0, 1, 2].map((n) => start(n, "new"))
  const whoPrints = (pattern: RegExp) => Promise.any(nodes.map((node, n) => node.printed(pattern).then(() => n)))
  const output = () => nodes.flatMap(({ lines }) => lines).join("\n")
  await Promise.all(nodes.map((node) => Promise.all([node.printed(/serves clients/), node.printed(/leads|follows/)])))
  const leader = await whoPrints(/leads/)
  give(leader, "quick")
  await whoPrints(/quick: done/)
  const down = (leader + 1) % 3
  await nodes[down]?.stop()
  give(leader, "waits")
  const worker = nodes[await whoPrints(/attempt 1 at waits/)]
  expect(worker?.lines.join()).toMatch(/in a child process, because a member is silent.*has started process/)
  await (nodes[down] = start(down, "existing")).printed(/leads|follows/)
  await worker?.stop("SIGTERM")
  await whoPrints(/waits: done/)
  expect(output()).not.toMatch(/was lost/)
})
