/** How a node slows down guesses at its token. */
import { expect, it } from "vitest"
import { Guesses } from "../../../src/replicated/server/admission.ts"
import { HandClock } from "./HandClock.ts"

const guessing = () => {
  const clock = new HandClock()
  const guesses = new Guesses(clock.nowMs, clock.after)
  const answered = new Map<string, number>()
  const guess = (address: string, times = 1) => {
    for (let time = 0; time < times && guesses.isHeard(address); time++) {
      guesses.wrong(address, () => answered.set(address, (answered.get(address) ?? 0) + 1))
    }
  }
  return { answered, clock, guess, guesses }
}

it("Guesses: after ten wrong tokens from an address, each further answer to it takes a second", () => {
  const { answered, clock, guess } = guessing()
  guess("a", 10)
  expect(answered.get("a")).toBe(10)
  for (let second = 1; second <= 5; second++) {
    guess("a")
    clock.pass(999)
    expect(answered.get("a")).toBe(9 + second)
    clock.pass(1)
    expect(answered.get("a")).toBe(10 + second)
  }
  guess("b")
  expect(answered.get("b")).toBe(1)
  clock.pass(60_000)
  guess("a")
  expect(answered.get("a")).toBe(16)
})

it("Guesses: a node checks at most 32 tokens per second from one address, however many connections guess", () => {
  const { answered, clock, guess, guesses } = guessing()
  guess("a", 10_000)
  expect([guesses.isHeard("a"), guesses.isHeard("b")]).toEqual([false, true])
  clock.pass(1000)
  expect([guesses.isHeard("a"), answered.get("a")]).toEqual([true, 42])
})

it("Guesses: a node keeps listening to an address that has shown the right token, whatever others there do", () => {
  const { clock, guess, guesses } = guessing()
  guess("a", 100)
  expect(guesses.isHeard("a")).toBe(false)
  clock.pass(1000)
  guesses.right("a")
  guess("a", 100)
  expect(guesses.isHeard("a")).toBe(true)
})
