/** Synod works at both ends of the ranges of Effect in package.json and deno.json, among the versions that the registry has. */
import { readFileSync, writeFileSync } from "node:fs"
import process from "node:process"
import { expect, it } from "vitest"
import { execute, output, temporaryDirectory } from "../cli/program.ts"

const read = (file: string) => JSON.parse(readFileSync(file, "utf8"))

const endsOf = async (range: string) => {
  const { out } = await execute("npm", ["view", `effect@${range}`, "version", "--json"])
  const versions: Array<string> = JSON.parse(out).sort(new Intl.Collator("en", { numeric: true }).compare)
  return [versions[0]!, versions.at(-1)!]
}

const ranges = [
  read("package.json").peerDependencies.effect,
  read("deno.json").imports.effect.replace("npm:effect@", ""),
]
const ends = new Set((await Promise.all(ranges.map(endsOf))).flat())

it.each([...ends])("on Effect %s, the private parts hold, and no batch escapes a transaction", async (effect) => {
  const directory = temporaryDirectory()
  const imports = { "@synod/synod": "jsr:@synod/synod", effect: `npm:effect@${effect}` }
  writeFileSync(`${directory}/deno.json`, JSON.stringify({ links: [process.cwd()], imports }))
  writeFileSync(`${directory}/main.ts`, `import "effect"\nimport "${import.meta.resolve("./effectMain.ts")}"`)
  const { code, err, out } = await output(`${directory}/main.ts`, [], directory)
  expect(code, err).toBe(0)

  const { npm } = read(`${directory}/deno.lock`)
  expect(Object.keys(npm).filter((name) => name.startsWith("effect@"))).toEqual([`effect@${effect}`])
  const refused = expect.stringContaining("wrap the resolver in Transaction.resolver")
  expect(JSON.parse(out)).toEqual({
    changed: [],
    ends: ["failed", "failed", refused, refused],
    keys: ["usual/plain", "wrapped/plain"],
  })
  // Without supervisors, Synod cannot watch the forks of a transaction.
  expect(err.includes("Upgrade to Effect 4.2")).toBe(effect.startsWith("4.1."))
})
