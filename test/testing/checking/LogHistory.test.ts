import { describe, expect, it } from "vitest"
import { LogHistory } from "../../../src/testing/checking/mod.ts"

/** Parses what a reader received, for example `x@0.0 y@0.1 z@2.0`. */
const told = (text: string): ReadonlyArray<LogHistory.Placed> =>
  text.split(" ").filter((word) => word !== "").map((word) => {
    const [command = "", slot = "", index = ""] = word.split(/[@.]/)
    return { slot: Number(slot), index: Number(index), command }
  })

const history = (
  readings: ReadonlyArray<string>,
  { acknowledged = "", proposed = "xyz", refused = "" } = {},
): LogHistory.LogHistory => ({
  proposed: new Set(proposed),
  acknowledged: told(acknowledged),
  refused: new Set(refused),
  readings: readings.map((text, index) => ({ reader: `reader ${index}`, told: told(text) })),
})

describe("LogHistory: finds no violation if", () => {
  it.each([
    ["no reader has received anything", history([])],
    [
      "readers received the same commands, some of them fewer",
      history(["x@0.0 y@0.1 z@2.0", "", "x@0.0 y@0.1", "x@0.0"]),
    ],
    [
      "acknowledged commands are in their positions",
      history(["x@0.0 y@0.1", "x@0.0"], { acknowledged: "y@0.1 x@0.0" }),
    ],
    [
      "a command is in the log twice, and either position was acknowledged",
      history(["x@0.0 x@1.0"], { acknowledged: "x@1.0" }),
    ],
    ["a refused command is not in the log", history(["x@0.0"], { refused: "y" })],
  ])("%s", (_, history) => expect(LogHistory.violations(history)).toEqual([]))
})

describe("LogHistory: detects that", () => {
  it.each([
    [
      "two readers received different commands in the same position",
      history(["x@0.0 y@1.0", "x@0.0 z@1.0"]),
      "agreement: reader 1 received z at 1.0, but others y at 1.0",
    ],
    [
      "a reader missed a slot that others received",
      history(["x@0.0 y@1.0 z@2.0", "x@0.0 z@2.0"]),
      "agreement: reader 1 received z at 2.0, but others y at 1.0",
    ],
    [
      "a reader missed a command in the middle of a slot",
      history(["x@0.0 y@0.2"]),
      "order: a reader received y at 0.2 after x at 0.0",
    ],
    [
      "a reader missed the first command of a slot",
      history(["x@0.1"]),
      "order: a reader received x at 0.1 after nothing",
    ],
    [
      "a reader received the same position twice",
      history(["x@0.0 x@0.0"]),
      "order: a reader received x at 0.0 after x at 0.0",
    ],
    [
      "a reader received slots in the wrong order",
      history(["y@1.0 x@0.0"]),
      "order: a reader received x at 0.0 after y at 1.0",
    ],
    [
      "the log has a command that nobody proposed",
      history(["w@0.0"]),
      "validity: w at 0.0 was never proposed",
    ],
    [
      "the log has a refused command",
      history(["x@0.0"], { refused: "x" }),
      "validity: x at 0.0 was refused",
    ],
    [
      "an acknowledged command is not in the log",
      history(["x@0.0"], { acknowledged: "y@1.0" }),
      "lost: y at 1.0 was acknowledged, but the log has nothing",
    ],
    [
      "an acknowledged command is not in its position",
      history(["x@0.0 y@1.0"], { acknowledged: "y@0.0" }),
      "lost: y at 0.0 was acknowledged, but the log has x at 0.0",
    ],
  ])("%s", (_, history, violation) => expect(LogHistory.violations(history)).toEqual([violation]))
})
