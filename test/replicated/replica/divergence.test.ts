import { Schema } from "effect"
import { RpcGroup } from "effect/rpc"
import { describe, expect, it } from "vitest"
import { ReplicatedService } from "../../../src/mod.ts"
import { NodeId } from "../../../src/model/NodeId.ts"
import { Checkpoints, Comparison } from "../../../src/replicated/replica/peers/divergence.ts"
import type { Checkpoint, ServiceDigest } from "../../../src/replicated/wire/Status.ts"
import { Bench } from "../Bench.ts"

const ids = (names: string) => Array.from(names, (name) => NodeId.make(name))

/** Checkpoints at slots 10, 20, …, with these changes to a service's digests. */
const at = (...changes: Array<Partial<ServiceDigest>>): Array<Checkpoint> =>
  changes.map((change, index) => ({
    from: 10 * index,
    end: 10 * index + 10,
    log: { since: 0, digest: index },
    services: [{ name: "Shop", schemas: 1, state: index, outputs: 0, ...change }],
  }))

const same = at({}, {})
const odd = (state: number) => at({}, { state })

/** The comparison of node a. */
const comparing = (members = "abc", listed = members) => {
  const comparison = new Comparison(NodeId.make("a"))
  return {
    pairs: () => comparison.divergences.map(({ nodes }) => nodes.join("")),
    hear: (heard: Record<string, Array<Checkpoint>>, { run = "first", nodes = listed } = {}) =>
      comparison.compare(
        new Map(
          Object.entries(heard).map((
            [node, checkpoints],
          ) => [NodeId.make(node), { run: node === "a" ? "own" : run, checkpoints }]),
        ),
        ids(members),
        ids(nodes),
      ),
  }
}

describe("A replica whose code has another initial state than the majority's", () => {
  const outvotedAfter = (batches: number) => {
    const heard = ids("abc").map((node) => {
      const initial = node === "a" ? 1 : 0
      const bench = Bench.ofCommands(
        ReplicatedService.make("Idle", { rpcs: RpcGroup.make(), state: Schema.Int, initial, handlers: {} }),
      )
      for (let count = 0; count < batches; count++) bench.apply()
      return [node, { run: node, checkpoints: new Checkpoints(bench.machine).latest }] as const
    })
    return new Comparison(NodeId.make("a")).compare(new Map(heard), ids("abc"), ids("abc"))
  }

  it("goes on while the log has no batch, since the leader's state may yet replace its own", () => {
    expect(outvotedAfter(0)).toBeUndefined()
  })

  it("stops once the log turns out to hold commands", () => {
    expect(outvotedAfter(1)).toMatchObject({ service: "Idle" })
  })
})

describe("A replica", () => {
  it("stops if a majority agrees against it, and names the slots since they last agreed", () => {
    expect(comparing().hear({ a: odd(7), b: same, c: same })).toEqual({
      majority: ["b", "c"],
      service: "Shop",
      from: 10,
      end: 20,
    })
  })

  it("compares its state with nodes that are too old to send a digest of its Schema", () => {
    expect(comparing().hear({ a: at({ stateSchema: 5, state: 7 }), b: same, c: same })?.service).toBe("Shop")
  })

  it("stops for other outputs, and for another log", () => {
    expect(comparing().hear({ a: at({ outputs: 1 }, {}), b: same, c: same })).toMatchObject({ from: 0, end: 10 })
    const split = same.map((checkpoint) => ({ ...checkpoint, log: { since: 0, digest: 9 } }))
    expect(comparing().hear({ a: split, b: same, c: same })).toMatchObject({ service: null })
  })

  it.each<[string, string, string, Record<string, Array<Checkpoint>>, Array<string>]>([
    ["it is in the majority", "abc", "abc", { a: same, b: same, c: odd(7) }, ["ac", "bc"]],
    ["all differ", "abc", "abc", { a: odd(7), b: odd(8), c: odd(9) }, ["ab", "ac", "bc"]],
    ["the third is away", "abc", "abc", { a: odd(7), b: same }, ["ab"]],
    ["two of four agree", "abcd", "abcd", { a: odd(7), b: same, c: same }, ["ab", "ac"]],
    ["only a learner makes the majority", "abc", "abcd", { a: odd(7), b: same, d: same }, ["ab", "ad"]],
  ])("warns and goes on if %s", (_, members, listed, heard, expected) => {
    const { hear, pairs } = comparing(members, listed)
    expect(hear(heard)).toBeUndefined()
    expect(pairs()).toEqual(expected)
  })

  it("goes on if the others agree now, but have differed before", () => {
    const { hear } = comparing()
    hear({ a: at({ outputs: 1 }), b: at({ outputs: 1 }), c: at({ outputs: 2 }) })
    const later = (outputs: number) => at({}, { outputs }).slice(1)
    expect(hear({ a: later(3), b: later(4), c: later(4) })).toBeUndefined()
  })

  it.each<[string, Array<Checkpoint>]>([
    ["other Schemas", at({ schemas: 2, state: 7, outputs: 7 })],
    ["a state whose digest is unknown", at({ state: null })],
    ["outputs since another slot", at({ outputs: 7 }).map((checkpoint) => ({ ...checkpoint, from: 5 }))],
    ["other slots", odd(7).map((checkpoint) => ({ ...checkpoint, end: checkpoint.end + 1 }))],
    [
      "a log that it has counted from elsewhere",
      same.map((checkpoint) => ({ ...checkpoint, log: { since: 3, digest: 9 } })),
    ],
  ])("sees no difference in %s", (_, own) => {
    const { hear, pairs } = comparing()
    expect(hear({ a: own, b: same, c: same })).toBeUndefined()
    expect(pairs()).toEqual([])
  })

  it("keeps a warning while the other node is away, until it comes back or is removed", () => {
    const { hear, pairs } = comparing()
    hear({ a: same, b: odd(7), c: odd(8) })
    hear({ a: same })
    expect(pairs()).toEqual(["ab", "ac", "bc"])
    hear({ a: same, b: same }, { run: "second" })
    expect(pairs()).toEqual(["ac"])
    hear({ a: same }, { nodes: "ab" })
    expect(pairs()).toEqual([])
  })
})
