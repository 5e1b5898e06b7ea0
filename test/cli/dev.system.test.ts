/** `dev` with real processes, while its program is edited. */
import { spawn } from "node:child_process"
import { mkdirSync, readFileSync, renameSync, symlinkSync, writeFileSync } from "node:fs"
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

/** Runs `dev` in a new project. */
const begin = (cwd: string, program: string, ...words: ReadonlyArray<string>) => {
  const imports = { "@synod/synod": "jsr:@synod/synod", effect: "npm:effect@4.2.3" }
  writeFileSync(`${cwd}/deno.json`, JSON.stringify({ links: [process.cwd()], imports }))
  const [command = "", ...args] = running(program, "dev", ...words)
  const child = spawn(command, args, { cwd, env: { ...process.env, NO_COLOR: "1", OF_SHELL: "shell" } })
  const dev = follow(child)
  /** Does something, and returns the output from then until it matches. */
  const after = (act: () => void, pattern: RegExp) => {
    const from = dev.lines.length
    act()
    return dev.shown((lines) => [lines.slice(from).join("\n")].find((text) => pattern.test(text)))
  }
  return { after, child, command, dev }
}

it("serves each edit with the same data, and keeps broken, unfit and unconfirmed code away from it", async () => {
  const [cwd, port] = [temporaryDirectory(), freePorts()]
  const program = `${cwd}/theatre.ts`
  writeFileSync(program, original)
  const { after, child, command, dev } = begin(cwd, program, "--port", `${port}`)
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

const withVariables = `
import process from "node:process"
import { Config, Effect, Layer } from "effect"
import { Rpc, RpcGroup, RpcMiddleware } from "effect/rpc"
import { Actor } from "@synod/synod"
import { main } from "@synod/synod/cli"
import { word } from "./shared/word.ts"

if (process.env.EARLY === undefined) throw new Error("EARLY is needed as the program loads")
const say = Effect.flatMap(Config.String("LATE"), (late) => Effect.log(["says", word, late, process.env.OF_SHELL].join()))
class Anybody extends RpcMiddleware.Service<Anybody>()("Anybody") {}
const Door = Actor.make("Door", { rpcs: RpcGroup.make(Rpc.make("Knock")).middleware(Anybody) })
const door = Actor.implement(Door, { open: word === "open", handlers: { Knock: () => Effect.void } })
main({ services: [door.provide(Layer.succeed(Anybody, (request) => request))], routes: Layer.effectDiscard(say) })
`

it("reads .env, runs a command beside the node, and restarts only for what the program imports", async () => {
  const [cwd, shared, port] = [temporaryDirectory(), temporaryDirectory(), freePorts()]
  const save = (file: string, text: string) => () => writeFileSync(`${cwd}/${file}`, text)
  symlinkSync(shared, `${cwd}/shared`)
  mkdirSync(`${cwd}/page`)
  save("main.ts", withVariables)()
  save("shared/word.ts", "export const word = 'one'")()
  save("page/App.tsx", "")()
  const variables = "EARLY=1\nOF_SHELL=file\nSYNOD_TOKEN=a-token-that-is-long-enough\n"
  save(".env", variables)()
  const beside = `echo "beside: $SYNOD_URL, token: $SYNOD_TOKEN."; exec tail -f ${cwd}/page/App.tsx`
  const { after, dev } = begin(cwd, `${cwd}/main.ts`, "--port", `${port}`, "--", "sh", "-c", beside)

  await dev.printed(new RegExp(`beside: http://127.0.0.1:${port + 100}, token: \\.`))
  await dev.printed(/the environment variable LATE is not set/)
  expect(await after(save(".env", `${variables}LATE=late`), /leads/)).toContain("says,one,late,shell")
  const statusWith = async (headers = {}) => (await fetch(`http://127.0.0.1:${port + 100}/v1/kv`, { headers })).status
  const withToken = { authorization: "Bearer a-token-that-is-long-enough" }
  expect([await statusWith(), await statusWith(withToken)], "no actor is open").toEqual([200, 200])

  save("page/App.tsx", "export const page = 2")()
  const output = await after(save("shared/word.ts", "export const word = 'two'"), /says,two/)
  expect(output.match(/^Edited: .*/gm)).toEqual(["Edited: shared/word.ts"])

  await after(save("shared/word.ts", "export { word } from './new.ts'"), /restarts after the next edit/)
  await after(save("shared/new.ts", "export const word = 'three'"), /says,three/)

  // The second edit comes while the last node stops.
  await after(save("shared/new.ts", "export const word = 'open'"), /Edited/)
  await after(save(".env", `${variables}LATE=later`), /says,open,later[^]*leads/)
  expect([await statusWith(), await statusWith(withToken)], "an actor is open").toEqual([401, 200])

  expect(await dev.stop()).toBe(130)
  expect((await execute("ps", ["-eww", "-o", "args="])).out).not.toContain(cwd)
})
