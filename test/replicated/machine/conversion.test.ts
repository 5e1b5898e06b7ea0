import { expect, it } from "@effect/vitest"
import { Schema } from "effect"
import { finish } from "../../../src/replicated/machine/snapshot/Work.ts"
import { Deployed } from "../Deployed.ts"

it.each([0, 1])("a replica that has read a snapshot stores the same data as one that has run the commands: %i", (b) => {
  const [State, initial] = [Schema.Struct({ a: Schema.Int, b: Schema.Int }), { a: 0, b: 0 }]
  const ran = new Deployed(State, initial)
  ran.bench.rules = 2
  const [one, other] = [ran.do(() => ({ b, a: 0 })), ran.deploy(State, initial)].map(({ bench }) => {
    finish(bench.commands.converting())
    return JSON.stringify(bench.machine.recordOf("S").data)
  })
  expect(one).toBe(other)
})
