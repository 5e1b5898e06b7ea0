/** The check of what the replicas of PBFT sign. */
import { expect, it } from "vitest"
import * as Address from "../../../src/model/Address.ts"
import { NodeId } from "../../../src/model/NodeId.ts"
import * as Signed from "../../../src/model/Signed.ts"
import { Slot } from "../../../src/model/Slot.ts"
import { Accepted, Left, Prepare, ViewChange } from "../../../src/protocols/pbft/messages.ts"
import { Statements } from "../../../src/testing/campaign/log/Statements.ts"
import { Situations } from "../../../src/testing/campaign/Situations.ts"
import { names } from "../../../src/testing/campaign/watchedCluster.ts"
import { simulatedKeys } from "../../../src/testing/simulation/World.ts"

const [b, c] = [NodeId.make("b"), NodeId.make("c")]

const voteOf = (node: NodeId, digest: string) =>
  Prepare({ vote: Signed.make(simulatedKeys(node), Accepted({ view: 0, slot: Slot.make(0), digest })) })

const changeOf = (node: NodeId) =>
  ViewChange({ change: Signed.make(simulatedKeys(node), Left({ view: 1, stable: null, prepared: [] })) })

/** The violations after `b` has sent these messages. */
const violationsOf = (...messages: ReadonlyArray<object>) => {
  const violations: Array<string> = []
  const situations = new Situations<string>(["correct nodes that accepted different batches from a lying primary"])
  const statements = new Statements({ situations, violated: (what) => void violations.push(what) }, names(4), [])
  const [from, to] = [Address.make(b, "Pbft"), Address.make(c, "Pbft")]
  for (const message of messages) statements.observe({ _tag: "Sent", from, to, message })
  return violations
}

it("A replica may pass on a vote for another batch, but may not sign one", () => {
  expect(violationsOf(voteOf(b, "x"), voteOf(c, "y"))).toEqual([])
  expect(violationsOf(voteOf(b, "x"), voteOf(b, "y"))).toEqual(["b signs two batches for slot 0 in view 0"])
})

it("A replica leaves a view by its own view change, and not by one that it passes on", () => {
  expect(violationsOf(changeOf(c), voteOf(b, "x"))).toEqual([])
  expect(violationsOf(changeOf(b), voteOf(b, "x"))).toEqual(["b signs a batch for slot 0 in view 0, which it has left"])
})
