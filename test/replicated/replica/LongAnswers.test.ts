import { expect, it } from "vitest"
import { LongAnswers } from "../../../src/replicated/replica/reads/LongAnswers.ts"
import { Turns } from "../../../src/replicated/replica/turns/Turns.ts"
import { textOfExit } from "../../../src/replicated/wire/frames.ts"
import { maxAnswerBytes } from "../../../src/replicated/wire/limits.ts"
import type { Exit } from "../../../src/replicated/wire/messages.ts"
import { HandClock } from "../server/HandClock.ts"

const make = () => {
  const clock = new HandClock()
  const answers = new LongAnswers({ after: clock.after, soon: (task) => task(), turns: new Turns(clock) })
  const digests = new Map<string, string>()
  const ask = (name: string, value: string, length = 2 ** 20) => {
    const exit: Exit = { _tag: "Success", value }
    answers.digest({ exit, length }, (digest) => digests.set(name, digest))
    return exit
  }
  return { answers, ask, clock, digests }
}

it("LongAnswers: only equal answers have the same digest, and their pieces are their JSON", () => {
  const { answers, ask, clock, digests } = make()
  const text = '😀"'.repeat(400_000)
  const exit = ask("one", text)
  ask("equal", text)
  ask("other", `${text}.`)
  expect([answers.isBusy, digests.size]).toEqual([true, 0])
  clock.pass(1000)
  expect(digests.get("equal")).toBe(digests.get("one"))
  expect([answers.isBusy, new Set(digests.values()).size]).toEqual([false, 2])
  expect([textOfExit(exit)].flat().join("") === JSON.stringify(exit)).toBe(true)
})

it("LongAnswers: an answer that finds too much waiting is made at once", () => {
  const { ask, digests } = make()
  for (const name of ["a", "b", "c"]) ask(name, name, maxAnswerBytes / 2)
  expect([...digests.keys()]).toEqual(["c"])
})

it("LongAnswers: a stop completes all that wait", () => {
  const { answers, ask, clock, digests } = make()
  for (const name of ["a", "b"]) ask(name, name.repeat(2 ** 21))
  clock.pass(2)
  answers.stop()
  expect([answers.isBusy, ...digests.keys()]).toEqual([false, "a", "b"])
})
