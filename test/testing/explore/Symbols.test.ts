import { expect, it } from "vitest"
import { NodeId } from "../../../src/model/NodeId.ts"
import { Symbols } from "../../../src/testing/explore/Steps.ts"

const [a, b] = [NodeId.make("a"), NodeId.make("b")]

it("a symbolic signature holds only for its signer and its text, and is no digest", () => {
  const symbols = new Symbols()
  const [ofA, ofB] = [symbols.keysOf(a), symbols.keysOf(b)]
  const offered = [ofA.sign("yes"), ofA.sign("no"), ofB.sign("yes"), ofB.digest("yes")]
  expect(offered.map((signature) => ofB.verify(a, "yes", signature))).toEqual([true, false, false, false])
})
