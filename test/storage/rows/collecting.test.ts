/** When a node prompts the garbage collector. */
import { expect, it } from "vitest"
import { claims } from "../../../src/storage/rows/collecting.ts"

const prompts = (sizesMiB: ReadonlyArray<number>, hasStore = true) => {
  const next = claims()
  return sizesMiB.map((size) => next(size * 2 ** 20, hasStore, false) > 0)
}

it("a heap may grow by its slack after a collection", () => {
  expect(prompts([200, 100, 190, 200])).toEqual([true, false, false, true])
})

it("after a collection that freed nothing, it rests until the heap has grown, and then asks again", () => {
  expect(prompts([...Array(20).fill(200), 240]).slice(-3)).toEqual([false, false, true])
})

it("without a store, it leaves small heaps and large ones alone", () => {
  expect(prompts([150, 200, 600], false)).toEqual([false, true, false])
})

it("asks for no second collection right after one that has freed little", () => {
  const next = claims()
  expect([false, true, false].map((wasCollected) => next(2 ** 28, true, wasCollected) > 0)).toEqual([
    true,
    false,
    false,
  ])
})
