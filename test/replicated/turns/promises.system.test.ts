/** The promises that a handler leaves behind count for its time limit. */
import { spawn } from "node:child_process"
import { expect, it, onTestFinished } from "vitest"
import { follow, running } from "../../cli/program.ts"

const program = "test/replicated/turns/promisesMain.ts"

it.each([
  { host: "Deno", command: running(program) },
  {
    host: "Node",
    command: ["node", program],
  },
])("on $host, a run with an endless promise is stopped, and changes nothing", async ({ command }) => {
  const [runtime = "", ...args] = command
  const child = spawn(runtime, args, { stdio: ["ignore", "pipe", "pipe"] })
  const { printed } = follow(child)
  onTestFinished(() => void child.kill("SIGKILL"))
  const [report] = await printed(/^\{.*\}$/)
  const stopped = expect.stringContaining("TimeLimit")
  expect(JSON.parse(report)).toEqual({
    harmless: "done",
    call: stopped,
    chain: stopped,
    tick: stopped,
    ticks: stopped,
    both: stopped,
    read: stopped,
    rerun: stopped,
    message: stopped,
    counts: [11, 1, 1],
  })
})
