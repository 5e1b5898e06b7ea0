/** `synod check` on actors, as their author meets it. */
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import process from "node:process"
import { expect, it, onTestFinished } from "@effect/vitest"
import { execute, output } from "./program.ts"

const booking = readFileSync("examples/actors/booking.ts", "utf8")

/** A project inside the clone, so that its imports resolve. */
const projectWith = (source: string): string => {
  const directory = mkdtempSync(`${process.cwd()}/.project-`)
  onTestFinished(() => rmSync(directory, { recursive: true }))
  writeFileSync(`${directory}/main.ts`, source)
  return directory
}

it("tells the story of the manual, with a trace, and a test that fails until the bug is fixed", async () => {
  const cwd = projectWith(booking)
  const { code, err, out } = await output(`${cwd}/main.ts`, ["check"], cwd)
  expect(code, err).toBe(1)
  const [shown = "no story"] = /^at rest, [^`]*outcome\.$/m.exec(readFileSync("docs/check.md", "utf8")) ?? []
  const linesOf = (text: string) => text.split("\n").map((line) => line.replace(/^ +\d\. (10m later, )?/, ""))
  expect(linesOf(out)).toEqual(expect.arrayContaining(linesOf(shown)))
  expect(JSON.parse(readFileSync(`${cwd}/actors.trace.json`, "utf8")).nodes).toEqual(["client", "Booking.a", "Charge"])

  writeFileSync(`${cwd}/story.test.ts`, /^ {2}import \{ test \}.*runPromise\)\)$/ms.exec(out)?.[0] ?? "no test")
  const test = () => execute(process.execPath, ["test", "-A", "--no-check", "story.test.ts"], { cwd })
  expect(await test()).toMatchObject({ code: 1, out: expect.stringContaining('"a paid booking is sold" is broken') })
  writeFileSync(`${cwd}/main.ts`, booking.replace('status === "paying" ? "sold" : status', '"sold"'))
  expect(await test()).toMatchObject({ code: 0 })
})

it.each([
  ["writes a file", 'Deno.writeTextFileSync("charged", id)'],
  ["throws from a callback", 'createWriteStream("charged").end(id)'],
  ["ends its process", "Deno.exit(3)"],
  ["prints into the reports of its process", 'writeSync(1, "charging")'],
])("finds that race although the code of a job %s, and lets it have no effect", async (_, statement) => {
  const imports = 'import { createWriteStream, writeSync } from "node:fs"\n'
  const source = booking.replace("const request =", `${statement}\n    const request =`)
  const cwd = projectWith(imports + source.replace("standIns, scenarios })", "scenarios })"))
  const { code, err, out } = await output(`${cwd}/main.ts`, ["check", "--only", "actors"], cwd)
  expect([code, existsSync(`${cwd}/charged`)], err).toEqual([1, false])
  expect(out).toContain("The result of Charge was drawn from its Schemas")
})
