import { expect, it } from "vitest"
import { InvariantViolation } from "../../../src/internal/invariant.ts"
import { done, KeepAlive } from "../../../src/replicated/machine/Batch.ts"
import type { Evaluation } from "../../../src/replicated/machine/Evaluator.ts"
import { bookkeeping } from "../../../src/replicated/machine/run/Runnable.ts"
import type { RequestQueue } from "../../../src/replicated/replica/RequestQueue.ts"
import { HeldAnswers } from "../../../src/replicated/replica/writeSets/HeldAnswers.ts"

const request = { entry: KeepAlive({ session: "s" }), length: 0, resolve: () => {}, runnable: bookkeeping }

const proposal = (id: string, seen: number, others = {}) => ({
  id,
  evaluation: { writeSet: { head: { seen } }, answers: [done] } as unknown as Evaluation,
  requests: [request],
  isAlone: false,
  hasUpkeep: false,
  isFullOfRows: false,
  sinceMs: 0,
  workedMs: 0,
  ...others,
})

const holding = (...proposals: ReadonlyArray<ReturnType<typeof proposal>>) => {
  const [machine, answered] = [{ batches: 5, chain: { last: "installed" } }, new Array<unknown>()]
  const held = new HeldAnswers(machine, { answer: (_, answers) => void answered.push(...answers) } as RequestQueue)
  for (const one of proposals) held.add(one)
  return { machine, answered, held }
}

it("answers leave once their write set is installed", () => {
  const { answered, held, machine } = holding(proposal("a", 5), proposal("b", 6))
  Object.assign(machine, { batches: 6, chain: { last: "a" } })
  held.release()
  expect([answered, held.size, held.lastId]).toEqual([[done], 1, "b"])
})

it.each([
  ["before their write set is installed", {}],
  ["after another write set is installed", { batches: 6, chain: { last: "other" } }],
  ["if their write set was installed on top of other batches", { batches: 7, chain: { last: "a" } }],
])("no answers leave %s", (_, installed) => {
  const { answered, held, machine } = holding(proposal("a", 5))
  Object.assign(machine, installed)
  expect(() => held.release()).toThrow(InvariantViolation)
  expect(answered).toEqual([])
})

it.each([
  ["was computed on top of other batches", [proposal("a", 4)]],
  ["follows one that must be alone", [proposal("a", 5, { isAlone: true }), proposal("b", 6)]],
  ["has other answers than requests", [proposal("a", 5, { requests: [] })]],
])("a write set is not held if it %s", (fault, proposals) => expect(() => holding(...proposals)).toThrow(fault))
