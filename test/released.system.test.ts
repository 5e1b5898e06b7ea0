/** A program written for the first release, in a project that names the version of Effect of that time. */
import { copyFileSync, readFileSync, writeFileSync } from "node:fs"
import { expect, it } from "vitest"
import { output, temporaryDirectory } from "./cli/program.ts"

it("a program for an earlier version runs, and shares its copy of Effect with Synod", async () => {
  const directory = temporaryDirectory()
  for (const file of ["main.ts", "queue.ts"]) copyFileSync(`test/released/${file}`, `${directory}/${file}`)
  writeFileSync(
    `${directory}/deno.json`,
    JSON.stringify({
      links: [process.cwd()],
      imports: { "@synod/synod": "jsr:@synod/synod@0.1.0", effect: "npm:effect@4.1.0" },
    }),
  )
  const { code, out } = await output(`${directory}/main.ts`, ["simulate", "--service", "queue", "--seeds", "1"])
  expect({ code, out }).toEqual({ code: 0, out: expect.stringContaining("all passed") })
  const { npm } = JSON.parse(readFileSync(`${directory}/deno.lock`, "utf8"))
  expect(Object.keys(npm).filter((name) => name.startsWith("effect@"))).toEqual(["effect@4.1.0"])
})
