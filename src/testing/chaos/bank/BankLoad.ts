/**
 * Clients of a bank in two clusters. They transfer money and audit all accounts, in transactions. One of them keeps going
 * away in the middle of a transfer.
 *
 * @module
 */
import { Cause, Context, Effect, Exit, Layer, Random } from "effect"
import * as Transaction from "../../../replicated/client/transactions/Transaction.ts"
import { ReplicatedClient, type ReplicatedClientService } from "../../../replicated/mod.ts"
import { KeyValue } from "../../../services/keyvalue/mod.ts"
import { Dice } from "../../faults/Dice.ts"
import { type Options, type Start, timeout, together } from "../Load.ts"
import { outcomeOf } from "../outcome.ts"
import { agree, sameData } from "../replicas.ts"
import { waitUntil } from "../waitUntil.ts"
import * as Workers from "../Workers.ts"
import * as Books from "./books.ts"
import { Departure } from "./departure.ts"
import { type Evidence, judge, type Ordered } from "./verdict.ts"

type Clients = { readonly [branch in Books.Branch]: ReplicatedClientService }

const auditLikelihood = 0.1

/** The largest transfer. Some then overdraw an account. */
const mostAmount = 60

const patient: Transaction.Options = { timeout: "2 seconds", retryFor: "2 seconds" }

/** The locks of a client that goes away stay until its timeout, and every audit waits for them. */
const hasty: Transaction.Options = { timeout: "1 second", retryFor: 0 }

/** The shortest and the longest time between two departures. */
const [leastStayMs, mostStayMs] = [1000, 5000]

const clientsOf = ({ connect, urlsOf }: Options) => {
  const of = (branch: Books.Branch) =>
    Effect.map(Layer.build(connect(urlsOf(branch).all, timeout)), Context.get(ReplicatedClient))
  return Effect.all({ paris: of("paris"), tokyo: of("tokyo") })
}

const storesOf = ({ paris, tokyo }: Clients): Effect.Effect<Books.Stores> => {
  const of = (client: ReplicatedClientService) => Effect.provideService(KeyValue.client, ReplicatedClient, client)
  return Effect.all({ paris: of(paris), tokyo: of(tokyo) })
}

/** The transactions that a branch lists. */
const openIn = (clients: Clients, branch: Books.Branch): Effect.Effect<ReadonlyArray<string>> =>
  Effect.match(Effect.provideService(Transaction.list, ReplicatedClient, clients[branch]), {
    onSuccess: (all) => all.map((listed) => `${branch} lists ${JSON.stringify(listed)}`),
    onFailure: ({ message }) => [`${branch} does not list its transactions: ${message}`],
  })

/** Starts the clients. */
export const start: Start = Effect.fnUntraced(function* (options) {
  const { connect, limits, urlsOf, violated } = options
  const dice = new Dice(yield* Random.Random)
  const transfers: Array<Ordered> = []
  const audits: Array<Evidence["audits"][number]> = []
  let drawn = 0

  const transfer = Effect.fnUntraced(function* (stores: Books.Stores, departure?: Departure) {
    const [from, to] = dice.shuffled(Books.accounts)
    if (from === undefined || to === undefined) return yield* Effect.die(new Error("a bank has at least two accounts"))
    const order = { id: ++drawn, from, to, amount: 1 + dice.below(mostAmount) }
    const exit = yield* Transaction.run(Books.move(stores, order), departure === undefined ? patient : hasty).pipe(
      Effect.as("committed" as const),
      Effect.catchTag("Overdrawn", () => Effect.succeed("failed" as const)),
      Effect.exit,
    )
    const outcome = outcomeOf(exit, violated)
    const told = Exit.isSuccess(exit) ? exit.value : outcome === "unknown" ? "unknown" : "failed"
    transfers.push({ ...order, told, isAbandoned: departure?.hasHappened === true })
    return outcome
  })

  const audit = Effect.fnUntraced(function* (stores: Books.Stores, seenBy: string) {
    const exit = yield* Effect.exit(Transaction.run(Books.balances(stores, dice.shuffled(Books.branches)), patient))
    if (Exit.isSuccess(exit)) audits.push({ seenBy: `audit ${audits.length + 1} of ${seenBy}`, balances: exit.value })
    return outcomeOf(exit, violated)
  })

  const goAway = Effect.fnUntraced(function* ({ paris, tokyo }: Clients) {
    yield* Effect.sleep(dice.spread(leastStayMs, mostStayMs))
    const departure = new Departure(1 + dice.below(Books.callsOfTransfer))
    return yield* transfer(yield* storesOf({ paris: departure.of(paris), tokyo: departure.of(tokyo) }), departure)
  })

  const workers = yield* Workers.repeat(
    options.clients,
    1,
    Effect.fnUntraced(function* (client) {
      // The clusters' own addresses are always valid.
      const clients = yield* Effect.orDie(clientsOf(options))
      if (client === options.clients) return Effect.suspend(() => goAway(clients))
      const stores = yield* storesOf(clients)
      return Effect.suspend(() => dice.isDrawn(auditLikelihood) ? audit(stores, `client ${client}`) : transfer(stores))
    }),
  )

  return {
    ...workers,
    seen: () => ({ transfers, audits }),
    judge: Effect.scoped(Effect.gen(function* () {
      const clients = yield* clientsOf(options)
      const stores = yield* storesOf(clients)
      const listed = Effect.forEach(Books.branches, (branch) => openIn(clients, branch))
      const open = yield* waitUntil(Effect.map(listed, (all) => all.flat()), limits)
      const read = Effect.all({ balances: Books.balances(stores), receipts: Books.receipts(stores) })
      const books = yield* Effect.catchCause(
        Effect.retry(read, { times: 2 }),
        (cause) => Effect.succeed(Cause.pretty(cause)),
      )
      const agreed = yield* Effect.forEach(
        Books.branches,
        (branch) => agree(connect, urlsOf(branch).correct, Books.prefix),
      )
      return together([judge({ transfers, audits, open, books }), sameData(agreed.every((isSame) => isSame))])
    })),
  }
})
