/** The programs that serve the stepper's page. */
import { Effect } from "effect"
import { expect, it } from "vitest"
import { ask, offersIn } from "../testing/stepper/reader.ts"
import { run } from "./program.ts"

const startOf = (url: string, model: string) => Effect.runPromise(ask(url, "look", { model, steps: [], at: 0 }))

it("synod explore --serve serves the standard worlds of a protocol", async () => {
  const program = run(["explore", "--protocol", "raft", "--serve", "--port", "0"])
  const [url] = await program.printed(/http:\S+/)
  const sight = await startOf(url, "raft, takeover")
  expect(sight.models).toContain("raft, progress")
  expect(sight.models[0]).toBe("raft, free")
  expect([...offersIn(sight).keys()]).toContain("Fire Election at a")
})

it("the example of a sequencer has the commands of synod", async () => {
  const program = run(["explore", "--serve", "--port", "0"], {}, "examples/fixed-sequencer.ts")
  const [url] = await program.printed(/http:\S+/)
  expect((await startOf(url, "sequencer, free")).models).toContain("sequencer, progress")
})

it("a problem serves its models with --serve", async () => {
  const program = run(["--serve", "--port", "0"], {}, "examples/problems/forgetful-acceptor.ts")
  const [url] = await program.printed(/http:\S+/)
  expect((await startOf(url, "An acceptor comes back with an empty disk")).models).toHaveLength(2)
})
