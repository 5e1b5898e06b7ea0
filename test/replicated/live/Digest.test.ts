import { expect, it } from "vitest"
import { Digest } from "../../../src/replicated/replica/live/Digest.ts"

const huge = 3 * 2 ** 20

it.for([0, 1, 100])("digests are equal exactly if their texts are, after %i later steps", (count) => {
  const texts = [1, 63, 64, 40_000, huge].flatMap((length) => ["a".padStart(length), "b".padStart(length)])
  const digestOf = (text: string) => {
    const steps: Array<() => void> = []
    const digest = new Digest(text, (step) => steps.push(step))
    for (let taken = 0; taken < count; taken++) steps.shift()?.()
    return digest
  }
  const others = texts.map(digestOf)
  expect(texts.map(digestOf).map((one) => others.map((other) => one.equals(other))))
    .toEqual(texts.map((one) => texts.map((other) => one === other)))
})

it("only a huge text leaves steps for later, about one per megabyte", () => {
  const stepsFor = (length: number) => {
    const steps: Array<() => void> = []
    new Digest("x".repeat(length), (step) => steps.push(step))
    for (const step of steps) step()
    return steps.length
  }
  expect([100_000, huge].map(stepsFor)).toEqual([0, 3])
})
