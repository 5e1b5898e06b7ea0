/** Random calls to a program whose actors use each other and a job. */
import { expect, it } from "vitest"
import { sh } from "../manual/page.ts"

const simulate = 'deno run -A test/actors/shop.ts simulate --service cart --seeds 1 --duration "5 seconds"'

it("random calls reach messages and timers beside the workers, and leave Synod's own procedures and queues alone", async () => {
  const report = await sh(simulate)
  for (const reached of ["Cart.Reserved", "Item.Spoil"]) {
    expect(report).toContain(`judged a successful call of ${reached}`)
  }
  expect(report).toContain('a call from the singleton "job/Charge"')
  expect(report).not.toMatch(/_list|_finish|Queues|sandbox/)
})

it("random calls meet on the same actors, and so break an invariant", async () => {
  expect(await sh(`${simulate} || true`, { OVERSELL: "1" })).toContain('the invariant "no item is oversold" is broken')
})
