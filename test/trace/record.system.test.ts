/** The trace of a simulation: how messages are matched, and what can be read back. */
import { describe, expect, it } from "@effect/vitest"
import { Effect, Result } from "effect"
import * as Address from "../../src/model/Address.ts"
import { NodeId } from "../../src/model/NodeId.ts"
import { toJson } from "../../src/trace/json.ts"
import { fromEntries, ShiViz, Trace } from "../../src/trace/mod.ts"
import { pictureOf } from "../../src/trace/page/picture.ts"
import { badDay } from "./days.ts"

const seeds = [1, 2, 3, 4, 5]
const traceOf = (seed: number) => Effect.map(badDay(seed, 1500), (entries) => fromEntries(entries, { title: "A day" }))
const whole: Trace.Trace = {
  format: "synod-trace",
  version: 1,
  title: "",
  clock: "virtual",
  nodes: ["a"],
  events: [{ _tag: "Started", at: 0, node: "a" }],
}
const [a, b] = [Address.make(NodeId.make("a"), "R"), Address.make(NodeId.make("b"), "R")]

describe("fromEntries", () => {
  it.effect("matches each message that arrives or is lost with one sent before, with the same sender, receiver and content", () =>
    Effect.gen(function* () {
      for (const seed of seeds) {
        const entries = yield* badDay(seed, 1500)
        const { events } = fromEntries(entries, { title: "A day" })
        const sent = new Map<number, Trace.Trace["events"][number]>()
        const fates = { Received: 0, Lost: 0 }
        // A state that has not changed is recorded, but not in the trace.
        const told = entries.filter(({ event }) => event._tag === "Received" || event._tag === "Lost")
        let index = 0
        for (const event of events) {
          if (event._tag === "Sent") sent.set(event.id, event)
          if (event._tag !== "Received" && event._tag !== "Lost") continue
          const { event: own } = told[index++] ?? {}
          if (own?._tag !== "Received" && own?._tag !== "Lost") throw new Error("the event is in another order")
          const { from, to } = event
          expect(sent.get(event.id ?? -1), `seed ${seed}`).toMatchObject({ from, to, message: toJson(own.message) })
          fates[event._tag]++
        }
        expect(Math.min(fates.Received, fates.Lost), `seed ${seed}`).toBeGreaterThan(20)
      }
    }))

  it.effect("contains each role's state at every step, and shows when nodes were down", () =>
    Effect.gen(function* () {
      for (const seed of seeds) {
        const entries = yield* badDay(seed, 1500)
        const { isUp, tracks } = pictureOf(fromEntries(entries, { title: "A day" }))
        const last = new Map(
          entries.flatMap(({ event }) =>
            event._tag === "Changed" ? [[Address.format(event.self), toJson(event.state)]] : []
          ),
        )
        for (const [place, { versions }] of tracks) {
          expect(versions.at(-1)?.state, `seed ${seed}`).toEqual(last.get(place))
        }
        expect([...isUp.values()].flat().some(({ is }) => !is), `seed ${seed}`).toBe(true)
      }
    }))

  it("puts the lanes in the order of the members, and other nodes after them", () => {
    const entries = ["a", "z", "c", "b"].map((node) =>
      ({ atMs: 0, event: { _tag: "Started", node: NodeId.make(node) } }) as const
    )
    expect(fromEntries(entries, { title: "", members: ["z", "b"] }).nodes).toEqual(["z", "b", "a", "c"])
  })

  it("faults begin and end when the network says so", () => {
    const began = { _tag: "FaultBegan", fault: "p", label: "parted", nodes: [a.node] } as const
    const ended = { _tag: "FaultEnded", fault: "p" } as const
    const entries = [{ atMs: 1, event: began }, { atMs: 2, event: ended }, { atMs: 3, event: began }]
    const nodes = ["a"]
    expect(fromEntries(entries, { title: "" }).faults).toEqual([
      { label: "parted", nodes, from: 1, to: 2 },
      { label: "parted", nodes, from: 3 },
    ])
  })

  it("a message that arrives again is a duplicate of the earlier one", () => {
    const sent = { _tag: "Sent", from: a, to: b, message: { n: 1 } } as const
    const received = { ...sent, _tag: "Received" } as const
    const other = { ...received, message: { n: 2 } }
    const events = [sent, received, received, other].map((event, atMs) => ({ atMs, event }))
    expect(fromEntries(events, { title: "" }).events).toMatchObject([{ id: 1 }, { id: 1 }, { id: 1 }, {
      message: { n: 2 },
    }])
  })
})

describe("Trace", () => {
  it.effect("is read as it was written", () =>
    Effect.gen(function* () {
      const trace = yield* traceOf(1)
      expect(yield* Trace.decode(Trace.encode(trace))).toEqual(trace)
    }))

  it.effect.each<readonly [string, string]>([
    ["{", "it is not JSON"],
    ["[]", `its "format" is undefined, not "synod-trace"`],
    [JSON.stringify({ ...whole, version: 7 }), "it is of version 7, and this program reads version 1"],
    [JSON.stringify({ ...whole, clock: "sand" }), `["clock"]`],
    [JSON.stringify({ ...whole, events: [{ _tag: "Began", at: 0 }] }), `["events"][0]`],
    [JSON.stringify({ ...whole, nodes: [] }), `event 0 (Started) names the node "a", which "nodes" does not list`],
    [
      JSON.stringify({ ...whole, events: [{ _tag: "Received", at: 0, id: 3, from: "R@a", to: "R@a" }] }),
      "event 0 (Received) has the id 3, but no earlier message has it",
    ],
    [JSON.stringify({ ...whole, nodes: ["a", "a"] }), `the node "a" is listed twice`],
    [
      JSON.stringify({
        ...whole,
        events: [
          { _tag: "Sent", at: 0, id: 3, from: "R@a", to: "Q@a", message: 1 },
          { _tag: "Received", at: 0, id: 3, from: "Q@a", to: "R@a" },
        ],
      }),
      "event 1 (Received) has the id 3, which belongs to a message from R@a to Q@a",
    ],
    [
      JSON.stringify({
        ...whole,
        operations: [1, 1].map((id) => ({ id, client: "c", label: "get", invokedAt: 0, outcome: "unknown" })),
      }),
      "two operations have the id 1",
    ],
    [
      JSON.stringify({ ...whole, events: [...whole.events, { _tag: "Stopped", at: -1, node: "a" }] }),
      "event 1 (Stopped) is at -1, but the event before it is at 0",
    ],
  ])("refuses an invalid trace: %s", ([text, problem]) =>
    Effect.gen(function* () {
      const refused = yield* Effect.result(Trace.decode(text))
      expect(Result.isFailure(refused) && refused.failure.message).toContain(problem)
    }))

  it.effect("refuses data nested too deeply for a page", () =>
    Effect.gen(function* () {
      const event = { _tag: "Emitted", at: 0, self: "R@a", event: "deep" } as const
      const deep = (levels: number) =>
        Trace.decode(
          JSON.stringify({ ...whole, events: [event] }).replace('"deep"', "[".repeat(levels) + "]".repeat(levels)),
        )
      expect(ShiViz.format(yield* deep(400))).toContain("[[[[")
      const refused = yield* Effect.result(deep(50_000))
      expect(Result.isFailure(refused) && refused.failure.message).toContain(
        "its data is nested more than 500 levels deep",
      )
    }))
})

describe("a trace's size", () => {
  it("does not count the environment as a node", () => {
    const nodes = ["a", "environment"]
    expect(Trace.sizeOf({ ...whole, nodes, events: [] })).toEqual(["1 node", "0 events"])
    expect(Trace.sizeOf({ ...whole, nodes: ["a", "b"], events: [{ _tag: "Started", at: 0, node: "a" }] }))
      .toEqual(["2 nodes", "1 event"])
  })
})

describe("the tracks of a picture", () => {
  it("have the same order on all nodes", () => {
    const acted = ["R@a", "Q@a", "Q@b", "R@b"].map((self) => ({ _tag: "Acted", at: 0, self, action: "" }) as const)
    const { tracks } = pictureOf({ ...whole, nodes: ["b", "a"], events: acted })
    expect([...tracks.keys()]).toEqual(["R@b", "Q@b", "R@a", "Q@a"])
  })
})

describe("the steps of a picture", () => {
  it("group simultaneous events in virtual time, and separate later ones", () => {
    const sent = { _tag: "Sent", from: "R@a", to: "R@a", message: 1 } as const
    const { steps } = pictureOf({
      ...whole,
      events: [{ _tag: "Started", at: 0, node: "a" }, { ...sent, id: 1, at: 0 }, { ...sent, id: 2, at: 5 }],
    })
    expect(steps.map(({ at, events }) => [at, events.length])).toEqual([[0, 2], [5, 1]])
  })
})

describe("ShiViz.format", () => {
  it("keeps each event on one line, whatever its text", () => {
    const mode = "a\nb\rc\u2028d\u2029e"
    const [header = "", , ...lines] = ShiViz.format({
      ...whole,
      events: [{ _tag: "Became", at: 0, self: "R@a", mode }],
    }).split("\n")
    expect([...lines.join("\n").matchAll(new RegExp(header, "g"))].map(({ groups }) => groups?.event))
      .toEqual(["R@a becomes a b c d e"])
  })

  it.effect("gives each event a vector clock above those of its causes (Fidge 1988, Mattern 1989)", () =>
    Effect.gen(function* () {
      const trace = yield* traceOf(1)
      const [header = "", delimiter, ...lines] = ShiViz.format(trace).split("\n")
      expect(delimiter).toBe("")
      const found = [...lines.join("\n").matchAll(new RegExp(header, "g"))]
      const clocks = found.map(({ groups = {} }) => {
        const clock: { readonly [node: string]: number } = JSON.parse(groups.clock ?? "")
        return { host: groups.host ?? "", clock }
      })
      expect(clocks).toHaveLength(trace.events.length)
      const own = new Map<string, number>()
      const sent = new Map<number, { readonly [node: string]: number }>()
      for (const [index, event] of trace.events.entries()) {
        const { clock, host } = clocks[index] ?? { clock: {}, host: "" }
        expect(clock[host]).toBe((own.get(host) ?? 0) + 1)
        own.set(host, clock[host] ?? 0)
        if (event._tag === "Sent") sent.set(event.id, clock)
        const cause = event._tag === "Received" ? sent.get(event.id ?? -1) ?? {} : {}
        for (const [node, time] of Object.entries(cause)) expect(clock[node] ?? 0).toBeGreaterThanOrEqual(time)
      }
    }))
})
