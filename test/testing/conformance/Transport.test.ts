/** The events that `check` makes the trace of a failed test from. */
import { expect, it } from "@effect/vitest"
import { Paxos } from "../../../src/protocols/mod.ts"
import { Conformance } from "../../../src/testing/conformance/mod.ts"
import { simulated } from "../../../src/testing/conformance/Transport.ts"
import { epaxos } from "../../../src/variants/mod.ts"

it.each([Paxos.paxos, epaxos])("a simulated test of $name records the messages of its nodes", async (protocol) => {
  let tags: ReadonlyArray<string> = []
  const [first] = Conformance.tests(protocol, [simulated(1, (trace) => tags = trace.map(({ event }) => event._tag))])
  await first?.run()
  expect(tags).toEqual(expect.arrayContaining(["Sent", "Received"]))
})
