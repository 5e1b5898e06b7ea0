/** `dev` with real processes, while its program is edited. */
import { spawn } from "node:child_process"
import { readFileSync, renameSync, writeFileSync } from "node:fs"
import process from "node:process"
import { expect, it } from "vitest"
import { execute, follow, freePorts, running, temporaryDirectory } from "./program.ts"

const original = readFileSync("examples/first-service/theatre.ts", "utf8")
const reversed = original.replace("[...bookings]]", "[...bookings].reverse()]")
const withPrice = original.replace("guest: Schema.String }", "guest: Schema.String, price: Schema.Int }")
const withMigration = original.replace("ReadOnly,", "Migration, ReadOnly,").replace(
  "state: Bookings,",
  `$& migrations: [
    Migration.rows("anonymous", { table: "state", from: Booking, to: Booking, convert: (row) => ({ ...row, guest: "" }) }),
  ],`,
)

it("serves each edit with the same data, and keeps broken, unfit and unconfirmed code away from it", async () => {
  const [cwd, port] = [temporaryDirectory(), freePorts()]
  const program = `${cwd}/theatre.ts`
  const imports = { "@synod/synod": "jsr:@synod/synod", effect: "npm:effect@4.2.3" }
  writeFileSync(`${cwd}/deno.json`, JSON.stringify({ links: [process.cwd()], imports }))
  writeFileSync(program, original)
  const [command = "", ...args] = running(program, "dev", "--port", `${port}`)
  const child = spawn(command, args, { cwd, env: { ...process.env, NO_COLOR: "1" } })
  const dev = follow(child)

  /** Does something, and returns the output from then until it matches. */
  const after = (act: () => void, pattern: RegExp) => {
    const from = dev.lines.length
    act()
    return dev.shown((lines) => [lines.slice(from).join("\n")].find((text) => pattern.test(text)))
  }
  const save = (text: string) => () => writeFileSync(program, text)
  const saveByRename = (text: string) => () => {
    writeFileSync(`${program}~`, text)
    renameSync(`${program}~`, program)
  }
  const call = (procedure: string, payload?: object) =>
    fetch(`http://127.0.0.1:${port + 100}/v1/services/Theatre/${procedure}`, {
      method: "POST",
      ...payload && { headers: { "content-type": "application/json" }, body: JSON.stringify(payload) },
    }).then((response) => response.text())
  const bookings = [{ seat: "1A", guest: "Edsger" }, { seat: "1B", guest: "Tony" }]

  await dev.printed(/leads/)
  for (const booking of bookings) await call("Book", booking)
  await after(saveByRename(reversed), /leads/)
  expect(await call("Seated")).toBe(JSON.stringify(bookings.toReversed()))

  expect(await after(save(`${original}const = 1`), /restarts after the next edit/)).toMatch(/SyntaxError.*const = 1/s)
  expect(await after(save(withPrice), /does not fit the data/)).toMatch(/FAILS +Theatre: .*Missing key at \["price"\]/)
  expect(await after(save(withMigration), /type yes/)).toContain('the migration "anonymous" will run')
  await after(save(original), /leads/)
  expect(await call("Seated")).toBe(JSON.stringify(bookings))

  await after(save(withMigration), /type yes/)
  const migrating = await after(() => child.stdin.write("yes\n"), /"anonymous" of service "Theatre" is complete/)
  expect(await call("Seated")).toBe(JSON.stringify(bookings.map(({ seat }) => ({ seat, guest: "" }))))

  expect(await dev.stop()).toBe(130)
  expect((await execute("ps", ["-eww", "-o", "args="])).out).not.toContain(program)

  // The copy has not had the migration, so the original program can read it.
  const [, copy] = /dev --directory (\S+)/.exec(migrating) ?? []
  writeFileSync(program, original)
  const [, ...check] = running(program, "preflight", "--from", `${copy}/dev`)
  expect(await execute(command, check, { cwd })).toMatchObject({
    code: 0,
    out: expect.stringContaining("Theatre (2 rows)"),
  })
})
