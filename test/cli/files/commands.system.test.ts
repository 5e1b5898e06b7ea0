/** `synod import` and `synod export` without the service's code, on a node that keeps large tables on its disk. */
import { writeFileSync } from "node:fs"
import { Effect } from "effect"
import { expect, it } from "vitest"
import { linesOf } from "../../../bench/files/Customers.ts"
import { into } from "../../../src/cli/files/import.ts"
import * as WebSocketClient from "../../../src/replicated/client/mod.ts"
import * as Rows from "../../../src/partitions/client/Rows.ts"
import { RowsRefused } from "../../../src/replicated/wire/rows.ts"
import { command, platform } from "../inProcess.ts"
import { execute, freePorts, run, running, synodItself, temporaryDirectory } from "../program.ts"

const program = new URL("../../../bench/files/Customers.ts", import.meta.url).pathname
const [header = "", ...lines] = linesOf(4000).map((line) => line.replace("Ada", "Ada".repeat(200)))
const lineOf = (id: string, email: string, balance = "1") =>
  `${id},Ada,${email},${balance},true,2026-04-23T00:00:00.000Z\n`

const serve = () => {
  const [root, port] = [temporaryDirectory(), freePorts()]
  const [file, nodes] = [`${root}/rows.csv`, `127.0.0.1:${port + 100}`]
  const flags = [
    "--node",
    "a",
    "--directory",
    `${root}/a`,
    "--disk",
    "new",
    "--snapshot-bytes",
    "1Mi",
    "--secret",
    "x".repeat(32),
  ]
  const node = run(["serve", ...flags, "--members", `a=127.0.0.1:${port}:${port + 100}`], {}, program)
  const access = ["--nodes", nodes, "--timeout", "60s"]
  const load = (rows: ReadonlyArray<string>, ...flags: ReadonlyArray<string>) => {
    writeFileSync(file, header + rows.join(""))
    return command("import", "Customers", file, ...access, ...flags)
  }
  /** In the line, "$@" is synod. */
  const shell = (line: string, synod = synodItself) =>
    execute("sh", ["-c", `export NO_COLOR=1 SYNOD_NODES=${nodes}; ${line}`, "sh", ...running(synod)])
  return { access, file, load, node, nodes, root, shell }
}

it("checks the whole file first, and treats existing keys as it is told", async () => {
  const { access, file, load, shell } = serve()
  const [a, b] = [lineOf("a", "a@"), lineOf("b", "b@")]
  expect(await load([a, b])).toMatchObject({ code: 0, out: "Customers: 2 rows inserted" })

  const faulty = [
    lineOf("c", "c@", "x"),
    lineOf("000000000", "d@"),
    lineOf("e", "0@example.com"),
    lineOf("f", "b@"),
    lineOf("a", "g@"),
  ]
  const { code, err } = await load([...lines.slice(0, 600), ...faulty, lineOf("h", "h".repeat(2 ** 21))])
  expect([code, ...err.split("\n").filter((line) => line.startsWith("line"))]).toEqual([
    1,
    'line 602, column D (balance): "x" is not a number',
    'line 603, column A (id): line 2 has the key "000000000" too. Remove one of them',
    'line 604, column C (email): line 2 has "0@example.com" in the unique index "email" too. Change one of them',
    'line 605, column C (email): the row "b" already has "b@" in the unique index "email". Change this line, or that row first',
    'line 606, column A (id): the key "a" already exists, with another row. Pass --replace, --merge or --skip',
    expect.stringMatching(/^line 607: /),
  ])
  expect(JSON.parse((await load(faulty.slice(0, 1), "--json")).out)).toMatchObject({
    line: 2,
    column: "D",
    path: ["balance"],
  })
  expect((await command("import", "Customers", `${file}.missing`, ...access)).err).toMatch(/no such file/)

  const moved = [lineOf("a", "z@"), lineOf("b", "a@")]
  expect(await load(moved, "--skip")).toMatchObject({ out: "Customers: 0 rows inserted, 2 skipped" })
  expect((await load([a, lineOf("b", "a@")], "--replace")).err).toMatch(/line 3, column C \(email\): line 2 has "a@"/)
  expect(await load(moved, "--replace")).toMatchObject({ out: "Customers: 0 rows inserted, 2 replaced" })
  expect((await shell('"$@" export Customers --format csv')).out).toBe((header + moved.join("")).trimEnd())

  writeFileSync(file, "id;balance\na;1,250\nb;0,5\n")
  const note = expect.stringContaining('In balance, "1,250" is read with --decimal comma, as "0,5" implies.')
  expect(await command("import", "Customers", file, ...access, "--merge", "--dry-run")).toMatchObject({ err: note })
  expect(await command("import", "Customers", file, ...access, "--merge")).toMatchObject({ code: 0, err: note })
  expect((await shell('"$@" export Customers --format csv')).out)
    .toBe((header + lineOf("a", "z@", "1.25") + lineOf("b", "a@", "0.5")).trimEnd())
})

it("finishes an import that was cut off, and gives the same file back from the cluster and from its disk", async () => {
  const { access, file, load, node, nodes, root, shell } = serve()
  expect((await load(lines, "--dry-run")).out).toMatch(/would have 4,000 rows inserted$/)
  const failure = await Effect.gen(function* () {
    const table = yield* Rows.open("Customers")
    let batches = 0
    const write: typeof table.write = (batch) =>
      ++batches > 18 ? new RowsRefused({ reason: "Conflict", problem: "cut" }) : table.write(batch)
    return yield* Effect.flip(into({ ...table, write }, { file, ignore: [], isDryRun: false, mode: "insert" }))
  }).pipe(Effect.provide([platform, WebSocketClient.layer({ urls: [`ws://${nodes}`] })]), Effect.runPromise)
  expect(failure.message).toMatch(/stopped after at least [\d,]+ rows: cut. Run the same command again/)
  expect(node.lines.join()).toContain("moves to the disk")
  await command("snapshot", ...access)
  const { inserted, unchanged } = JSON.parse((await load(lines, "--json")).out)
  expect([inserted + unchanged, inserted > 0, unchanged > 0]).toEqual([4000, true, true])

  expect((await shell('"$@" export Customers | "$@" import Customers -')).out).toBe(
    "Customers: 0 rows inserted, 4,000 unchanged",
  )
  await node.stop()
  expect(await shell(`"$@" export Customers --format csv --from ${root}/a | cmp - ${file}`)).toMatchObject({
    code: 0,
    err: expect.stringMatching(/These rows have had no migration.*your own program.*\nexported 4,000 rows$/s),
  })
  expect((await shell(`"$@" export Customers --from ${root}/a | head -1`, program)).err).toMatch(
    /^(?!.*migration).*its reader has closed the pipe[^\n]*$/s,
  )
  expect((await command("export", "Orders", "--from", `${root}/a`)).err).toMatch(
    /no table "Orders". It has .*Customers/,
  )
})
