/**
 * The requests and round trips of transactions of several shapes.
 *
 * @module
 */
import { Array as Arr, Duration, Effect, type Scope } from "effect"
import { make, ReplicatedClient } from "../../src/connect/ReplicatedClient.ts"
import { Transaction } from "../../src/mod.ts"
import * as WebSocketClient from "../../src/connect/WebSocketClient.ts"
import { Bank } from "../../src/testing/builtin/bank/Bank.ts"
import { median, type Section } from "../../src/testing/compare/report/Report.ts"
import { accounts, type Both } from "./Banks.ts"
import { Tally } from "./Tally.ts"

const shapes = [
  { clusters: 1, order: "dependent", calls: 1 },
  ...[1, 2].flatMap((clusters) =>
    ["dependent", "parallel"].flatMap((order) => [2, 4].map((calls) => ({ clusters, order, calls })))
  ),
]

const repeats = 25

/** Needs the URLs of two clusters whose accounts are open. It changes no balance. */
export const roundTripSection: (urls: Both<string>) => Effect.Effect<Section, unknown, Scope.Scope> = Effect.fnUntraced(
  function* (urls) {
    const tally = new Tally()
    const connect = Effect.fnUntraced(function* (urls: string) {
      const transports = yield* WebSocketClient.transports({ urls: urls.split(",") })
      const client = yield* make(transports.map((transport) => tally.counting(transport)))
      return yield* Effect.provideService(Bank.client, ReplicatedClient, client)
    })
    const [paris, tokyo] = [yield* connect(urls.paris), yield* connect(urls.tokyo)]
    let turn = 0
    const rows = yield* Effect.forEach(
      shapes,
      Effect.fnUntraced(function* ({ calls, clusters, order }) {
        const transaction = Transaction.run(Effect.forEach(
          Arr.makeBy(calls, (call) => call % clusters === 0 ? paris : tokyo),
          (bank) => bank.Deposit({ account: `${turn++ % accounts}`, amount: 0 }),
          { concurrency: order === "parallel" ? calls : 1 },
        ))
        yield* Effect.replicateEffect(transaction, 3)
        const { requests, roundTrips } = tally
        const timed = yield* Effect.replicateEffect(Effect.timed(transaction), repeats)
        return [
          clusters,
          order,
          calls,
          (tally.requests - requests) / repeats,
          (tally.roundTrips - roundTrips) / repeats,
          median(timed.map(([took]) => Duration.toMillis(took))),
        ]
      }),
    )
    return {
      title: "Round trips",
      measured:
        "One client runs one transaction at a time, on clusters of three nodes. A dependent call waits for the one before it. " +
        "With two clusters, the calls alternate between them. Requests and round trips are counted on the client's connections, " +
        `with the commit. Each is the mean of ${repeats} transactions, after the client has met the clusters.`,
      table: {
        columns: [
          { title: "clusters" },
          { title: "order" },
          { title: "calls" },
          { title: "requests", digits: 2 },
          { title: "round trips", digits: 2 },
          { title: "p50", unit: "ms", digits: 1 },
        ],
        rows,
      },
    }
  },
)
