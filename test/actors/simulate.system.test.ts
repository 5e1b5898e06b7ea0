/** The README's command that simulates its counter. */
import { expect, it } from "vitest"
import { commandsOf, sh } from "../manual/page.ts"

it("an actor passes days of faults with random calls", async () => {
  const [line] = commandsOf("README.md").filter((line) => line.includes(" simulate "))
  expect(await sh(`${line}`)).toMatch(/passed/i)
})
