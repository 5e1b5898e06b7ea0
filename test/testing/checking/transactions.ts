/** Generates histories of transactions from a database that is correct by construction, or that reads old rows. */
import { Effect } from "effect"
import { between, oneOf, pick } from "../../../src/testing/campaign/chance.ts"
import { type Model, Models, Transactions } from "../../../src/testing/checking/mod.ts"

/** A model, random transactions for it, and a database that was written without it. */
export interface Workload<S, I, O> {
  readonly model: Model<S, I, O>
  readonly inputs: Effect.Effect<ReadonlyArray<I>>
  /** Runs a call on a database, which it changes in place. */
  readonly run: (rows: Map<string, ReadonlyArray<number>>, input: I) => O
}

/** One to four reads, writes and appends on these lists, with values up to `maxValue`. */
export const onLists = (names: ReadonlyArray<string>, maxValue: number) =>
  ({
    model: Models.lists,
    inputs: Effect.flatMap(between(1, 4), (count) =>
      Effect.replicateEffect(
        Effect.gen(function* (): Effect.fn.Return<Models.ListsInput> {
          const name = yield* pick(names)
          const _tag = yield* oneOf<Models.ListsInput["_tag"]>("Read", "Read", "Read", "Append", "Append", "Write")
          return _tag === "Read" ? { _tag, name } : { _tag, name, value: yield* between(1, maxValue) }
        }),
        count,
      )),
    run: (rows, input) => {
      const list = rows.get(input.name) ?? []
      if (input._tag === "Read") return list
      rows.set(input.name, [...input._tag === "Append" ? list : [], Number(input.value)])
      return null
    },
  }) satisfies Workload<ReadonlyMap<string, ReadonlyArray<Models.Value>>, Models.ListsInput, Models.ListsOutput>

/** Transfers and range reads among these accounts, which start with 10 each. */
export const onBank = (accounts: ReadonlyArray<string>) =>
  ({
    model: Models.bank(Object.fromEntries(accounts.map((account) => [account, 10]))),
    inputs: Effect.gen(function* () {
      const [from, to, amount] = [yield* pick(accounts), yield* pick(accounts), yield* between(1, 8)]
      const transfer = [{ _tag: "Deposit", account: to, amount }, { _tag: "Withdraw", account: from, amount }] as const
      return yield* oneOf<ReadonlyArray<Models.BankInput>>(transfer, transfer, transfer, [{ _tag: "Range", from }])
    }),
    run: (rows, input) => {
      const balance = (account: string) => rows.get(account)?.[0] ?? 10
      if (input._tag === "Range") {
        return Object.fromEntries(accounts.filter((it) => it >= (input.from ?? "")).map((it) => [it, balance(it)]))
      }
      if (input._tag === "Balance") return balance(input.account)
      const next = balance(input.account) + (input._tag === "Deposit" ? input.amount : -input.amount)
      if (next >= 0) rows.set(input.account, [next])
      return input._tag === "Deposit" ? null : next >= 0
    },
  }) satisfies Workload<ReadonlyMap<string, number>, Models.BankInput, Models.BankOutput>

/** The size of a history. One transaction in `unknownOneIn` gets no answer, and one in `staleOneIn` sees old rows. */
export interface Shape {
  readonly processes: number
  readonly transactions: number
  readonly unknownOneIn: number
  readonly staleOneIn?: number
}

/**
 * A history in which each transaction runs at one moment between its begin and its end. A call that returns `false`
 * rolls its transaction back. Without `staleOneIn`, the history is strictly serializable.
 */
export const historyOf = <S, I, O>(
  { inputs, run }: Workload<S, I, O>,
  { processes, staleOneIn, transactions, unknownOneIn }: Shape,
): Effect.Effect<Transactions.History<I, O>> =>
  Effect.gen(function* () {
    const recorder = new Transactions.Recorder<I, O>()
    const versions = [new Map<string, ReadonlyArray<number>>()]
    const busy = new Map<string, "running" | "committed" | "rolledBack" | "failed" | "unknown">()
    const oneIn = (count: number) => Effect.map(between(1, count), (drawn) => drawn === 1)
    for (let [left, atMs] = [transactions, 0]; left > 0 || busy.size > 0; atMs++) {
      const process = `client ${yield* between(1, processes)}`
      const phase = busy.get(process)
      if (phase === undefined) {
        if (left-- <= 0) continue
        recorder.began(process, atMs)
        busy.set(process, "running")
      } else if (phase === "running") {
        const isStale = staleOneIn !== undefined && (yield* oneIn(staleOneIn))
        const rows = new Map(isStale ? yield* pick(versions) : versions.at(-1))
        const calls = (yield* inputs).map((input) => ({ input, output: run(rows, input) }))
        for (const { input, output } of calls) recorder.called(process, input, output)
        const isUnknown = yield* oneIn(unknownOneIn)
        const isRefused = calls.some(({ output }) => output === false)
        const end = isRefused ? "rolledBack" : (yield* oneIn(isUnknown ? 2 : 10)) ? "failed" : "committed"
        if (end === "committed") versions.push(rows)
        busy.set(process, isUnknown ? "unknown" : end)
      } else {
        recorder[phase](process, atMs)
        busy.delete(process)
      }
    }
    return recorder.history
  })
