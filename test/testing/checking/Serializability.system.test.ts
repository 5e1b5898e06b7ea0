import { Effect, Random, Schema } from "effect"
import { describe, expect, it } from "vitest"
import {
  BankHistory,
  History,
  type Model,
  Models,
  Serializability,
  Transactions,
} from "../../../src/testing/checking/mod.ts"
import { type Before, inRealTime } from "./bruteForce.ts"
import { historyOf, onBank, onLists, type Shape, type Workload } from "./transactions.ts"

const { check, checkStrict, format } = Serializability

/**
 * Parses steps such as `a: append x 1, b: read x 1, a: committed, b: unknown`. A process begins a transaction with its
 * first call. `callOf` turns the words of a call into its input and output.
 */
const parsing =
  <I, O>(callOf: (verb: string, ...words: ReadonlyArray<string>) => readonly [I, O]) => (text: string) => {
    const recorder = new Transactions.Recorder<I, O>()
    const open = new Set<string>()
    for (const [atMs, step] of text.split(", ").entries()) {
      const [process = "", verb = "", ...words] = step.split(/:? /)
      if (!open.has(process)) recorder.began(process, atMs)
      open.add(process)
      if (verb === "committed" || verb === "rolledBack" || verb === "failed" || verb === "unknown") {
        recorder[verb](process, atMs)
        open.delete(process)
      } else recorder.called(process, ...callOf(verb, ...words))
    }
    return recorder.history
  }

const ofLists = parsing<Models.ListsInput, Models.ListsOutput>((verb, name = "", ...values) =>
  verb === "read"
    ? [{ _tag: "Read", name }, values.map(Number)]
    : [{ _tag: verb === "write" ? "Write" : "Append", name, value: Number(values[0]) }, null]
)

/** `range m n=5` reads the accounts from `m` on, and finds 5 in `n`. */
const ofBank = parsing<Models.BankInput, Models.BankOutput>((verb, account = "", ...words) => {
  const amount = Number(words[0])
  if (verb === "deposit") return [{ _tag: "Deposit", account, amount }, null]
  if (verb === "balance") return [{ _tag: "Balance", account }, amount]
  if (verb === "withdraw") return [{ _tag: "Withdraw", account, amount }, words[1] !== "refused"]
  const found = words.map((word) => word.split("=")).map(([name, balance]) => [name, Number(balance)])
  return [{ _tag: "Range", from: account }, Object.fromEntries(found)]
})

const bank = Models.bank({ a: 10, b: 10 })

/** The strongest criterion that a history meets. */
const strongest = <S, I, O>(model: Model<S, I, O>, history: Transactions.History<I, O>) => {
  const verdicts = [checkStrict(model, history), check(model, history)]
  expect(verdicts.map(({ _tag }) => _tag)).not.toContain("Undecided")
  return verdicts.find(({ _tag }) => _tag === "Serializable")?.criterion ?? "neither"
}
const lists = (text: string) => strongest(Models.lists, ofLists(text))
const accounts = (text: string) => strongest(bank, ofBank(text))

describe("Hermitage's anomalies are refused, and the same calls with right outputs are accepted:", () => {
  // `[wrong|right]` marks where the two histories differ.
  const anomalies: ReadonlyArray<readonly [string, (text: string) => string, string]> = [
    [
      "G0, write cycles",
      lists,
      "s: write x 1, t: write x 2, t: write y 2, s: write y 1, s: committed, t: committed, u: read x 2, u: read y [1|2]",
    ],
    ["G1a, aborted reads", lists, "s: write x 1, u: read x[ 1|], s: failed"],
    ["G1b, intermediate reads", lists, "s: write x 1, u: read x [1|2], s: write x 2, s: committed"],
    ["G1c, circular information flow", lists, "s: write x 1, u: write y 2, s: read y 2, u: read x[ 1|], s: committed"],
    [
      "OTV, observed transaction vanishes",
      lists,
      "s: write x 1, s: write y 1, t: write x 2, s: committed, u: read x 2, u: read y [1|2], t: write y 2, t: committed",
    ],
    ["PMP, predicate-many-preceders", accounts, "u: range m, s: deposit n 5, s: committed, u: range m[ n=5|]"],
    ["P4, lost update", lists, "s: read x, u: read x[| 1], s: write x 1, u: write x 2, s: committed"],
    [
      "G-single, read skew",
      accounts,
      "u: balance a 10, s: withdraw a 2, s: deposit b 2, s: committed, u: balance b [12|10]",
    ],
    ["G2-item, write skew", lists, "s: read y, u: read x[| 1], s: write x 1, u: write y 2, s: committed"],
    [
      "G2, write skew on a range",
      accounts,
      "s: range m, u: range m[| n=3], s: deposit n 3, u: deposit o 4, s: committed",
    ],
  ]
  it.each(anomalies)("%s", (_, judge, text) => {
    const version = (group: string) => `${text.replace(/\[(.*)\|(.*)\]/, group)}, u: committed`
    expect([judge(version("$1")), judge(version("$2"))]).toEqual(["neither", "strictly serializable"])
  })
})

describe("Serializability", () => {
  it("tells a stale read from an impossible one", () => {
    const appends = "s: append x 1, s: committed, s: append x 2, s: committed"
    expect(lists(`${appends}, s: read x 1, s: committed`)).toBe("serializable")
    expect(lists(`${appends}, s: read x 1 3, s: committed`)).toBe("neither")
  })

  it("lets an unknown transaction commit late or never, but whole, once, and with the outputs that it had", () => {
    const unknown = "s: read z, s: append x 1, s: append y 1, s: unknown"
    expect(lists(`${unknown}, u: read x, u: committed`)).toBe("strictly serializable")
    expect(lists(`${unknown}, u: read x, u: committed, u: read y 1, u: committed`)).toBe("strictly serializable")
    expect(lists(`${unknown}, u: read x 1, u: read y, u: committed`)).toBe("neither")
    expect(lists(`${unknown}, u: read x 1 1, u: committed`)).toBe("neither")
    expect(lists(`${unknown}, u: read x, u: write z 1, u: committed, u: read x 1, u: committed`)).toBe("neither")
  })

  it("checks the outputs of a transaction that rolled back, but not of one that failed", () => {
    const refused = (amount: number) => `s: deposit b ${amount}, s: withdraw a ${amount} refused`
    expect(accounts(`${refused(11)}, s: rolledBack, u: range a a=10 b=10, u: committed`)).toBe("strictly serializable")
    expect(accounts(`${refused(11)}, s: rolledBack, u: balance b 21, u: committed`)).toBe("neither")
    expect(accounts(`${refused(10)}, s: rolledBack`)).toBe("neither")
    expect(accounts(`${refused(10)}, s: failed`)).toBe("strictly serializable")
  })

  it("names the transaction and the call that no order explains", () => {
    const history = ofBank(
      "u: balance a 10, s: withdraw a 2, s: deposit b 2, s: committed, u: balance b 12, u: committed",
    )
    expect(format(checkStrict(bank, history)).split("\n")).toEqual([
      "not strictly serializable",
      "No order explains this transaction together with all that ended before it:",
      "  #0 by u: balance of a: 10; balance of b: 12 (committed)",
      "If it follows",
      "  #1 by s: withdraw 2 from a: true; deposit 2 to b (committed)",
      'then its call `balance of a: 10` is impossible, because the state is {"a":8,"b":12}.',
      "Every other order fails too, at this transaction or at one that ended earlier.",
    ])
  })

  it("is undecided when its budget runs out, whether the history is right or wrong", () => {
    for (const read of ["1 2", "3"]) {
      const history = ofLists(
        `s: append x 1, t: append x 2, t: committed, s: committed, u: read x ${read}, u: committed`,
      )
      for (const budget of [{ maxSteps: 2 }, { maxBytes: 1 }, { isOver: () => true }]) {
        expect(format(check(Models.lists, history, budget))).toMatch(/^undecided/)
        expect(format(checkStrict(Models.lists, history, budget))).toMatch(/^undecided/)
      }
    }
  })

  it("has a JSON form for histories and verdicts", () => {
    const history = ofBank("s: range a a=10 b=10, s: unknown, u: balance a 9, u: rolledBack")
    const copy = <A>(schema: Schema.Codec<A, unknown>, value: A) =>
      Schema.decodeSync(schema)(JSON.parse(JSON.stringify(Schema.encodeSync(schema)(value))))
    expect(copy(History.schema(Transactions.model(bank)), history)).toEqual(history)
    for (const verdict of [check(bank, []), check(bank, history), check(bank, history, { maxSteps: 0 })]) {
      expect(copy(Serializability.Verdict, verdict)).toEqual(verdict)
    }
  })

  it("refuses to record a call outside a transaction", () => {
    expect(() => new Transactions.Recorder().called("s", "read")).toThrow("s has no open transaction")
  })
})

const drawn = <S, I, O>(workload: Workload<S, I, O>, shape: Shape, seed: number) =>
  Effect.runSync(Random.withSeed(historyOf(workload, shape), seed))

/** Runs the transactions in every order on the workload's database. It uses neither the model nor the search. */
const hasSerialOrder = <S, I, O>({ run }: Workload<S, I, O>, history: Transactions.History<I, O>, before: Before) => {
  const goOn = (
    rows: ReadonlyMap<string, ReadonlyArray<number>>,
    left: ReadonlyArray<History.Operation<Transactions.Transaction<I, O>, Transactions.End>>,
  ): boolean =>
    left.every(({ outcome }) => outcome._tag === "Unknown") || left.some((next) => {
      const after = new Map(rows)
      const isRolledBack = next.outcome._tag === "Returned" && next.outcome.output === "rolled back"
      return !left.some((other) => before(other, next)) &&
        next.input.every(({ input, output }) => JSON.stringify(run(after, input)) === JSON.stringify(output)) &&
        goOn(isRolledBack ? rows : after, left.filter((other) => other !== next))
    })
  return goOn(new Map(), History.operations(history).filter(({ outcome }) => outcome._tag !== "Failed"))
}

const random = <S, I, O>(small: Workload<S, I, O>, large: Workload<S, I, O>) =>
  describe(`Random transactions on ${small.model.name}`, () => {
    it("get the verdicts of a search through all orders: seeds 1 to 400", () => {
      const seen = new Set<string>()
      for (let seed = 1; seed <= 400; seed++) {
        const history = drawn(small, { processes: 3, transactions: 6, unknownOneIn: 5, staleOneIn: 2 }, seed)
        const expected = hasSerialOrder(small, history, inRealTime)
          ? "strictly serializable"
          : hasSerialOrder(small, history, () => false)
          ? "serializable"
          : "neither"
        expect(strongest(small.model, history), `seed ${seed}`).toBe(expected)
        seen.add(expected)
      }
      expect(seen.size).toBe(3)
    })

    it("are decided in a history of 400 by 8 clients, with and without stale reads: seeds 2 and 3", () => {
      const day = { processes: 8, transactions: 400, unknownOneIn: 50 }
      for (const seed of [2, 3]) {
        const verdicts = [day, { ...day, staleOneIn: 50 }].map((shape) =>
          checkStrict(large.model, drawn(large, shape, seed), { maxSteps: 100_000 })._tag
        )
        expect(verdicts).toEqual(["Serializable", "NotSerializable"])
      }
    })
  })

random(onLists(["x", "y"], 3), onLists([..."abcdefgh"], 1_000_000))
random(onBank(["a", "b"]), onBank([..."abcdefgh"]))

describe("BankHistory", () => {
  const violations = (...reads: ReadonlyArray<Models.Balances>) =>
    BankHistory.violations({ total: 20, reads: reads.map((balances) => ({ seenBy: "u", balances })) })

  it("finds a wrong total and an overdraft, and does not pass a bank that nobody read", () => {
    expect(violations({ a: 0, b: 20 }, { a: 10, b: 10 })).toEqual([])
    expect(violations({ a: 10, b: 12 }, { a: -1, b: 21 })).toEqual([
      'total: u saw 22 instead of 20, in {"a":10,"b":12}',
      "overdraft: u saw -1 in account a",
    ])
    expect(violations()).toEqual(["unchecked: nobody read all accounts"])
  })
})
