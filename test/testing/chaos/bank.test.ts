/** The bank of chaos, on two clusters in this process. */
import { describe, expect, it } from "@effect/vitest"
import { Context, Effect, Layer, Random } from "effect"
import { ReplicatedClient, type ReplicatedClientService } from "../../../src/replicated/mod.ts"
import * as Wire from "../../../src/replicated/wire/transactions.ts"
import { Addresses, clustersOf } from "../../../src/testing/chaos/Addresses.ts"
import * as BankLoad from "../../../src/testing/chaos/BankLoad.ts"
import {
  accounts,
  branches,
  type Evidence,
  judge,
  openingBalance,
  type Ordered,
  receiptOf,
} from "../../../src/testing/chaos/BankLoad.ts"
import { drawAcross, ofBuiltIn, refusal } from "../../../src/testing/chaos/draw.ts"
import { TestCluster } from "../../../src/testing/mod.ts"

/** Lets clients work for some seconds of virtual time, and returns the verdict. */
const banked = (seconds: number, wrap: (client: ReplicatedClientService) => ReplicatedClientService) =>
  Effect.gen(function* () {
    const paris = wrap(yield* ReplicatedClient)
    const tokyo = wrap(Context.get((yield* TestCluster).other("tokyo"), ReplicatedClient))
    const violations: Array<string> = []
    const load = yield* BankLoad.start({
      clients: 2,
      connect: ([url]) => Layer.succeed(ReplicatedClient, url === "paris" ? paris : tokyo),
      urlsOf: (name) => ({ all: [name], correct: [name], alone: [] }),
      limits: { withinMs: 10_000, maxMs: 10_000, overloadedMs: () => 0 },
      violated: (violation) => violations.push(violation),
    })
    yield* Effect.sleep(seconds * 1000)
    yield* load.stop
    const verdict = yield* load.judge
    return { ...verdict, violations: [...violations, ...verdict.violations] }
  }).pipe(Effect.scoped, Effect.provide(TestCluster.layer({ others: { tokyo: {} } })))

/** A planted fault: the commit names no other cluster, so the home forgets it before they have heard of it. */
const forgetful = (client: ReplicatedClientService): ReplicatedClientService => ({
  ...client,
  call: (called) => {
    if (called.service !== Wire.service || called.procedure !== "Order") return client.call(called)
    const text = JSON.stringify(called.payload, (key, value) => key === "others" ? [] : value)
    return client.call({ ...called, payload: JSON.parse(text) })
  },
})

describe("The clients of the bank", () => {
  it.effect("find nothing wrong with correct clusters, although one of them goes away in a transfer", () =>
    Effect.gen(function* () {
      const { holds, undecided, violations } = yield* banked(1, (client) => client)
      expect([violations, undecided]).toEqual([[], []])
      expect(holds).toContain("no transaction stays open; 1 client went away in the middle of one")
    }))

  it.effect("find torn transfers and a wrong total if a home does not tell the other cluster", () =>
    Effect.gen(function* () {
      const { violations } = yield* banked(1, forgetful)
      expect(violations.map((violation) => violation.split(":")[0])).toEqual(expect.arrayContaining(["total", "torn"]))
    }))
})

describe("The verdict on the bank", () => {
  const [from, to] = [{ branch: "paris", name: "paris/0" }, { branch: "tokyo", name: "tokyo/0" }] as const
  const transfer: Ordered = { id: 1, from, to, amount: 10, told: "committed", isAbandoned: false }
  const after = (moved: number) => ({
    ...Object.fromEntries(accounts.map(({ name }) => [name, openingBalance])),
    [from.name]: openingBalance - moved,
    [to.name]: openingBalance + moved,
  })
  const whole = { balances: after(10), receipts: new Set([receiptOf(transfer, from), receiptOf(transfer, to)]) }
  const untouched = { balances: after(0), receipts: new Set<string>() }
  const audits = [{ seenBy: "an audit", balances: after(0) }]
  const sound: Evidence = { transfers: [transfer], audits, open: [], books: whole }
  const unknown = [{ ...transfer, told: "unknown" } as const]

  it.each<readonly [string, Partial<Evidence>, ReadonlyArray<string>]>([
    ["a whole transfer", {}, []],
    ["an unknown transfer that is whole", { transfers: unknown }, []],
    ["an unknown transfer that is absent", { transfers: unknown, books: untouched }, []],
    ["an acknowledged transfer that is absent", { books: untouched }, ["lost"]],
    ["a failed transfer that is there", { transfers: [{ ...transfer, told: "failed" }] }, ["not rolled back"]],
    ["a transfer that ran twice", { books: { ...whole, balances: after(20) } }, ["balance", "balance"]],
    ["a negative balance", { audits: [{ seenBy: "an audit", balances: after(101) }] }, ["overdraft"]],
    ["a transaction that stays open", { open: ["x.1"] }, ["still open"]],
  ])("judges %s", (_, evidence, expected) => {
    expect(judge({ ...sound, ...evidence }).violations.map((violation) => violation.split(":")[0])).toEqual(expected)
  })

  it("claims nothing that it has not seen", () => {
    const { holds, undecided } = judge({ transfers: [], audits: [], open: [], books: "no answer" })
    expect(holds).toEqual([expect.stringMatching(/^no transaction stays open/)])
    expect(undecided).toHaveLength(3)
  })
})

describe("Two live clusters", () => {
  const clusters = clustersOf(branches, 3)

  it.effect("suffer faults within each one and between them", () =>
    Effect.gen(function* () {
      const { faulty, strikes } = yield* Random.withSeed(drawAcross(clusters, 900_000, ofBuiltIn), 1)
      expect(faulty.join()).toMatch(/^[abc],[def]$/)
      expect(strikes.flatMap(({ fault }) => refusal(fault) ?? [])).toEqual([])
      const crashed = strikes.flatMap(({ fault }) => fault._tag === "Crash" ? [fault.node] : [])
      expect([...new Set(crashed)].sort().join("")).toBe("abcdef")
      const partitions = strikes.flatMap(({ fault }) => fault._tag === "Partition" ? [fault.groups] : [])
      expect(partitions).toContainEqual(clusters.map(({ nodes }) => nodes))
      for (const groups of partitions) {
        const isWhole = clusters.map(({ nodes }) => groups.some((group) => nodes.every((node) => group.includes(node))))
        expect(isWhole).toContain(true)
      }
    }))

  it("reach each other only through proxies", () => {
    const addresses = new Addresses(clusters, [], 100)
    const settings = addresses.nodes.map((node) => addresses.settingsOf(node))
    expect(settings[0]).toEqual({
      SYNOD_NODE: "a",
      SYNOD_CLUSTER: "paris",
      SYNOD_MEMBERS: "a=127.0.0.1:100:101,b=127.0.0.1:112:103,c=127.0.0.1:113:105",
      SYNOD_CLUSTERS: "tokyo=127.0.0.1:114,127.0.0.1:115,127.0.0.1:116",
    })
    expect(addresses.count).toBe(6 * 2 + 6 * 5)
  })
})
