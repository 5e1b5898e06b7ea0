/** Synod changes little in its process, and this test names all of it. */
import { spawn } from "node:child_process"
import process from "node:process"
import { expect, it } from "vitest"
import { follow, freePorts, running, temporaryDirectory } from "../cli/program.ts"

const program = "test/guest/guestMain.ts"

const resuming = "node:async_hooks.AsyncResource.prototype.runInAsyncScope"

const hosts = [
  { host: "Deno", command: running(program), ends: ["SIGHUP", "beforeExit", "SIGINT", "SIGTERM"] },
  {
    host: "Node",
    command: ["node", program],
    ends: ["SIGHUP", "SIGINT", "SIGTERM"],
  },
]

it.each(hosts)(
  "on $host, Synod changes only resolvers, fibers and how the process ends",
  async ({ command, ends, host }) => {
    const [port, [runtime = "", ...start]] = [freePorts(), command]
    const members = `a=127.0.0.1:${port}:${port + 100}`
    const args = ["serve", "--node", "a", "--disk", "new", "--directory", temporaryDirectory(), "--members", members]
    const env = { ...process.env, SYNOD_SECRET: "a secret of 16 and more characters" }
    const node = follow(spawn(runtime, [...start, ...args], { env, stdio: ["ignore", "pipe", "pipe"] }))
    const [report] = await node.printed(/^\{.*\}$/)
    expect(JSON.parse(report)).toEqual({
      // Programs rely on these: resolvers split their batches by transaction, and fibers on Deno do not grow.
      importing: ["preCheck", "runAll"].map((name) => `the setter of the prototype of resolvers.${name}`),
      client: host === "Deno" ? [resuming] : [],
      main: [...ends, "uncaughtExceptionMonitor"].map((event) => `listeners of ${event}`),
      users: ["ada", "bob"],
      planted: [
        "whether Effect compiles every Schema",
        // A program on Deno cannot set this flag.
        ...host === "Node" ? ["V8's flags"] : [],
        expect.stringMatching(/Error.stackTraceLimit$/),
        resuming,
      ],
    })
    await node.printed(
      /main has no option "token", so that setting is not set: if you meant it, give it as SYNOD_TOKEN/,
    )
    await node.stop()
  },
)
