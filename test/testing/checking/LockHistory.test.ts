import { describe, expect, it } from "vitest"
import { LockHistory } from "../../../src/testing/checking/mod.ts"

/**
 * `ann 1 0-10-20`: ann asked at 0 ms, and held the lock with token 1 from 10 ms to 20 ms. Without the last number, to
 * the end.
 */
const held = (text: string, lock = "door"): ReadonlyArray<LockHistory.Held> =>
  text.split(", ").map((words) => {
    const [owner = "", token, asked, from, to] = words.split(/[ -]/)
    return {
      lock,
      owner,
      token: Number(token),
      askedMs: Number(asked),
      fromMs: Number(from),
      toMs: to ? Number(to) : null,
    }
  })

const violations = (text: string, accepted: ReadonlyArray<number> = []) =>
  LockHistory.violations({ held: held(text), accepted: accepted.map((token) => ({ lock: "door", token })) })

it("LockHistory: finds no violation if owners hold the lock one after another, and tokens rise", () => {
  expect(violations("ann 1 0-10-20, bob 5 5-20-30, ann 7 40-50", [1, 1, 5, 7])).toEqual([])
  const other = held("bob 1 0-10-20", "window")
  expect(LockHistory.violations({ held: [...held("ann 1 0-10-20"), ...other], accepted: [] })).toEqual([])
})

it("LockHistory: an owner that waited may learn of its older token later, which still fences", () => {
  const history = { held: held("ann 1 0-50-60, bob 2 0-10-20"), accepted: [] }
  expect(LockHistory.unfenced(history)).toEqual([])
})

describe("LockHistory: detects that", () => {
  it.each([
    [
      "two owners held the lock at once",
      violations("ann 1 0-10-30, bob 2 5-20-40"),
      ["exclusion: door was held by ann with token 1 from 10 ms to 30 ms, and by bob with token 2 from 20 ms to 40 ms"],
    ],
    [
      "one owner held the lock to the end, but others held it later",
      violations("ann 1 0-10, bob 2 5-20-40, cat 3 45-50-60").map((line) => line.slice(0, 40)),
      ["exclusion: door was held by ann with tok", "exclusion: door was held by ann with tok"],
    ],
    [
      "a token was given twice",
      violations("ann 1 0-10-20, bob 1 5-20-30"),
      ["tokens: door was held by ann with token 1 from 10 ms to 20 ms, and by bob with token 1 from 20 ms to 30 ms"],
    ],
    [
      "a later token is lower",
      violations("ann 3 0-10-20, bob 2 11-20-30"),
      [
        "tokens: door was asked for at 11 ms and held by bob with token 2 from 20 ms to 30 ms, " +
        "after ann with token 3 from 10 ms to 20 ms",
      ],
    ],
    [
      "the guarded resource accepts an older token",
      violations("ann 1 0-10-20, bob 2 5-20-30", [1, 2, 1]),
      ["fencing: the resource behind door accepted token 1 after 2"],
    ],
  ])("%s", (_, found, violations) => expect(found).toEqual(violations))
})
