import { describe, expect, it } from "@effect/vitest"
import { Effect, Random } from "effect"
import * as Address from "../../../src/model/Address.ts"
import type { NodeId } from "../../../src/model/NodeId.ts"
import * as Signed from "../../../src/model/Signed.ts"
import { Dice } from "../../../src/testing/faults/Dice.ts"
import { Liar } from "../../../src/testing/faults/Liar.ts"
import { simulatedKeys } from "../../../src/testing/simulation/World.ts"
import { a, b, c } from "./fixture.ts"

const [nodes, keys] = [[a, b, c], simulatedKeys(a)]

const voteOf = (node: NodeId, value: string) =>
  Signed.make(simulatedKeys(node), { _tag: "Vote", digest: Signed.digestOf(keys, value) })

const truth = { _tag: "Chosen", value: '{"amount":5}', votes: nodes.map((node) => voteOf(node, '{"amount":5}')) }

type Chosen = typeof truth

const checks: Record<string, (message: Chosen) => boolean> = {
  "the number of votes": ({ votes }) => votes.length === 3,
  "that the signers differ": ({ votes }) => new Set(votes.map(({ signer }) => signer)).size === votes.length,
  "the signatures": ({ votes }) => votes.every((vote) => Signed.isValid(keys, vote)),
  "that the votes agree": ({ votes }) => new Set(votes.map(({ statement }) => statement.digest)).size === 1,
  "the digest": ({ value, votes }) => votes[0]?.statement.digest === Signed.digestOf(keys, value),
}

describe("A liar that forges the proofs of an unknown protocol, with seed 1", () => {
  const dice = new Dice(Effect.runSync(Random.withSeed(Effect.service(Random.Random), 1)))
  const liar = new Liar({ nodes, keys, dice })
  const lies = Array.from({ length: 3000 }, (_, selection) => {
    liar.lies = [{ _tag: "Forge", node: a, likelihood: 1, selection }]
    return liar.says({ from: Address.make(a, "Voter"), to: Address.make(b, "Voter"), message: truth })
  }).flat().map(({ message }) => message as Chosen).filter(({ value }) => /^{"amount":[^5]}$/.test(value))

  const convinces = (omitted?: string) =>
    lies.some((lie) => Object.entries(checks).every(([name, check]) => name === omitted || check(lie)))

  it.each(Object.keys(checks))("passes off another amount to a peer that does not check %s", (omitted) => {
    expect(convinces(omitted)).toBe(true)
  })

  it("does not convince a peer that checks everything", () => {
    expect(convinces()).toBe(false)
  })
})
