/** The notes of live nodes: they can be read even if their writer was killed, and merged into one order. */
import { describe, expect, it } from "@effect/vitest"
import { Effect, Result } from "effect"
import { Lines, merge, type Note } from "../../src/trace/mod.ts"

const said = (at: number, n: number): Note => ({ _tag: "Sent", at, from: "R@a", to: "R@b", message: { n } })
const heard = (at: number, n: number): Note => ({ _tag: "Received", at, from: "R@a", to: "R@b", message: { n } })
const started = (at: number, node: string): Note => ({ _tag: "Started", at, node })

const merged = (a: ReadonlyArray<Note>, b: ReadonlyArray<Note>) =>
  merge([{ node: "a", notes: a }, { node: "b", notes: b }], "").events

describe("merge", () => {
  it("no message is received before it was sent, whatever the clocks say", () => {
    const events = merged([said(1010, 1), said(1020, 2)], [heard(1000, 1), heard(1001, 2), said(1002, 3)])
    expect(events).toEqual([
      { _tag: "Sent", at: 10, from: "R@a", to: "R@b", id: 1, message: { n: 1 } },
      { _tag: "Received", at: 10, from: "R@a", to: "R@b", id: 1 },
      { _tag: "Sent", at: 20, from: "R@a", to: "R@b", id: 2, message: { n: 2 } },
      { _tag: "Received", at: 20, from: "R@a", to: "R@b", id: 2 },
      { _tag: "Sent", at: 20, from: "R@a", to: "R@b", id: 3, message: { n: 3 } },
    ])
  })

  it("a message overtaken on a connection is lost, so the next one with the same content is matched correctly", () => {
    const events = merged([said(0, 1), said(1, 2), said(2, 1)], [heard(3, 2), heard(4, 1)])
    expect(events.flatMap((event) => event._tag === "Received" ? [event.id] : [])).toEqual([2, 3])
  })

  it("no message is matched across a node's restart, since its connections are new", () => {
    const events = merged([said(0, 1), said(3, 1)], [started(2, "b"), heard(4, 1)])
    expect(events.at(-1)).toMatchObject({ _tag: "Received", id: 2 })
  })

  it.effect("puts the lanes in the order of the members that the nodes have noted", () =>
    Effect.gen(function* () {
      const linesOf = (node: string) => Lines.headOf(node, ["west", "north", "east"]) + Lines.lineOf(started(0, node))
      const all = yield* Effect.forEach(["east", "west"], (node) => Lines.decodeLines(linesOf(node)))
      expect(merge(all, "").nodes).toEqual(["west", "east"])
    }))

  it("continues if identical messages make every node wait for another", () => {
    const back = (at: number): Note => ({ _tag: "Sent", at, from: "R@b", to: "R@a", message: 1 })
    const gotBack = (at: number): Note => ({ _tag: "Received", at, from: "R@b", to: "R@a", message: 1 })
    expect(merged([gotBack(0), said(1, 1)], [heard(0, 1), back(1)])).toHaveLength(4)
  })
})

describe("Lines", () => {
  const life = (...notes: ReadonlyArray<Note>) => Lines.headOf("a") + notes.map(Lines.lineOf).join("")
  const decode = (text: string) => Effect.map(Lines.decodeLines(text), ({ notes }) => notes)

  it.effect("may have spaces, blank lines and keys in another order", () =>
    Effect.gen(function* () {
      const reversed = Object.fromEntries(Object.entries(JSON.parse(Lines.headOf("a"))).reverse())
      const head = JSON.stringify(reversed).replaceAll(":", ": ")
      expect([Lines.isLines(head), Lines.isLines(`{"message":${head}}`)]).toEqual([true, false])
      const note = { _tag: "Stopped", at: 1, node: "a" } as const
      expect(yield* decode(`${head}\n  \n${Lines.lineOf(note)}`)).toEqual([note])
    }))

  it.effect("are refused if the header was cut short", () =>
    Effect.gen(function* () {
      expect(Lines.isLines(Lines.headOf("a").slice(0, -10))).toBe(true)
      const refused = yield* Effect.result(decode(Lines.headOf("a").slice(0, -10)))
      expect(Result.isFailure(refused) && refused.failure.message).toContain("it does not name its node")
    }))

  it.effect("are read as they were written", () =>
    Effect.gen(function* () {
      const notes = [started(0, "a"), said(1, 1), heard(2, 1)]
      expect(yield* Lines.decodeLines(life(...notes))).toEqual({ node: "a", notes })
    }))

  it.effect("of a killed process end with a stop, without the unfinished line", () =>
    Effect.gen(function* () {
      const killed = life(started(0, "a"), said(1, 1)).slice(0, -10)
      const notes = yield* decode(killed + life(started(5, "a")) + `{"_tag":"Sta`)
      expect(notes).toEqual([started(0, "a"), { _tag: "Stopped", at: 0, node: "a" }, started(5, "a")])
    }))

  it.effect.each<readonly [string, string]>([
    [`${life()}nonsense\n${Lines.lineOf(started(0, "a"))}`, "line 2: it is not JSON"],
    [`${life()}{"_tag":"Began"}\n${Lines.lineOf(started(0, "a"))}`, "line 2: "],
    [life(started(8.65e15, "a")), `line 2: "at" is 8650000000000000, which is not a date`],
    [life() + Lines.headOf("b"), `line 2: it is from node "b", but earlier lines are from "a"`],
    [life().replace("1", "9"), "it is of version 9"],
    [`${life()}${"[".repeat(501)}${"]".repeat(501)}`, "line 2: its data is nested more than 500 levels deep"],
  ])("are refused if a line is invalid: %j", ([text, problem]) =>
    Effect.gen(function* () {
      const refused = yield* Effect.result(decode(text))
      expect(Result.isFailure(refused) && refused.failure.message).toContain(problem)
    }))
})
