/** `synod start` on a directory that lacks disks. It refuses before it starts a node. */
import { existsSync, mkdirSync, readdirSync, writeFileSync } from "node:fs"
import { expect, it } from "vitest"
import { accounts } from "../partitions/fixture.ts"
import { command, commandWith } from "./inProcess.ts"
import { temporaryDirectory } from "./program.ts"

const directoryOf = (nodes: Iterable<string>) => {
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

it("synod start refuses partitions for a program without actors, and makes no disk", async () => {
  const directory = `${temporaryDirectory()}/data`
  const { code, err } = await command("start", "--partitions", "2", "--directory", directory)
  expect([code, err]).toEqual([1, expect.stringContaining("only a program with actors")])
  expect(readdirSync(directory)).toEqual([".gitignore"])
})

it.each([
  [[], "--partitions 2 --protocol pbft", "not under PBFT or Mencius"],
  [[], "--partitions 2 --protocol mencius", "not under PBFT or Mencius"],
  [[], "--partitions 17", "17 partitions need 51 nodes"],
  [["a"], "--partitions 2 --nodes 1", "holds 1 partition: leave out --partitions"],
  [["a", "partition-1"], "--partitions 1 --nodes 1", "holds 2 partitions"],
  [["partition-1"], "--nodes 1", "lacks the disks of partition 0"],
])("synod start on %j refuses %s, and makes no disk", async (names, flags, words) => {
  const directory = directoryOf(names)
  const { code, err } = await commandWith([accounts()])("start", "--directory", directory, ...flags.split(" "))
  expect([code, err]).toEqual([1, expect.stringContaining(words)])
  expect(readdirSync(directory).sort()).toEqual([".gitignore", ...names])
})

it("synod start does not take lost disks for a smaller cluster", async () => {
  expect((await startFiveOn("ace")).err).toContain("the disks of b, d are not in")
})
