/** The number of clients that a node has room for. */
import { expect, it } from "vitest"
import { roomIn } from "../../../src/serve/network/ServerNetwork.ts"

const limits = (files: number | string) =>
  `Limit                     Soft Limit           Hard Limit           Units\n` +
  `Max processes             96497                96497                processes\n` +
  `Max open files            ${files}                 1048576              files\n`

it("a node accepts only as many clients as it can open files for, and reserves some files", () => {
  expect(roomIn(limits(1024), 10_000)).toBe(768)
  expect(roomIn(limits(10_256), 10_000)).toBe(10_000)
  expect(roomIn(limits(10_255), 10_000)).toBe(9_999)
  expect(roomIn(limits(1_048_576), 10_000)).toBe(10_000)
})

it("without a known limit, a node accepts the usual number of clients", () => {
  expect(roomIn(limits("unlimited"), 10_000)).toBe(10_000)
  expect(roomIn("", 10_000)).toBe(10_000)
})
