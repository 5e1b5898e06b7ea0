/** Witnesses on two banks, Paris and Tokyo, with one node each. The cluster of a transaction's first call is its home. */
import { Deferred, Effect, Fiber } from "effect"
import { NodeId } from "../../../src/model/NodeId.ts"
import { multiPaxos } from "../../../src/protocols/multipaxos/layer.ts"
import { OutcomeUnknown } from "../../../src/replicated/client/errors.ts"
import type { ReplicatedClientService } from "../../../src/replicated/client/ReplicatedClientService.ts"
import * as Wire from "../../../src/replicated/wire/transactions.ts"
import { at, type BankConfig } from "../../../src/testing/builtin/bank/config.ts"
import { allOf, type Input, type TransactionPlan } from "../../../src/testing/builtin/bank/Ledger.ts"
import { type BankParts, type Bug, setupOf } from "../../../src/testing/builtin/bank/subject.ts"
import type { Trial } from "../../../src/testing/campaign/mod.ts"
import { connect, quiet } from "../../catalogue/witnesses/deployed.ts"
import { attempt, neverMs, scripted, type Steps, type Witness } from "../../catalogue/witnesses/Witness.ts"

const [paris, tokyo] = [NodeId.make("paris-a"), NodeId.make("tokyo-a")]

const config: BankConfig = {
  paris: { ...quiet(1), cluster: "paris", protocol: multiPaxos.name },
  tokyo: { ...quiet(1), cluster: "tokyo", protocol: multiPaxos.name },
  clients: 0,
  thinkMs: neverMs,
  pauseMs: 0,
  timeoutMs: 5000,
  frailty: 0,
  latencyMs: 10,
  troubleEveryMs: null,
}

type Answer = ReturnType<ReplicatedClientService["call"]>

/** What a request is to its transaction. */
type Step = Wire.Order["_tag"] | "call at home" | "call abroad" | "plain call"

/** Stands between a client and a bank. Running `answer` sends the request. */
type Intercept = (answer: Answer, step: Step) => Answer

const stepOf = ({ payload, procedure, service }: Parameters<ReplicatedClientService["call"]>[0]): Step => {
  if (service !== Wire.service) return "plain call"
  if (procedure === "Order") return Effect.runSync(Wire.addressed().decode(payload)).order._tag
  return Effect.runSync(Wire.call().decode(payload)).ticket.home === null ? "call at home" : "call abroad"
}

const newClient = ({ clients, clusters }: BankParts, { client: planted = (same) => same }: Bug, intercept: Intercept) =>
  clients.clientWith((city) =>
    Effect.map(
      connect(at(clusters, city)),
      ({ client }) => planted({ ...client, call: (call) => intercept(client.call(call), stepOf(call)) }),
    )
  )

export type Script = (
  client: (intercept?: Intercept) => ReturnType<typeof newClient>,
  machines: Trial["cluster"],
) => Steps

/** A script on the banks, which their ledger judges. */
export const onBanks = (script: Script, bug: Bug = {}): Witness => () =>
  scripted(
    setupOf(config, { paris: multiPaxos, tokyo: multiPaxos }, bug),
    (trial) => script((intercept = (answer) => answer) => newClient(trial, bug, intercept), trial.cluster),
  )

const deposit = (account: string, amount = 1): Input => ({ _tag: "Deposit", account, amount })

const inTurn = (...calls: ReadonlyArray<Input>): TransactionPlan => ({
  steps: calls.map((one) => [one]),
  isAudit: false,
})

const audit: TransactionPlan = { ...inTurn(allOf("paris"), allOf("tokyo")), isAudit: true }

/** Audits count whole coins. */
const coin = 10_000

const transfer = (from: string, to: string): ReadonlyArray<Input> => [
  { _tag: "Withdraw", account: from, amount: coin },
  deposit(to, coin),
]

const options = { pause: Effect.void, timeout: "5 seconds" } as const

const lost = new OutcomeUnknown({ service: Wire.service, procedure: "Order", problem: "the script lost the answer" })

/** A point at which a transaction waits until the script lets it go on. Later attempts pass at once. */
const makeStop = () => {
  const [reached, open] = [Deferred.makeUnsafe<void>(), Deferred.makeUnsafe<void>()]
  return {
    pass: Effect.andThen(Deferred.succeed(reached, undefined), Deferred.await(open)),
    reached: Deferred.await(reached),
    open: Deferred.succeed(open, undefined),
  }
}

/** Begins a transaction, and returns after its first step. The result lets it go on, and waits for its end. */
const begin = Effect.fnUntraced(function* (client: Parameters<Script>[0], plan: TransactionPlan) {
  const stop = makeStop()
  const running = yield* Effect.forkScoped((yield* client()).transact(plan, { ...options, pause: stop.pass }))
  yield* stop.reached
  return Effect.andThen(stop.open, Fiber.join(running))
})

/** A transaction commits, and the answer is lost. */
export const unansweredCommit: Script = Effect.fnUntraced(function* (client) {
  const own = yield* client((answer, step) => step === "Commit" ? Effect.andThen(answer, Effect.fail(lost)) : answer)
  yield* Effect.flip(own.transact(inTurn(deposit("paris/a")), options))
})

/** A transaction writes, loses the answer to its next call, and commits at the second attempt. */
export const secondAttempt: Script = Effect.fnUntraced(function* (client) {
  let calls = 0
  const own = yield* client((answer, step) => step === "call at home" && ++calls === 2 ? Effect.fail(lost) : answer)
  yield* own.transact(inTurn(deposit("paris/a"), deposit("paris/e")), options)
})

/** Commits a payment at both banks. Tokyo crashes just before Paris gets the commit. */
const commitWithoutTokyo = Effect.fnUntraced(function* (client: Parameters<Script>[0], { crash }: Trial["cluster"]) {
  const payment = inTurn(deposit("paris/a"), deposit("tokyo/a"))
  // A home commits only with clusters that it has reached before.
  yield* (yield* client()).transact(payment, options)
  const own = yield* client((answer, step) => step === "Commit" ? Effect.andThen(crash(tokyo), answer) : answer)
  yield* own.transact(payment, options)
})

/** Tokyo misses a commit, and stays down while Paris goes on working for longer than any transaction lasts. */
export const participantDown: Script = Effect.fnUntraced(function* (client, machines) {
  yield* commitWithoutTokyo(client, machines)
  yield* Effect.sleep(options.timeout)
  yield* (yield* client()).plain(deposit("paris/e"))
})

/** Tokyo misses a commit, and comes back while Paris is down. Then a client reads the account there. */
export const readAtUntoldParticipant: Script = Effect.fnUntraced(function* (client, machines) {
  yield* commitWithoutTokyo(client, machines)
  yield* machines.crash(paris)
  yield* machines.restart(tokyo)
  yield* attempt((yield* client()).plain({ _tag: "Balance", account: "tokyo/a" }), "5 seconds")
})

/**
 * A transaction calls both banks at once, and the call to its home is delayed. An older one needs its lock at the other bank,
 * which has the home abort it. Then the delayed call arrives.
 */
export const woundedBeforeFirstCall: Script = Effect.fnUntraced(function* (client) {
  const both = { steps: [[deposit("paris/a"), deposit("tokyo/a")]], isAudit: false }
  const finishOlder = yield* begin(client, {
    ...both,
    steps: [[{ _tag: "Balance", account: "tokyo/e" }], ...both.steps],
  })
  const [delay, locked] = [makeStop(), yield* Deferred.make<void>()]
  const younger = yield* client((answer, step) =>
    step === "call at home"
      ? Effect.andThen(delay.pass, answer)
      : Effect.tap(answer, Deferred.succeed(locked, undefined))
  )
  const running = yield* Effect.forkScoped(younger.transact(both, options))
  yield* Deferred.await(locked)
  yield* finishOlder
  yield* delay.open
  yield* Fiber.join(running)
})

/** A transaction reads an account. Its node restarts, and another client pays into the account. Then it reads again. */
export const restartBetweenReads: Script = Effect.fnUntraced(function* (client, { restart }) {
  const read: Input = { _tag: "Balance", account: "paris/a" }
  const finish = yield* begin(client, inTurn(read, read))
  yield* restart(paris)
  const other = yield* client()
  yield* other.plain({ _tag: "Balance", account: "paris/e" })
  const paying = yield* Effect.forkScoped(other.plain(deposit("paris/a")))
  yield* attempt(Fiber.join(paying), "500 millis")
  yield* finish
  yield* Fiber.join(paying)
})

/** An audit has read Paris. A younger transfer from Tokyo opens an account in Paris. Then the audit reads Tokyo. */
export const phantom: Script = Effect.fnUntraced(function* (client) {
  const finishAudit = yield* begin(client, audit)
  const paying = yield* Effect.forkScoped(
    (yield* client()).transact(inTurn(...transfer("tokyo/a", "paris/b")), options),
  )
  yield* attempt(Fiber.join(paying), "1 second")
  yield* finishAudit
  yield* Fiber.join(paying)
})

/** An audit has read Paris, and is aborted there for an older transfer. It reads Tokyo, and fails for the wrong total. */
export const woundedAudit: Script = Effect.fnUntraced(function* (client) {
  const elsewhere: Input = { _tag: "Balance", account: "tokyo/z" }
  const finishTransfer = yield* begin(client, inTurn(elsewhere, ...transfer("paris/a", "tokyo/a")))
  const finishAudit = yield* begin(client, audit)
  yield* finishTransfer
  yield* finishAudit
})
