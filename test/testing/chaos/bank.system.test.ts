/** The bank of chaos, on two clusters in this process. */
import { describe, expect, it } from "@effect/vitest"
import { Clock, Context, Deferred, Effect, Layer, Random } from "effect"
import { Unavailable } from "../../../src/replicated/client/errors.ts"
import { ReplicatedClient, type ReplicatedClientService } from "../../../src/replicated/mod.ts"
import * as Wire from "../../../src/replicated/wire/transactions.ts"
import { bankSituations, cities } from "../../../src/testing/builtin/bank/config.ts"
import { bankOf, Ledger, type Outcome } from "../../../src/testing/builtin/bank/Ledger.ts"
import { Situations } from "../../../src/testing/campaign/Situations.ts"
import { Addresses, clustersOf } from "../../../src/testing/chaos/Addresses.ts"
import { drawAcross, ofBuiltIn, refusal } from "../../../src/testing/chaos/draw.ts"
import { startBank } from "../../../src/testing/chaos/workloads.ts"
import { TestCluster } from "../../../src/testing/mod.ts"

const services = [bankOf(...cities)]

/** Lets clients work until an effect has ended, and returns the verdict. */
const banked = (
  end: Effect.Effect<void>,
  wrap: (client: ReplicatedClientService) => ReplicatedClientService,
  seed = 1,
) =>
  Effect.gen(function* () {
    const paris = wrap(yield* ReplicatedClient)
    const tokyo = wrap(Context.get((yield* TestCluster).other("tokyo"), ReplicatedClient))
    const violations: Array<string> = []
    const load = yield* startBank({
      clients: 2,
      connect: ([url]) => Layer.succeed(ReplicatedClient, url === "paris" ? paris : tokyo),
      urlsOf: (name) => ({ all: [name], correct: [name], alone: [] }),
      limits: { withinMs: 10_000, maxMs: 10_000, overloadedMs: () => 0 },
      violated: (violation) => violations.push(violation),
    })
    yield* end
    yield* load.stop
    const verdict = yield* load.judge
    return { ...verdict, violations: [...violations, ...verdict.violations] }
  }).pipe(
    Effect.scoped,
    Random.withSeed(seed),
    Effect.provide(TestCluster.layer({ services, others: { tokyo: { services } } })),
  )

/**
 * A planted fault: the commit of a transaction that pays at another cluster does not name that, so the home forgets it too
 * early. `torn` waits until this has happened once.
 */
const forgetful = () => {
  const [paying, torn] = [new Set<string>(), Deferred.makeUnsafe<void>()]
  const wrap = (client: ReplicatedClientService): ReplicatedClientService => ({
    ...client,
    call: Effect.fnUntraced(function* (called) {
      if (called.service !== Wire.service) return yield* client.call(called)
      if (called.procedure === "Call") {
        const { procedure, ticket } = yield* Effect.orDie(Wire.call().decode(called.payload))
        if (ticket.home !== null && ["Deposit", "Withdraw"].includes(procedure)) paying.add(Wire.nameOf(ticket))
        return yield* client.call(called)
      }
      const { order, to } = yield* Effect.orDie(Wire.addressed().decode(called.payload))
      const isVictim = order._tag === "Commit" && paying.has(Wire.nameOf(order.attempt)) && !Deferred.isDoneUnsafe(torn)
      if (!isVictim) return yield* client.call(called)
      const exit = yield* client.call({
        ...called,
        payload: Wire.addressed().encode({ to, order: { ...order, others: [] } }),
      })
      const isCommitted = exit._tag === "Success" &&
        (yield* Effect.orDie(Wire.receipt().decode(exit.value))).found[0] === "open"
      if (isCommitted) yield* Deferred.succeed(torn, undefined)
      return exit
    }),
  })
  return { wrap, torn: Deferred.await(torn) }
}

describe("The clients of the bank", () => {
  it.effect("find nothing wrong with correct clusters, although one of them goes away in a transfer", () =>
    Effect.gen(function* () {
      for (let seed = 9; seed < 50; seed++) {
        const { holds, undecided, violations } = yield* banked(Effect.sleep("1 second"), (client) => client, seed)
        expect([violations, undecided], `seed ${seed}`).toEqual([[], []])
        if (holds.includes("no transaction stays open; 1 client went away in the middle of one")) return
      }
      expect.fail("no client went away with any seed")
    }))

  it.effect("find torn transfers and a wrong total if a home does not tell the other cluster", () =>
    Effect.gen(function* () {
      const { torn, wrap } = forgetful()
      const { violations } = yield* banked(torn, wrap)
      expect(violations.join()).toMatch(/total: .+ (committed|has an unknown outcome), but the watches saw/s)
    }))

  it.effect("do not pass silent clusters, and claim nothing that they have not seen", () =>
    Effect.gen(function* () {
      const silent = () => Effect.delay(Effect.fail(new Unavailable({ problem: "silent" })), 500)
      const { holds, undecided, violations } = yield* banked(
        Effect.void,
        (own) => ({ ...own, call: silent, query: silent }),
      )
      expect(violations.join()).toMatch(/did not succeed.+still open/)
      expect(holds.join()).not.toMatch(/total|transfers|open/)
      expect(undecided).toHaveLength(2)
    }))
})

describe("The ledger of the bank", () => {
  const stage = { situations: new Situations<string>(bankSituations), violated: (what: string) => expect.fail(what) }
  const opened = Effect.map(Clock.Clock, (clock) => new Ledger(clock, stage))
  const opening = { "paris/a": 50_000, "paris/e": 50_000, "tokyo/a": 50_000, "tokyo/e": 50_000 }
  const out = { account: "paris/a", amount: -10, balance: 49_990 }
  const into = { account: "tokyo/a", amount: 10, balance: 50_010 }

  it.effect.each<readonly [string, Outcome, ReadonlyArray<typeof out>, number]>([
    ["a whole transfer", "committed", [out, into], 0],
    ["an unknown transfer that is whole", "unknown", [out, into], 0],
    ["an unknown transfer that is absent", "unknown", [], 0],
    ["an unknown transfer that is torn", "unknown", [out], 1],
    ["an acknowledged transfer that is absent", "committed", [], 1],
    ["a failed transfer that is there", "failed", [out, into], 1],
    ["a payment that ran twice", "committed", [out, into, { ...into, balance: 50_020 }], 1],
  ])("judges %s", ([, outcome, changes, wrong]) =>
    Effect.map(opened, (ledger) => {
      const transfer = ledger.begin("client")
      transfer.calls.push({ input: { _tag: "Withdraw", ...out, amount: 10 } }, { input: { _tag: "Deposit", ...into } })
      transfer.mayCommit = true
      ledger.end(transfer, outcome)
      ledger.watched(changes.map((change) => ({ ...change, memo: transfer.memo })))
      expect(ledger.wrongOutcomes()).toHaveLength(wrong)
    }))

  it.effect("finds balances that keep the total, but are negative or lack a transfer", () =>
    Effect.map(opened, (ledger) => {
      const moved = { ...opening, "paris/a": -10_000, "tokyo/a": 110_000 }
      ledger.audited("an audit", moved)
      expect(ledger.wrongTotals()).toEqual([expect.stringMatching(/^overdraft/)])
      expect([opening, moved].map((found) => ledger.wrongBalances(found).length)).toEqual([0, 2])
    }))
})

describe("Two live clusters", () => {
  const clusters = clustersOf(cities, 3)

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
