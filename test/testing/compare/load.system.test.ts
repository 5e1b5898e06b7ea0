/** The report of a comparison under load. Its figures are held to the papers in `papers.system.test.ts`. */
import * as NodeFileSystem from "@effect/platform-node-shared/NodeFileSystem"
import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { sequencer } from "../../../examples/fixed-sequencer.ts"
import type { LogProtocol } from "../../../src/protocols/log/LogProtocol.ts"
import { multiPaxos } from "../../../src/protocols/multipaxos/mod.ts"
import { Overloaded } from "../../../src/protocols/ReplicatedLog.ts"
import * as Compare from "../../../src/testing/compare/Compare.ts"
import { uniform } from "../../../src/testing/compare/Topology.ts"

const load: Compare.LoadOptions = { rates: [60], duration: "500 millis", messageMicros: 0, byteNanos: 0 }

const compare = (options: Partial<Compare.Options>) =>
  Effect.provide(
    Compare.run({ protocols: [multiPaxos], regions: uniform(3, 20), load, ...options }),
    NodeFileSystem.layer,
  )

const rowsOf = ({ sections }: Compare.Comparison, title: string) =>
  sections.find((one) => one.title.includes(title))?.table.rows

/** Multi-Paxos, with another answer to the proposals at some nodes. */
const broken = (answer: Effect.Effect<never, Overloaded>, nodes: RegExp): LogProtocol => ({
  ...multiPaxos,
  name: "broken",
  make: (options) =>
    Effect.map(multiPaxos.make(options), (log) => nodes.test(options.id) ? { ...log, propose: () => answer } : log),
})

it.effect.each([
  { what: "failed", answer: Effect.fail(new Overloaded()), counts: [30, 10, 0] },
  { what: "unanswered", answer: Effect.never, counts: [30, 0, 10] },
])("keeps sending, counts $what commands, and ranks them last", ({ answer, counts }) =>
  Effect.gen(function* () {
    const comparison = yield* compare({ protocols: [broken(answer, /2/)] })
    const figure = expect.any(Number)
    expect(rowsOf(comparison, "throughput")).toEqual([["broken", 60, figure, 40, "∞", figure, "∞", ...counts]])
    expect(comparison.sections[0]?.plots?.map(({ series }) => series[0]?.points.length)).toEqual([1, 0, 1, 0])
  }))

it.effect("fails a protocol that executes nothing, and still writes a marked report", () =>
  Effect.gen(function* () {
    const comparison = yield* compare({ protocols: [broken(Effect.never, /./)] })
    expect(comparison).toMatchObject({ failed: ["broken"], notes: ["broken executed no command at any rate."] })
    expect(Compare.json(comparison)).toContain('"name":"load"')
    expect(Compare.text(comparison)).not.toMatch(/\| broken +\|/)
    expect(Compare.page(comparison).match(/broken \[unchecked\]<\/figcaption>/g)).toHaveLength(6)
    expect(Compare.page(comparison)).not.toMatch(/NaN|Infinity/)
  }))

it.effect("gives the same figures for the same seed, and others for another", () =>
  Effect.gen(function* () {
    const plots = (seed: number) =>
      Effect.map(compare({ load: { ...load, seed } }), ({ sections }) => sections.map(({ plots }) => plots))
    const first = yield* plots(1)
    expect(yield* plots(1)).toEqual(first)
    expect(yield* plots(2)).not.toEqual(first)
  }))

it.effect("names the busiest node, and shows a pause that never ends", () =>
  Effect.gen(function* () {
    const comparison = yield* compare({ protocols: [sequencer], leader: "machine 2" })
    expect(rowsOf(comparison, "busiest")?.[0]?.[2]).toBe("machine 2 (leader)")
    expect(rowsOf(comparison, "crashes")?.[0]?.[1]).toBe("to the end")
  }))

it.effect.each<[Partial<Compare.Options>, string]>([
  [{ load: { rates: [] } }, "there are no rates"],
  [{ load: { rates: [10, NaN] } }, "a rate in commands per second is NaN"],
  [{ load: { rates: [1e6] } }, "the limit at their size is 100,000"],
  [{ load: { commandBytes: 2 ** 20 } }, "the limit at their size is 512"],
  [{ load: { conflictPercent: 101 } }, "give a number from 0 to 100"],
  [{ load: { messageMicros: -1 } }, "the cost of a message in microseconds is -1"],
  [{ load: { batch: 1.5 } }, "give a whole number from 1"],
  [{ load: { duration: 0 } }, "the duration in milliseconds is 0"],
  [{ load: { crash: "Mars" } }, 'no region "Mars" for the crash'],
  [{ nodes: 5 }, "give a table of 5 regions"],
  [{ regions: undefined, nodes: 3, leader: "Sydney" }, 'no region "Sydney" for the leader'],
  [{ live: { directory: "." } }, "load is always simulated"],
])(
  "refuses %j",
  ([options, problem]) =>
    Effect.map(Effect.flip(compare(options)), ({ message }) => expect(message).toContain(problem)),
)

it.effect("without rates, climbs to the knee of the curve and stops just beyond it", () =>
  Effect.gen(function* () {
    const comparison = yield* compare({
      load: { messageMicros: 2000, duration: "2 seconds" },
      regions: uniform(2, 20),
      quick: true,
    })
    const busy = rowsOf(comparison, "busiest")?.map((row) => Number(row[3]))
    expect(busy?.at(-2)).toBeGreaterThan(80)
    expect(busy?.at(-1)).toBeGreaterThan(99)
    expect(Compare.text(comparison)).toMatch(/multi-paxos falls behind at \d{3} commands/)
  }))
