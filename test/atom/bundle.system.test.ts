/** What Vite puts into a page with Atoms. */
import { relative } from "node:path"
import { build } from "vite"
import { expect, it } from "vitest"

/** What a contract needs of the rooms that also hold a node's code. */
const ofContracts =
  /^src\/(actors\/(Actor|contract|Current|Forbidden|list|PartitionKey|PayloadMigrations)|oidc\/contract)\.ts$/

/** What sends requests to their partitions. */
const ofRouting = /^src\/partitions\/(client\/(report|RoutedQueries|Router|routing|transports|each|pages)|names)\.ts$/

const ofNodes =
  /^src\/(actors|oidc|services|serve|effect|partitions|protocols|storage|cli|replicated\/(replica|server|machine\/(run|rows|due|stored)))\//

it("a page with a contract and Atoms bundles no handlers, outbox, jobs or services of a node", async () => {
  const built = await build({
    configFile: false,
    logLevel: "silent",
    build: { write: false, minify: false, lib: { entry: "test/atom/smallPage.ts", formats: ["es"] } },
  })
  const output = [built].flat().flatMap((one) => "output" in one ? one.output : [])
  const modules = output.flatMap((file) => file.type === "chunk" ? Object.entries(file.modules) : [])
    .filter(([, { renderedLength }]) => renderedLength > 0)
    .map(([path]) => relative(".", path))
  expect(modules).toContain("src/atom/Atoms.ts")
  expect(modules.filter((path) => ofNodes.test(path) && !ofContracts.test(path) && !ofRouting.test(path))).toEqual([])
})
