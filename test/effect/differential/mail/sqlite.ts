/** A SQL client on SQLite in memory, whose database reads Effect's clock. So Effect's SQL stores can run on a `TestClock`. */
import { DatabaseSync, type SQLInputValue } from "node:sqlite"
import { Clock, Effect, Layer, Semaphore, Stream } from "effect"
import { Reactivity } from "effect/reactivity"
import { SqlClient, SqlError, Statement } from "effect/sql"

const make = Effect.gen(function* () {
  const database = yield* Effect.acquireRelease(
    Effect.sync(() => new DatabaseSync(":memory:")),
    (database) => Effect.sync(() => database.close()),
  )
  const execute = (sql: string, params: ReadonlyArray<unknown>) =>
    Effect.flatMap(Clock.currentTimeMillis, (nowMs) => {
      const now = `'${new Date(nowMs).toISOString().replace("T", " ").replace("Z", "")}'`
      return Effect.try({
        try: () =>
          database.prepare(sql.replaceAll(/CURRENT_TIMESTAMP|'now'/g, now)).all(...params as Array<SQLInputValue>),
        catch: (cause) => new SqlError.SqlError({ reason: new SqlError.UnknownError({ cause }) }),
      })
    })
  const executeValues = (sql: string, params: ReadonlyArray<unknown>) =>
    Effect.map(execute(sql, params), (rows) => rows.map(Object.values))
  const connection = {
    execute,
    executeRaw: execute,
    executeUnprepared: execute,
    executeValues,
    executeValuesUnprepared: executeValues,
    executeStream: (sql: string, params: ReadonlyArray<unknown>) => Stream.fromIterableEffect(execute(sql, params)),
  }
  const turn = yield* Semaphore.make(1)
  return yield* SqlClient.make({
    acquirer: turn.withPermit(Effect.succeed(connection)),
    transactionAcquirer: Effect.as(Effect.acquireRelease(turn.take(1), () => turn.release(1)), connection),
    compiler: Statement.makeCompilerSqlite(),
    driver: "sqlite",
    spanAttributes: [],
  })
})

export const layer = Layer.provide(Layer.effect(SqlClient.SqlClient, make), Reactivity.layer)
