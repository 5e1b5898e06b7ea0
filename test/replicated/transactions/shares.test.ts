/** A client cannot get around its share by more sessions, by more connections, or by way of another cluster. */
import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { maxAbortedTransactions, maxOpenTransactions } from "../../../src/replicated/machine/limits.ts"
import { TransactionRecords } from "../../../src/replicated/machine/transactions/TransactionRecords.ts"
import { Transactions } from "../../../src/replicated/machine/transactions/Transactions.ts"
import { CommitCoordinator } from "../../../src/replicated/replica/transactions/CommitCoordinator.ts"
import { nameOf, type Order, type Ticket } from "../../../src/replicated/wire/transactions.ts"
import { replicaOn, world } from "../fixture.ts"
import { ScriptedClient } from "../ScriptedClient.ts"

let ids = 0
const newTicket = (home: Ticket["home"] = null): Ticket => ({
  id: `t${ids++}_0`,
  number: 1,
  deadlineMs: 5000,
  beganMs: 0,
  timeoutMs: 5000,
  home,
})

const newRecords = () =>
  Object.assign(
    new Transactions({
      nowMs: () => 0,
      commit: () => {},
      mayCommit: () => true,
      dismiss: () => {},
    }, new TransactionRecords()),
    {
      followsOldRules: false,
    },
  )

world("open transactions count by connection and by address", (log) =>
  Effect.gen(function* () {
    const [replica, records] = [yield* replicaOn(log), newRecords()]
    const from = (address: string) =>
      new ScriptedClient({ connect: (respond) => replica.connect(respond, undefined, address) })
    /** How many transactions a new session can begin. */
    const fill = (client: ScriptedClient) =>
      Effect.map(client.open, (session) => {
        let count = 0
        while (typeof records.join(newTicket(), session) !== "string") count++
        return count
      })
    const greedy = from("10.0.0.1")
    expect([yield* fill(greedy), yield* fill(greedy)]).toEqual([maxOpenTransactions / 2, 0])
    for (let count = 0; count < 129; count++) expect(yield* fill(from("10.0.0.1"))).toBeGreaterThan(0)
    expect([yield* fill(from("10.0.0.1")), yield* fill(from("10.0.0.2"))]).toEqual([0, 4])
  }))

it("the aborts that a cluster asks of a home count for their client until they expire", () => {
  const [own, home, cluster] = [newRecords(), newRecords(), { name: "home", id: "1" }]
  const timers = new Map<() => void, number>()
  const send = (to: Ticket["home"], order: Order) =>
    Effect.sync(() => {
      const found = (to === null ? own : home).carryOut(order, "0-node")
      if (typeof found === "string") throw new Error(found)
      return { found, nowMs: 0 }
    })
  const coordinator = new CommitCoordinator({
    machine: { transactions: own },
    clusters: { knows: () => true, check: () => Effect.void, send },
    clock: { nowMs: 0 },
    after: (ms, run) => (timers.set(run, ms), () => timers.delete(run)),
    fork: Effect.runSync,
  })
  const admits = (session: string) => coordinator.admits(newTicket(cluster), session)
  coordinator.lead(true)
  while (admits("1-greedy")) {
    for (const ticket of Array.from({ length: 1024 }, () => newTicket(cluster))) {
      own.join(ticket, "1-greedy")
      own.write({ _tag: "Wounded", name: nameOf(ticket) })
    }
    coordinator.advanced()
  }
  expect(home.decisions.aborted.size).toBe(maxAbortedTransactions / 8)
  expect([admits("2-greedy"), admits("3-modest")]).toEqual([false, true])
  for (const [run, ms] of timers) if (ms === 5000) run()
  expect(admits("1-greedy")).toBe(true)
})
