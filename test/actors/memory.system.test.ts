/** A node counts only what is stored. Anything else that it keeps for an actor could fill its heap unnoticed. */
import process from "node:process"
import { expect, it } from "vitest"
import { execute } from "../cli/program.ts"

it.for([
  { name: "previews", protocol: "multi-paxos", holders: "rows with their start" },
  { name: "previews", protocol: "mencius", holders: "rows with their start" },
  { name: "messages", protocol: "multi-paxos", holders: "messages that have died with them" },
  { name: "messages", protocol: "mencius", holders: "messages that have died with them" },
  { name: "answers", protocol: "multi-paxos", holders: "live answers with their start" },
  { name: "pages", protocol: "multi-paxos", holders: "live answers with a long part of them" },
  { name: "jobs", protocol: "multi-paxos", holders: "jobs that have failed with them" },
])("under $protocol, long texts do not stay in the heap for $holders", async ({ name, protocol }) => {
  const flags = ["run", "-A", "--node-modules-dir=manual", "--v8-flags=--expose-gc"]
  const { code, err, out } = await execute(process.execPath, [...flags, "test/actors/memoryMain.ts", name, protocol])
  expect(code, err).toBe(0)
  expect(JSON.parse(out)).toBeLessThan(0.4)
})
