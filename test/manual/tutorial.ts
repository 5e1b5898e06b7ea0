/** Follows docs/tutorial.md as its reader does: it saves the code of the page, and types its commands. */
import { spawn } from "node:child_process"
import { readFileSync, writeFileSync } from "node:fs"
import process from "node:process"
import { expect } from "vitest"
import { addressesAt, execute, follow, freePorts, leaderOfAll, type Running } from "../cli/program.ts"
import { blocksOf, commandsOf } from "./page.ts"

const page = "docs/tutorial.md"

/** A project of `synod init`, with its packages. */
interface Project {
  readonly cwd: string
  readonly env: NodeJS.ProcessEnv
}

/** The code and the commands of a step. */
const step = (fragment: string) => ({
  code: blocksOf(`${page}#${fragment}`, "ts"),
  commands: commandsOf(`${page}#${fragment}`),
})

class Reader {
  private readonly port = freePorts()
  private readonly runtime: "Node" | "Deno"
  private readonly project: Project

  constructor(runtime: Reader["runtime"], { cwd, env }: Project) {
    this.runtime = runtime
    this.project = { cwd, env: { ...env, SYNOD_NODES: addressesAt(this.port) } }
  }

  save(file: string, code = ""): void {
    writeFileSync(`${this.project.cwd}/${file}`, this.withPorts(code))
  }

  edit(file: string, change: (code: string) => string): void {
    this.save(file, change(readFileSync(`${this.project.cwd}/${file}`, "utf8")))
  }

  /** Runs a command to its end, and returns its output. */
  async type(command = ""): Promise<string> {
    const { code, err, out } = await execute("sh", ["-c", this.lineOf(command)], this.project)
    expect(code, `${command}: ${err}${out}`).toBe(0)
    return out
  }

  /** Runs a command in a terminal of its own. */
  begin(command = ""): Running {
    const line = `exec ${this.lineOf(command)}`
    return follow(spawn("sh", ["-c", line], { ...this.project, stdio: ["ignore", "pipe", "pipe"] }))
  }

  private lineOf(command: string): string {
    const line = this.withPorts(command).replace(/ (dev|start)$/, `$& --port ${this.port}`)
    if (this.runtime === "Node") return line
    return line.replace(/^node --test/, `${process.execPath} test -A`).replace(/^node/, `${process.execPath} run -A`)
  }

  private withPorts(text: string): string {
    return text.replaceAll(/localhost:(\d+)/g, (_, port) => `127.0.0.1:${this.port + Number(port) - 7100}`)
  }
}

const takeBids = async (reader: Reader): Promise<Running> => {
  const { code: [auction, main], commands: [dev, high, low] } = step("2-take-bids")
  reader.save("auction.ts", auction)
  reader.save("main.ts", main)
  const node = reader.begin(dev)
  await node.printed(/leads/)
  expect(await reader.type(high)).toBe("")
  expect(await reader.type(low)).toContain(`{"_tag":"TooLow","price":10}`)
  return node
}

const followAnAuction = async (reader: Reader): Promise<void> => {
  const { code: [watch], commands: [command] } = step("3-follow-an-auction")
  reader.save("watch.ts", watch)
  const watching = reader.begin(command)
  await watching.printed(/bidder: .ann., price: 10/)
  await watching.stop()
}

const testIt = async (reader: Reader): Promise<void> => {
  const { code: [test], commands: [command] } = step("4-test-it")
  reader.save("auction.test.ts", test)
  expect(await reader.type(command)).toMatch(/pass 1|1 passed/)
}

const loseANode = async (reader: Reader): Promise<Running> => {
  const [start, bid, status] = step("5-lose-a-node").commands
  const cluster = reader.begin(start)
  const leader = await cluster.shown(leaderOfAll)
  expect(await reader.type(bid)).toBe("")
  const [, id] = await cluster.printed(new RegExp(`^${leader} │ process (\\d+)`))
  const from = cluster.lines.length
  process.kill(Number(id), "SIGKILL")
  await cluster.shown((lines) => leaderOfAll(lines.slice(from)))
  expect(JSON.parse(await reader.type(status))).toMatchObject({ bidder: "ann", price: 30 })
  return cluster
}

const tellTheWinner = (reader: Reader): void => {
  const [bidder, imported, uses, send, main] = step("6-tell-the-winner").code
  reader.save("bidder.ts", bidder)
  reader.save("main.ts", main)
  reader.edit("auction.ts", (code) => imported + code.replace("handlers:", `${uses}$&`))
  reader.edit("auction.ts", (code) => code.replace("isSold: true })\n", `$&${send}`))
}

const deploy = async (reader: Reader, old: Running): Promise<void> => {
  const [start, , status] = step("5-lose-a-node").commands
  const [preflight, bid, purchases] = step("7-deploy-the-new-version").commands
  expect(await reader.type(preflight)).toContain("This program can read all of that data.")
  await old.stop()
  // The page's reader waits for a minute.
  reader.edit("auction.ts", (code) => code.replace("1 minute", "1 milli"))
  const cluster = reader.begin(start)
  await cluster.shown(leaderOfAll)
  expect(JSON.parse(await reader.type(status))).toMatchObject({ bidder: "ann", price: 30 })
  expect(await reader.type(bid)).toBe("")
  await cluster.printed(/mail to bob: You have won the desk for 80\./)
  expect(await reader.type(purchases)).toBe(`[{"item":"desk","price":80}]`)
}

/** Takes all steps after the first, which has made the project. */
export const followTutorial = async (runtime: "Node" | "Deno", project: Project): Promise<void> => {
  const reader = new Reader(runtime, project)
  await reader.type(step("1-make-a-project").commands.at(-1))
  const node = await takeBids(reader)
  await followAnAuction(reader)
  await testIt(reader)
  await node.stop()
  const cluster = await loseANode(reader)
  tellTheWinner(reader)
  await deploy(reader, cluster)
}
