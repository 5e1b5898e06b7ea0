/** The entries of the package. */
import { readFileSync } from "node:fs"
import { expect, it } from "vitest"
import { exportsOf } from "./released/exports.ts"

const read = (path: string) => JSON.parse(readFileSync(path, "utf8"))
const entries: Record<string, string> = read("deno.json").exports

it("the tarball has the entries of a clone", () => {
  const built = Object.entries(entries).map(([entry, path]) => [entry, path.replace(/^\.(.*)ts$/, "./dist$1js")])
  expect(read("package.json").exports).toEqual(Object.fromEntries(built))
})

it("every released entry still exports all its names", () => {
  const released: Record<string, string> = read("test/released/exports.json")
  const present = exportsOf(entries)
  const missing = Object.entries(released).flatMap(([entry, names]) =>
    names.split(" ").filter((name) => !present[entry]?.includes(name)).map((name) => `${entry}: ${name}`)
  )
  expect(Object.keys(released)).toHaveLength(40)
  expect(missing).toEqual([])
})
