/** `simulate` on the examples of actors. */
import { expect, it } from "vitest"
import { commandsOf, sh } from "../manual/page.ts"

it("an actor passes days of faults with random calls", async () => {
  const [line] = commandsOf("README.md").filter((line) => line.includes(" simulate "))
  expect(await sh(`${line}`)).toMatch(/passed/i)
})

it("random calls get into a room of the chat, which takes a team, one of its members and one of its rooms", async () => {
  const report = await sh('deno run -A examples/chat/main.ts simulate --service room --seeds 6 --duration "2 seconds"')
  for (const reached of ["Room.Post", "Room.Notice", "Room.SetWebhook", "User.Register"]) {
    expect(report).toContain(`judged a successful call of ${reached}:`)
  }
})

it("the chat keeps its posts in order and a stranger out, under faults", async () => {
  const report = await sh("deno run -A test/chat/days.ts simulate --service room --seeds 3")
  expect(report).toContain("judged a successful call of Room.Post:")
  expect(report).toContain("an answer of Room.Post after its middleware")
  expect(report).not.toContain("an answer of Room.Notice after its middleware")
})
