/** Files of rows, and the routes of tables, over two partitions. */
import { writeFileSync } from "node:fs"
import { Effect } from "effect"
import { expect } from "vitest"
import { awaitSplit, beginSplit } from "../../src/partitions/operator/splits.ts"
import { synod, temporaryDirectory } from "../cli/program.ts"
import { asOperator, scenario, start, startTwo, succeed, synod as inProcess } from "./deployment.ts"
import { Account, accounts, first, fourth, keysIn, third } from "./fixture.ts"

const exported = (...flags: ReadonlyArray<string>) => Effect.promise(() => synod("export", "Purse.actors", ...flags))

scenario("an import puts each row at its owner, and an export gives them all back in order", function* () {
  const [[zero, one], root, keys] = [yield* startTwo, temporaryDirectory(), keysIn(0, 256, 50).sort()]
  const text = keys.map((actor) => JSON.stringify({ actor, balance: 7 })).join("\n")
  writeFileSync(`${root}/rows.jsonl`, text)
  expect(yield* succeed("import", "Purse.actors", `${root}/rows.jsonl`, ...one.flags)).toContain("50 rows inserted")
  expect(new Set(yield* Effect.forEach(keys, (key) => zero.purse(key).Balance()))).toEqual(new Set([7]))
  yield* succeed("backup", `${root}/all`, ...zero.flags)
  yield* succeed("backup", `${root}/one`, "--partition", "1", ...zero.flags)
  for (const source of [one.flags, ["--from", `${root}/all`]]) {
    expect((yield* exported(...source)).out.trim()).toBe(text)
  }
  expect((yield* exported("--from", `${root}/one`)).err).toContain("only one partition")

  const headers = { authorization: `Bearer ${asOperator[1]}`, "idempotency-key": "once" }
  const ask = (path: string, method = "GET") =>
    Effect.promise(async () =>
      Object(await (await fetch(`http://${zero.address}/v1/tables/${path}`, { method, headers })).json())
    )
  const { version } = yield* ask("Purse/version")
  for (const _ of ["once", "again"]) {
    expect(yield* ask(`Purse.actors/row?key=${fourth}`, "DELETE")).toEqual({ key: fourth, outcome: "deleted" })
  }
  expect((yield* ask(`Purse/version?after=${version}`)).version).toBeGreaterThan(version)
  expect((yield* ask("Purse.actors/rows")).rows).toHaveLength(49)
})

scenario("an import says how many of its rows belong to actors that do not exist", function* () {
  const services = [accounts()]
  const [zero, one] = [yield* start("zero", {}, services), yield* start("one", { partition: 1 }, services)]
  yield* awaitSplit(zero.client, yield* beginSplit(zero.client, one.client))
  const account = yield* Effect.provide(Account.client, zero.context)
  const importLines = (number: number) => {
    const file = `${temporaryDirectory()}/lines.csv`
    writeFileSync(file, `actor,number,text\n${[first, third, fourth].map((key) => `${key},${number},hi\n`).join("")}`)
    return inProcess("import", "Account.lines", file, ...zero.flags)
  }
  yield* account(third).Add({ amount: 1 })
  expect(yield* importLines(1)).toMatchObject({
    code: 0,
    err: expect.stringMatching(`actors of 2 rows do not exist yet, such as "${first}".*into Account.actors`),
  })
  yield* Effect.forEach([first, fourth], (key) => account(key).Add({ amount: 1 }))
  expect(yield* importLines(2)).toMatchObject({ code: 0, err: expect.not.stringContaining("exist") })
})
