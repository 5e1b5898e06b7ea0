import { describe, expect, it } from "vitest"
import { SessionHistory } from "../../../src/testing/checking/mod.ts"

/** Each command is a letter. Each string of `effects` lists the commands that took effect at one replica, in order. */
const violations = (effects: ReadonlyArray<string>, { acknowledged = "", refused = "", sent = "xyz" } = {}) =>
  SessionHistory.violations({
    sent: new Set(sent),
    acknowledged: new Set(acknowledged),
    refused: new Set(refused),
    effects: effects.map((commands, index) => ({ seenBy: `replica ${index}`, commands: [...commands] })),
  })

it("SessionHistory: finds no violation if each command took effect once, and unknown ones once or never", () => {
  expect(violations(["xy", "xy"], { acknowledged: "x" })).toEqual([])
  expect(violations(["x"], { acknowledged: "x", refused: "z" })).toEqual([])
  expect(violations([])).toEqual([])
})

describe("SessionHistory: detects that", () => {
  it.each([
    ["a command took effect twice", violations(["xyx"]), "once: x took effect again at replica 0"],
    [
      "an acknowledged command has no effect",
      violations(["xy", "x"], { acknowledged: "y" }),
      "lost: y was acknowledged, but has no effect at replica 1",
    ],
    [
      "a refused command took effect",
      violations(["x"], { refused: "x" }),
      "validity: x was refused, but took effect at replica 0",
    ],
    [
      "nobody sent a command that took effect",
      violations(["w"]),
      "validity: w took effect at replica 0, but nobody sent it",
    ],
  ])("%s", (_, found, violation) => expect(found).toEqual([violation]))
})
