/**
 * Checks whether recorded histories are linearizable and serializable. Run it with
 * `deno run examples/checking.ts`; docs/checking.md explains it.
 *
 * @module
 */
import { Checking } from "@synod/synod/testing"

const recorder = new Checking.Recorder<Checking.Models.KeyValueInput, Checking.Models.KeyValueOutput>()
recorder.invoked("ada", { _tag: "Put", name: "x", value: "1" }, 0)
recorder.unknown("ada", 500)
recorder.invoked("grace", { _tag: "Get", name: "x" }, 600)
recorder.returned("grace", "1", 610)
recorder.invoked("grace", { _tag: "Get", name: "x" }, 620)
recorder.returned("grace", null, 630)

const verdict = Checking.Linearizability.check(Checking.Models.keyValue, recorder.history, { maxSteps: 1_000_000 })
console.log(Checking.format(verdict))

const transactions = new Checking.Transactions.Recorder<Checking.Models.BankInput, Checking.Models.BankOutput>()
transactions.began("audit", 0)
transactions.called("audit", { _tag: "Balance", account: "ada" }, 10)
transactions.began("teller", 1)
transactions.called("teller", { _tag: "Withdraw", account: "ada", amount: 2 }, true)
transactions.called("teller", { _tag: "Deposit", account: "bob", amount: 2 }, null)
transactions.committed("teller", 5)
transactions.called("audit", { _tag: "Balance", account: "bob" }, 12)
transactions.committed("audit", 9)

const bank = Checking.Models.bank({ ada: 10, bob: 10 })
console.log(Checking.Serializability.format(Checking.Serializability.checkStrict(bank, transactions.history)))
