import * as NodeFileSystem from "@effect/platform-node-shared/NodeFileSystem"
import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { sequencer } from "../../../examples/fixed-sequencer.ts"
import { Protocols } from "../../../src/cli/protocols.ts"
import { multiPaxos, variant } from "../../../src/protocols/multipaxos/mod.ts"
import { paxos } from "../../../src/protocols/paxos/mod.ts"
import type { Protocol } from "../../../src/protocols/Protocol.ts"
import * as Compare from "../../../src/testing/compare/Compare.ts"
import { marked } from "../../../src/testing/compare/report/marks.ts"
import { safetyOf } from "../../../src/testing/compare/safety.ts"
import { threeRegions } from "../../../src/testing/compare/Topology.ts"

const hasty = variant({
  name: "hasty",
  rules: ({ quorums }) => ({ quorums: { ...quorums, phase2: 1 }, chooses: (nodes) => nodes.length >= 1 }),
})

it("every ready-made protocol is checked", () => {
  expect(Effect.runSync(Protocols).map(safetyOf).filter(({ verdict }) => verdict !== "checked")).toEqual([])
})

it.each<[string, string, Protocol]>([
  ["a ready-made protocol under another name", "checked", { ...multiPaxos, name: "mine" }],
  ["another protocol under a ready-made name", "unchecked", { ...sequencer, name: "chain" }],
  ["a variant whose quorums meet", "unchecked", variant({ name: "multi-paxos", rules: () => ({}) })],
  ["a protocol with bolder claims", "unchecked", { ...paxos, disksThatMayBeLost: () => 1 }],
  [
    "a variant whose rule throws",
    "unchecked",
    variant({ name: "odd", rules: () => ({ elects: () => JSON.parse("") }) }),
  ],
  ["a variant whose quorums do not meet", "unsafe", hasty],
])("%s is %s", (_, verdict, protocol) => expect(safetyOf(protocol).verdict).toBe(verdict))

it.effect("text and page mark every mention, and the JSON has the verdicts beside the plain names", () =>
  Effect.gen(function* () {
    const protocols = [hasty, multiPaxos, { ...paxos, name: "bold", disksThatMayBeLost: () => 1 }]
    const comparison = yield* Compare.run({ protocols, regions: threeRegions, quick: true })
    for (const shown of [Compare.text(comparison), Compare.page(comparison)]) {
      const words = shown.replace(/\s+/g, " ")
      expect(words.match(/.{0,30}(?<!--protocol )(hasty(?! (\[|is )unsafe)|bold(?! (\[|is )unchecked))/g)).toBeNull()
      expect(words).toContain("bold [unchecked] loses to hasty [unsafe]")
      expect(words).toMatch(/can choose, so a leader may miss what was chosen.*synod check --protocol hasty/)
      expect(words).not.toContain("multi-paxos [")
    }
    const { safety, sections } = JSON.parse(Compare.json(comparison)).suites[0].report
    expect(safety).toMatchObject([{ protocol: "hasty", verdict: "unsafe" }, { verdict: "checked" }, {
      verdict: "unchecked",
    }])
    expect(sections[0].table.rows[0][0]).toBe("hasty")
  }).pipe(Effect.provide(NodeFileSystem.layer)))

it("marks no region, longer name or common word that looks like the name", () => {
  const columns = [{ title: "protocol" }, { title: "leader" }]
  const rows = [["leader", "leader"], ["leader (2)", "x"]]
  const section = { title: "", measured: "", table: { columns, rows }, notes: ["The leader is in Ohio."] }
  expect(marked(section, [{ ...hasty, name: "leader" }, { ...paxos, name: "leader (2)" }].map(safetyOf))).toMatchObject(
    {
      table: { columns, rows: [["leader [unsafe]", "leader"], ["leader (2)", "x"]] },
      notes: section.notes,
    },
  )
})
