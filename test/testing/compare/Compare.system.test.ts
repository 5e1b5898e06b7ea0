import * as NodeFileSystem from "@effect/platform-node-shared/NodeFileSystem"
import { describe, expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { sequencer } from "../../../examples/fixed-sequencer.ts"
import * as ConsensusProtocol from "../../../src/protocols/consensus/ConsensusProtocol.ts"
import { multiPaxos, variant } from "../../../src/protocols/multipaxos/mod.ts"
import { paxos } from "../../../src/protocols/paxos/mod.ts"
import { pbft } from "../../../src/protocols/pbft/mod.ts"
import type { Protocol } from "../../../src/protocols/Protocol.ts"
import { viewstamped } from "../../../src/protocols/viewstamped/mod.ts"
import { Role, send } from "../../../src/role/mod.ts"
import * as Compare from "../../../src/testing/compare/Compare.ts"
import { crossing } from "../../../src/testing/compare/sections.ts"
import { casPaxos, chain, fastPaxos } from "../../../src/variants/mod.ts"

const regions: Compare.Topology = {
  name: "3 regions",
  source: "Made up.",
  regions: ["ohio", "dublin", "mumbai"],
  roundTripMs: [[0, 80, 200], [80, 0, 120], [200, 120, 0]],
}

const compare = (protocols: ReadonlyArray<Protocol>, options: Partial<Compare.Options> = {}) =>
  Effect.provide(Compare.run({ protocols, regions, quick: true, ...options }), NodeFileSystem.layer)

const sectionOf = ({ sections }: Compare.Comparison, title: string) => sections.find((one) => one.title.includes(title))

const rowsOf = (comparison: Compare.Comparison, title: string) => sectionOf(comparison, title)?.table.rows

it.effect("counts round trips, messages and syncs for a protocol of each kind", () =>
  Effect.gen(function* () {
    const comparison = yield* compare([paxos, multiPaxos, casPaxos])
    expect(rowsOf(comparison, "Round trips")).toEqual([
      ["paxos", "any node", 2, null, 12, 7],
      ["multi-paxos", "the leader", 1, null, 6, 3],
      ["multi-paxos", "a follower", 2, null, 8, 3],
      ["caspaxos", "any node", 2, null, 8, 7],
    ])
    expect(comparison).toMatchObject({ failed: [], notes: [] })
  }))

it.effect("a Byzantine fault tolerant protocol is counted on the least cluster that it claims, and the report says so", () =>
  Effect.gen(function* () {
    const comparison = yield* compare([pbft])
    expect(rowsOf(comparison, "Round trips")).toEqual([
      ["pbft", "the leader", 1.5, null, 24, 12],
      ["pbft", "a follower", 2, null, 25, 12],
    ])
    expect(comparison.notes).toContain(
      "pbft tolerates Byzantine faults, so it runs on 4 nodes where the others have 3.",
    )
  }))

describe("the leader", () => {
  it.effect("is in the first region, the report names the best one, and conflicts are measured there", () =>
    Effect.gen(function* () {
      const comparison = yield* compare([multiPaxos])
      expect(rowsOf(comparison, "Between regions")?.map((row) => row[2])).toEqual([80, 160, 280])
      expect(rowsOf(comparison, "best place")).toEqual([
        ["3 regions", "multi-paxos", "dublin", expect.closeTo(440 / 3), 200, expect.closeTo(520 / 3)],
      ])
      expect(rowsOf(comparison, "conflicts")?.[0]?.[2]).toBe("dublin")
    }))

  it.effect("is where the user puts it, whichever member the protocol claims to lead first", () =>
    Effect.gen(function* () {
      const comparison = yield* compare([multiPaxos, viewstamped], { leader: "Mumbai" })
      expect(rowsOf(comparison, "Between regions")?.map((row) => row.slice(1))).toEqual([
        ["ohio", 320, 320],
        ["dublin", 240, 240],
        ["mumbai", 120, 120],
      ])
      expect(rowsOf(comparison, "conflicts")?.map((row) => row[2])).toEqual(["mumbai", "mumbai"])
    }))
})

it.effect("members stay in their regions wherever an elected leader is", () =>
  Effect.gen(function* () {
    const hub = variant({
      name: "hub",
      rules: () => ({ chooses: (nodes, [first]) => nodes.length > 1 && nodes.some((node) => node === first) }),
    })
    const comparison = yield* compare([hub], { leader: "mumbai" })
    // The leader waits for the first member, in Ohio.
    expect(rowsOf(comparison, "Between regions")?.[2]).toEqual(["3 regions", "mumbai", 200])
  }))

it.effect("the page gives a protocol one colour in all plots, and names those that are left out above them", () =>
  Effect.gen(function* () {
    const large = { ...paxos, name: "large", sizes: { least: 4, most: 4 } }
    const page = Compare.page(yield* compare([paxos, multiPaxos, viewstamped, chain, large]))
    const legends = Array.from(page.matchAll(/--series: ([^"]+)">(paxos|multi-paxos|chain)\b/g))
    expect(new Set(legends.map(([, color, name]) => `${name} ${color}`)).size).toBe(3)
    expect(new Set(legends.map(([, color]) => color)).size).toBe(3)
    expect(page.split("<section>")[0]).toContain("large is left out")
  }))

it.effect("a chain takes the way through all regions, and no heartbeat cuts it short", () =>
  Effect.gen(function* () {
    const comparison = yield* compare([chain], { leader: "dublin" })
    expect(rowsOf(comparison, "Between regions")?.map((row) => row[2])).toEqual([280, 200, 320])
  }))

it.effect("a log whose first member always leads is placed in every region, although it claims elections", () =>
  Effect.gen(function* () {
    const comparison = yield* compare([{ ...sequencer, firstLeader: "elected" }], { leader: "dublin" })
    expect(rowsOf(comparison, "Between regions")?.map((row) => row[2])).toEqual([160, 80, 200])
  }))

describe("a protocol is left out with the reason, and the others are shown, if it", () => {
  const stuck = ConsensusProtocol.make({
    name: "odd",
    makeRoles: (options) => paxos.makeRoles({ ...options, quorums: { phase1: 4, phase2: 4 } }),
  })
  const { Decided, Learn, Propose } = ConsensusProtocol
  /** One role that answers a proposal in this way. */
  const alone = (onPropose: () => void) =>
    ConsensusProtocol.make({
      name: "odd",
      makeRoles: () => [
        Role.make("Odd", {
          receives: [Propose, Learn],
          sends: [Decided, Propose],
          state: {},
          durable: [],
          initial: () => ({}),
          on: {
            Learn: Role.ignore,
            *Propose(state, message, { self }) {
              onPropose()
              yield* send(self, message)
              return state
            },
          },
        }),
      ],
    })
  const broken = ConsensusProtocol.make({ name: "odd", makeRoles: () => [] })

  it.effect.each<[string, Protocol, string]>([
    [
      "needs too many nodes",
      { ...paxos, name: "odd", sizes: { least: 16, most: 16 } },
      "exactly 16 members, not with 3",
    ],
    ["never commits", stuck, "a command was never committed"],
    ["throws", alone(() => JSON.parse("{")), "crashed; restarting it from its durable state: "],
    ["talks to itself for ever", alone(() => {}), "without end while no time passes"],
    ["cannot start", broken, "no role receives the clients' Propose"],
    ["claims the wrong first leader", { ...viewstamped, name: "odd", firstLeader: 0 }, "its claim firstLeader"],
  ])("%s", ([, protocol, reason]) =>
    Effect.gen(function* () {
      const comparison = yield* compare([protocol, multiPaxos])
      expect(comparison.failed).toEqual(["odd"])
      expect(comparison.notes).toEqual([expect.stringContaining("odd is left out (3 nodes, 3 regions): ")])
      expect(comparison.notes[0]).toContain(reason)
      expect(rowsOf(comparison, "Round trips")?.map(([name]) => name)).toEqual(["multi-paxos", "multi-paxos"])
    }))
})

describe("conflicts", () => {
  it.effect("Fast Paxos beats Multi-Paxos on five regions only while few commands conflict", () =>
    Effect.gen(function* () {
      const section = sectionOf(yield* compare([multiPaxos, fastPaxos], { regions: undefined }), "conflicts")
      const [log, fast] = section?.table.rows.filter(([network]) => network === "5 regions") ?? []
      expect(log?.slice(3)).toEqual([236, 236, 236, 236, 236, 236])
      // The mean round trip to the farthest of the nearest four.
      expect(fast?.[3]).toBe(226.1)
      expect(section?.notes).toEqual(expect.arrayContaining([
        "fast-paxos loses to multi-paxos even without conflicts (3 regions).",
        expect.stringMatching(/^fast-paxos loses to multi-paxos once more than \d% of commands conflict \(5 regions/),
      ]))
    }))

  it.each([
    [80, 160, "a loses to b once more than 25% of commands conflict"],
    [120, 40, "a beats b once more than 25% of commands conflict"],
    [100, 160, "a loses to b as soon as any commands conflict"],
    [100, 100, "a is as fast as b at every rate"],
    [80, 100, "a never loses to b"],
    [120, 160, "a loses to b even without conflicts"],
  ])("a line from %d to %d ms against a steady 100: %s", (aloneMs, conflictingMs, sentence) => {
    expect(crossing({ name: "a", aloneMs, conflictingMs }, { name: "b", aloneMs: 100, conflictingMs: 100 })).toBe(
      sentence,
    )
  })
})

it.effect("names of regions stay text in the page, and keep their columns in the terminal", () =>
  Effect.gen(function* () {
    const names = ["<script>`x`</script>", '東京 | $& "a"', "&amp;"]
    const comparison = yield* compare([multiPaxos], { regions: { ...regions, regions: names } })
    const page = Compare.page(comparison)
    expect(page).not.toMatch(/<script|<code|"a"/)
    for (const name of ["&lt;script&gt;`x`&lt;/script&gt;", "東京 | $&amp; &quot;a&quot;", "&amp;amp;"]) {
      expect(page).toContain(`<td>${name}</td>`)
      expect(page).toContain(`>${name}</text>`)
    }
    expect(Compare.text(comparison)).toContain('| 3 regions | 東京 \\| $& "a"       |')
  }))

it.effect.each<[Partial<Compare.Options>, string]>([
  [{ leader: "paris" }, 'there is no region "paris" for the leader: choose one of "ohio", "dublin", "mumbai"'],
  [{ nodes: 1 }, "from 2 to 15"],
  [{ protocols: [paxos, paxos] }, 'two protocols are named "paxos"'],
  [{ regions: { ...regions, roundTripMs: [[0, 1], [1, 0]] } }, "a row and a column per region"],
])(
  "refuses impossible options: %#",
  ([options, problem]) =>
    Effect.map(Effect.flip(compare([paxos], options)), ({ message }) => expect(message).toContain(problem)),
)
