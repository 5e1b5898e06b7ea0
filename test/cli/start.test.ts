/** `synod start` on a directory that lacks disks. It refuses before it starts a node. */
import { mkdirSync, writeFileSync } from "node:fs"
import { expect, it } from "vitest"
import { command } from "./inProcess.ts"
import { temporaryDirectory } from "./program.ts"

const startFiveOn = (nodes: string) => {
  const directory = temporaryDirectory()
  for (const node of nodes) {
    mkdirSync(`${directory}/${node}`)
    writeFileSync(`${directory}/${node}/synod.db`, "")
  }
  return command("start", "--nodes", "5", "--directory", directory)
}

it("synod start with more nodes than its directory holds points to members add", async () => {
  const { code, err } = await startFiveOn("abc")
  expect(code).toBe(1)
  expect(err).toContain("start it with --nodes 3 and run synod members add")
  expect(err).not.toContain("remove the directory")
})

it("synod start does not take lost disks for a smaller cluster", async () => {
  expect((await startFiveOn("ace")).err).toContain("the disks of b, d are not in")
})
