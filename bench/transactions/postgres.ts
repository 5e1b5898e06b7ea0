/**
 * Transfers between two PostgreSQL servers, by two-phase commit with the client as the coordinator.
 *
 * Neither server can see a deadlock that spans both, so every transfer locks its row in Paris first. The decision is a
 * row in Tokyo: after a crash, a prepared transaction is to be committed if that row exists.
 *
 * @module
 */
import { PgConnection } from "@effect/sql-pg"
import { Effect, Redacted, type Scope } from "effect"
import { accounts, type Banks, type Both, opening, type Transfer } from "./Banks.ts"
import { connections } from "./orders.ts"

type Connection = PgConnection.PgConnection

/** Commits a transfer under an id that no other one has. */
type Commit = (servers: Both<Connection>, id: number, transfer: Transfer) => Effect.Effect<unknown, unknown>

/** Sends statements in one round trip. Without `BEGIN`, they are one transaction. */
const send = (server: Connection, ...statements: ReadonlyArray<string>) =>
  server.batch(statements.map((sql) => ({ sql })))

const prepare = (server: Connection, id: number, account: number, amount: number) =>
  send(server, "BEGIN", `EXECUTE add(${account}, ${amount})`, `PREPARE TRANSACTION '${id}'`)

const finish = (server: Connection, id: number) => send(server, `COMMIT PREPARED '${id}'`)

/** As in the textbook: four round trips, and five commits to sync. */
export const prepareBoth: Commit = Effect.fnUntraced(function* ({ paris, tokyo }, id, { account, amount }) {
  yield* prepare(paris, id, account, -amount)
  yield* prepare(tokyo, id, account, amount)
  yield* send(tokyo, `EXECUTE decide(${id})`)
  yield* Effect.all([finish(paris, id), finish(tokyo, id)], { concurrency: 2 })
})

/** The last server commits its part together with the decision: three round trips, and three commits to sync. */
export const prepareOne: Commit = Effect.fnUntraced(function* ({ paris, tokyo }, id, { account, amount }) {
  yield* prepare(paris, id, account, -amount)
  yield* send(tokyo, `EXECUTE add(${account}, ${amount})`, `EXECUTE decide(${id})`)
  yield* finish(paris, id)
})

const connect = (url: string) => PgConnection.make({ url: Redacted.make(url), connectTimeout: "1 minute" })

const createTables = (server: Connection) =>
  send(
    server,
    "CREATE TABLE accounts (account int PRIMARY KEY, balance bigint NOT NULL CHECK (balance >= 0)) WITH (fillfactor = 80)",
    "CREATE TABLE decisions (id bigint PRIMARY KEY)",
    `INSERT INTO accounts SELECT generate_series(0, ${accounts - 1}), ${opening}`,
    "ANALYZE accounts",
  )

/** A connection that plans each statement only once. */
const connectForTransfers = (url: string) =>
  Effect.tap(connect(url), (server) =>
    send(
      server,
      "PREPARE add(int, bigint) AS UPDATE accounts SET balance = balance + $2 WHERE account = $1",
      "PREPARE decide(bigint) AS INSERT INTO decisions VALUES ($1)",
    ))

const totalOf = (server: Connection) =>
  Effect.map(server.queryTextValues("SELECT sum(balance) FROM accounts"), ({ values }) => Number(values[0]?.[0]))

/** Lends items strictly in the order of the requests. If a client could take its item right back, others would starve. */
const poolOf = <A>(idle: Array<A>) => {
  const waiting: Array<(item: A) => void> = []
  const take = Effect.callback<A>((resume) => {
    const item = idle.pop()
    if (item === undefined) waiting.push((item) => resume(Effect.succeed(item)))
    else resume(Effect.succeed(item))
  })
  const giveBack = (item: A) =>
    Effect.sync(() => {
      const next = waiting.shift()
      if (next === undefined) idle.push(item)
      else next(item)
    })
  return <B, E>(use: (item: A) => Effect.Effect<B, E>) =>
    Effect.flatMap(take, (item) => Effect.ensuring(use(item), giveBack(item)))
}

/** How many decisions of finished transfers one statement deletes. */
const deletedAtOnce = 256

/** A transfer keeps its connections to its end. Otherwise those that wait for its locks could leave it none to commit. */
export const openPostgres = (commit: Commit) => (urls: Both<string>): Effect.Effect<Banks, unknown, Scope.Scope> =>
  Effect.gen(function* () {
    const [paris, tokyo] = [yield* connect(urls.paris), yield* connect(urls.tokyo)]
    yield* Effect.forEach([paris, tokyo], createTables)
    const pair = Effect.all({ paris: connectForTransfers(urls.paris), tokyo: connectForTransfers(urls.tokyo) })
    const withServers = poolOf(yield* Effect.replicateEffect(pair, connections))
    const finished: Array<number> = []
    let ids = 0
    return {
      transfer: (transfer) =>
        withServers(Effect.fnUntraced(function* (servers) {
          const id = ids++
          yield* commit(servers, id, transfer)
          if (finished.push(id) === deletedAtOnce) {
            yield* send(servers.tokyo, `DELETE FROM decisions WHERE id IN (${finished.splice(0).join()})`)
          }
          return 1
        })),
      totals: Effect.all({ paris: totalOf(paris), tokyo: totalOf(tokyo) }),
    }
  })
