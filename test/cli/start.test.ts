/** `synod start` on a directory that lacks disks. It refuses before it starts a node. */
import { existsSync, mkdirSync, writeFileSync } from "node:fs"
import { expect, it } from "vitest"
import { command } from "./inProcess.ts"
import { temporaryDirectory } from "./program.ts"

const directoryOf = (nodes: string) => {
  const directory = temporaryDirectory()
  for (const node of nodes) {
    mkdirSync(`${directory}/${node}`)
    writeFileSync(`${directory}/${node}/synod.db`, "")
  }
  return directory
}

const startFiveOn = (nodes: string) => command("start", "--nodes", "5", "--directory", directoryOf(nodes))

it("synod start with more nodes than its directory holds points to members add", async () => {
  const { code, err } = await startFiveOn("abc")
  expect(code).toBe(1)
  expect(err).toContain("start it with --nodes 3 and run synod members add")
  expect(err).not.toContain("remove the directory")
})

it.each([
  ["ab", { protocol: "primary-backup", nodes: 2 }, "--protocol primary-backup --nodes 2"],
  ["abc", { protocol: "primary-backup", nodes: 3, viewService: "local" }, "--nodes 3 --view-service local"],
])("synod start without the flags of the cluster of %s names them, and makes no disk", async (nodes, flags, words) => {
  const directory = directoryOf(nodes)
  writeFileSync(`${directory}/flags.json`, JSON.stringify(flags))
  const { code, err } = await command("start", "--directory", directory)
  expect([code, err]).toEqual([1, expect.stringContaining(words)])
  expect(existsSync(`${directory}/c`)).toBe(nodes.includes("c"))
})

it("synod start does not take lost disks for a smaller cluster", async () => {
  expect((await startFiveOn("ace")).err).toContain("the disks of b, d are not in")
})
