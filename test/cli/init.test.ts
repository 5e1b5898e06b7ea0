/** `synod init` from a clone. test/package.system.test.ts runs the project that the package writes. */
import { readdirSync, readFileSync, statSync, writeFileSync } from "node:fs"
import { resolve } from "node:path"
import { expect, it } from "vitest"
import { command } from "./inProcess.ts"
import { temporaryDirectory } from "./program.ts"

it("writes a project that links this clone, and says how to run it", async () => {
  const directory = `${temporaryDirectory()}/new/shop`
  expect(await command("init", directory)).toMatchObject({ code: 0, out: expect.stringContaining("deno task start") })
  expect(readdirSync(directory).toSorted().join(" ")).toBe(
    ".dockerignore .env .gitignore Dockerfile README.md client.ts compose.yaml deno.json main.ts service.test.ts service.ts",
  )
  expect(statSync(`${directory}/.env`).mode & 0o777).toBe(0o600)
  // Compose takes a shorter name for a drive, and then mounts no named volume.
  expect(new Set(readFileSync(`${directory}/compose.yaml`, "utf8").match(/"[\w-]{2,}:\/data"/g)).size).toBe(3)
  const { links: [clone] } = JSON.parse(readFileSync(`${directory}/deno.json`, "utf8"))
  expect(resolve(directory, clone)).toBe(resolve("."))
})

it("takes an empty directory, but refuses one that is not, and a file", async () => {
  const directory = temporaryDirectory()
  expect(await command("init", directory)).toMatchObject({ code: 0 })
  writeFileSync(`${directory}/service.ts`, "mine")
  const refusalOf = async (path: string) => (await command("init", path)).err.replace(/\s+/g, " ")
  expect(await refusalOf(directory)).toContain("it is not empty")
  expect(await refusalOf(`${directory}/service.ts`)).toContain("it is a file")
  expect(await refusalOf(`${directory}/service.ts/below`)).toContain("its path leads through a file")
  expect(readFileSync(`${directory}/service.ts`, "utf8")).toBe("mine")
})
