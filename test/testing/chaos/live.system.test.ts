/** Injects faults into a live cluster for a few seconds. A correct cluster passes, and a broken one is detected. */
import { existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { Effect, Layer } from "effect"
import { describe, expect, it, onTestFailed, onTestFinished, vi } from "vitest"
import { NodeId } from "../../../src/model/NodeId.ts"
import * as WebSocketClient from "../../../src/replicated/client/mod.ts"
import { ReplicatedClient } from "../../../src/replicated/mod.ts"
import { type Options, run } from "../../../src/testing/chaos/Chaos.ts"
import type { Connect } from "../../../src/testing/chaos/Load.ts"
import type { Schedule } from "../../../src/testing/faults/mod.ts"
import { isAlive, run as start } from "../../cli/program.ts"
import { needs } from "../../support/programs.ts"

needs("prlimit", "setpriv")

// On an overloaded computer, a cluster may take up to 5 minutes each to start, to recover and to restart.
vi.setConfig({ testTimeout: 1_200_000 })

const [a, b, c] = [NodeId.make("a"), NodeId.make("b"), NodeId.make("c")]

/** Breaks a cluster of real nodes, and returns the report. */
const broken = (options: Pick<Options, "seconds" | "schedule" | "connect" | "service" | "partitions">, nodes = 3) => {
  const directory = mkdtempSync(join(tmpdir(), "synod-"))
  const lines: Array<string> = []
  onTestFinished(() => rmSync(directory, { recursive: true }))
  onTestFailed(() => console.log(lines.join("\n")))
  const program = new URL("../../../src/cli/main.ts", import.meta.url).pathname
  return Effect.runPromise(run({
    ...options,
    nodes,
    seed: 1,
    program,
    directory,
    print: (line) => void lines.push(line),
  }))
}

const starve = (node: NodeId): Schedule.Strike => ({
  atMs: 4500,
  forMs: 2000,
  fault: { _tag: "Pause", node, starved: { stopMs: 100, runMs: 5 } },
})

const badDays: Schedule.Schedule = {
  faulty: [c],
  strikes: [
    { atMs: 500, forMs: 600, fault: { _tag: "Crash", node: a, disk: "kept" } },
    { atMs: 1500, forMs: 1000, fault: { _tag: "Pause", node: b } },
    { atMs: 2800, forMs: 1500, fault: { _tag: "Partition", groups: [[a], [b, c]] } },
    { atMs: 3000, forMs: 500, fault: { _tag: "DamageRecord", node: c, how: "corrupt" } },
    ...[a, b, c].map(starve),
  ],
}

/** Clients that accept stale answers from any single node. */
const gullible: Connect = (urls, timeout) =>
  Layer.effect(
    ReplicatedClient,
    Effect.map(ReplicatedClient, (client) => ({
      ...client,
      query: (procedure) => client.query(procedure, "stale"),
    })),
  ).pipe(Layer.provide(WebSocketClient.layer({ urls, timeout })))

describe("A live cluster", () => {
  it("survives a kill, a pause, a partition, a damaged disk, and starvation of each node", async () => {
    const report = await broken({ service: "key-value", seconds: 7, schedule: badDays })
    expect(report.violations).toEqual([])
    expect(report.undecided).toEqual([])
    expect(report.holds).toHaveLength(5)
    expect(report.faults).toEqual({ Crash: 1, Pause: 4, Partition: 1, DamageRecord: 1 })
    expect(report.elections).toBeGreaterThan(0)
    expect(report.operations.answered).toBeGreaterThan(0)
  })

  it(
    "is reported as not linearizable if its clients accept stale answers",
    async () => {
      const cutOff: Schedule.Strike = { atMs: 500, forMs: 1500, fault: { _tag: "Partition", groups: [[a, b], [c]] } }
      const report = await broken({
        service: "key-value",
        seconds: 2,
        schedule: { faulty: [], strikes: [cutOff] },
        connect: gullible,
      })
      expect(report.violations.join()).toContain("not linearizable")
    },
  )

  it("keeps what it has acknowledged through deploys of other versions", async () => {
    // The first deploy begins within 5 seconds.
    const report = await broken({ service: "deploys", seconds: 5, schedule: { faulty: [], strikes: [] } })
    expect(report.violations).toEqual([])
    expect(report.holds).toHaveLength(2)
    expect(Object.keys({ ...report.deploys })).not.toEqual([])
    expect(report.operations.answered).toBeGreaterThan(0)
  })

  it("splits under load, although both partitions are killed", async () => {
    const kill = (node: NodeId, atMs: number): Schedule.Strike => ({
      atMs,
      forMs: 200,
      fault: { _tag: "Crash", node, disk: "kept" },
    })
    const schedule = { faulty: [], strikes: [kill(b, 1000), kill(a, 2000)] }
    const report = await broken({ service: "key-value", partitions: 2, seconds: 3, schedule }, 1)
    expect(report.violations).toEqual([])
    expect(report.holds).toContain("every split has ended")
  })

  it("refuses an impossible schedule before any fault begins", async () => {
    const drift: Schedule.Strike = { atMs: 0, fault: { _tag: "Drift", node: a, rate: 2 } }
    await expect(broken({ service: "lock-server", seconds: 1, schedule: { faulty: [], strikes: [drift] } }))
      .rejects.toThrow(/a live cluster cannot have "the clocks of a run at 2 times/)
  })
})

describe("synod chaos", () => {
  it("stops everything that it has started when it is stopped, and leaves no files", async () => {
    const chaos = start(["chaos", "--seconds", "3600", "--service", "lock-server"])
    const [, directory = ""] = await chaos.printed(/disks and logs are in (.+)\. Ctrl-C/)
    await chaos.printed(/3 nodes are running/)
    const pids = ["a", "b", "c"].map((node) => Number(readFileSync(`${directory}/${node}/lock`, "utf8")))
    expect(await chaos.stop()).toBe(130)
    expect(await Promise.all(pids.map(isAlive))).toEqual([false, false, false])
    expect(existsSync(directory)).toBe(false)
  })
})
