/** Files of rows, and the routes of tables, over two partitions. */
import { writeFileSync } from "node:fs"
import { Effect } from "effect"
import { expect } from "vitest"
import { synod, temporaryDirectory } from "../cli/program.ts"
import { asOperator, scenario, startTwo, succeed } from "./deployment.ts"
import { fourth, keysIn } from "./fixture.ts"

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
