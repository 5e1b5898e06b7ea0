import { spawnSync } from "node:child_process"
import { mkdirSync, mkdtempSync, readFileSync, rmSync } from "node:fs"
import { Schema } from "effect"
import { expect, it, onTestFinished } from "vitest"
import { BenchReportJson } from "../../src/testing/compare/report/Report.ts"

it("`deno task bench` shows Paxos beside Multi-Paxos on one screen, and saves that table", () => {
  mkdirSync("bench/results", { recursive: true })
  const folder = mkdtempSync("bench/results/default-")
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const args = ["task", "--quiet", "bench", "--json", `${folder}/run.json`, "--html", `${folder}/run.html`]
  const { status, stderr, stdout } = spawnSync(Deno.execPath(), args, { encoding: "utf8" })
  expect(status, stderr).toBe(0)
  expect(stdout).toMatch(/^\| Paxos +\| any node +\| +2 \| +[\d.]+ \|/m)
  expect(stdout).toMatch(/^\| Multi-Paxos +\| the leader +\| +1 \| +[\d.]+ \|/m)
  expect((stdout + stderr).split("\n").length).toBeLessThanOrEqual(40)
  const { suites } = Schema.decodeSync(BenchReportJson)(readFileSync(`${folder}/run.json`, "utf8"))
  expect(suites).toMatchObject([{
    name: "commit-latency",
    report: { sections: [{ title: "Round trips and milliseconds" }] },
  }])
})
