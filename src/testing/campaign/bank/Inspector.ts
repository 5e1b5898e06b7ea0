/**
 * Looks into the state machines of one cluster. Their records of transactions must be equal after each batch, whether they
 * come from the log or from a snapshot.
 *
 * @module
 */
import type { Batch, Call } from "../../../replicated/machine/Batch.ts"
import type { Work } from "../../../replicated/machine/snapshot/Work.ts"
import type { Answer, StateMachine, StateMachineImage } from "../../../replicated/machine/StateMachine.ts"
import type { OpenTransaction } from "../../../replicated/machine/transactions/OpenTransaction.ts"
import { isWaiting } from "../../../replicated/machine/transactions/Scheduler.ts"
import * as Wire from "../../../replicated/wire/transactions.ts"
import { type Evaluated, observed, type Observer } from "../../cluster/observed.ts"
import { orderIn } from "../services/audit/orders.ts"
import type { BankStage } from "./situations.ts"

/** A question to a home, and how that found the attempt. */
interface Question {
  readonly name: string
  readonly aborts: boolean
  readonly found: Wire.Fate | undefined
}

const questionsIn = (call: Call, answer: Answer | undefined): ReadonlyArray<Question> => {
  const done = answer?._tag === "Answered" ? orderIn(call, answer.exit) : undefined
  if (done?.order._tag !== "Ask") return []
  return done.order.attempts.map(({ aborts, attempt }, at) => ({
    name: Wire.nameOf(attempt),
    aborts,
    found: done.found[at],
  }))
}

/** Counts the situations of one cluster's transactions, and compares its replicas. */
export class Inspector {
  /** What the cluster keeps of transactions after its latest batch; `undefined` if nothing. */
  leftovers: string | undefined
  /** If those are only records of aborts: how long the service's time has to run until the last of them expires. */
  expiresInMs = 0
  /** The records and the answers after each batch, as the first replica to apply it had them. */
  readonly #outcomes: Array<string> = []
  /** All attempts that have called this cluster, and those of them that it has wounded for another home. */
  readonly #called = new Set<string>()
  readonly #wounded = new Set<string>()
  #view = 1
  readonly #cluster: string
  readonly #viewOf: () => number
  readonly #stage: BankStage

  constructor(cluster: string, viewOf: () => number, stage: BankStage) {
    this.#cluster = cluster
    this.#viewOf = viewOf
    this.#stage = stage
  }

  /** The same machine, under inspection. */
  machine(Base: typeof StateMachine): typeof StateMachine {
    const { reached } = this.#stage.situations
    const installing: Observer["installing"] = (machine, evaluated, install) => {
      const before = [...machine.transactions.open.values()]
      install()
      this.#applied(machine, before, evaluated)
    }
    return class extends observed(Base, { installing }) {
      override imageWith(...given: Parameters<StateMachine["imageWith"]>): StateMachineImage {
        if (this.transactions.open.size > 0) reached("a snapshot with open transactions")
        return super.imageWith(...given)
      }

      override *restoring(...given: Parameters<StateMachine["restoring"]>): Work<void> {
        yield* super.restoring(...given)
        if (this.transactions.open.size > 0) reached("a replica that took open transactions from a snapshot")
      }
    }
  }

  #applied(
    machine: StateMachine,
    before: ReadonlyArray<OpenTransaction>,
    { answers, batch, late }: Evaluated,
  ) {
    const { batches, transactions: { image, locks } } = machine
    const outcome = JSON.stringify({ records: image, answers, late })
    const first = this.#outcomes[batches]
    if (first === undefined) {
      this.#outcomes[batches] = outcome
      this.leftovers = image === undefined
        ? locks.isEmpty ? undefined : "locks without an owner"
        : JSON.stringify(image)
      const isOver = image?.open.length === 0 && image.waiters.length === 0 && image.decisions.committed.length === 0
      this.expiresInMs = isOver ? Math.max(...image.decisions.aborted.map(([, untilMs]) => untilMs)) - machine.nowMs : 0
      this.#count(machine, before, batch, answers)
    } else if (outcome !== first) {
      this.#stage.violated(`two replicas of ${this.#cluster} differ after batch ${batches}:\n${first}\n${outcome}`)
    }
  }

  #count(machine: StateMachine, before: ReadonlyArray<OpenTransaction>, batch: Batch, answers: ReadonlyArray<Answer>) {
    const { reached } = this.#stage.situations
    const { decisions, open, wounded } = machine.transactions
    const asked = new Set<string>()
    for (const [at, entry] of batch.entries.entries()) {
      const answer = answers[at]
      if (entry._tag === "AwaitLocks" && isWaiting(answer)) reached("a plain read that waited for a lock")
      if (entry._tag !== "Call") continue
      if (entry.transaction !== undefined) this.#countCall(Wire.nameOf(entry.transaction), open, answer)
      else if (isWaiting(answer)) reached("a plain call that waited for a lock")
      for (const question of questionsIn(entry, answer)) {
        if (question.aborts) asked.add(question.name)
        this.#countQuestion(question)
      }
    }
    for (const { expiryMs, name } of before) {
      if (expiryMs <= machine.nowMs) reached("a transaction that expired at its home")
      else if (decisions.aborted.has(name) && !asked.has(name)) reached("a transaction wounded at its home")
    }
    for (const { name } of wounded) {
      if (!this.#wounded.has(name)) reached("a transaction wounded through another cluster")
      this.#wounded.add(name)
    }
    const view = this.#viewOf()
    if (view > this.#view && before.length > 0) reached("a change of members or protocol while a transaction was open")
    this.#view = view
  }

  #countCall(name: string, open: ReadonlyMap<string, OpenTransaction>, answer: Answer | undefined): void {
    const { reached } = this.#stage.situations
    if (isWaiting(answer)) reached("a call of a transaction that waited for a lock")
    if (answer?._tag === "Invalid" && !open.has(name)) reached("a call that came after the end of its transaction")
    this.#called.add(name)
  }

  #countQuestion({ aborts, found, name }: Question): void {
    const { reached } = this.#stage.situations
    if (found === "committed") reached("a commit that a cluster learned by asking the home")
    if (found === "aborted" && !aborts) reached("an orphan that its home disowned")
    if (found === "open" && aborts && !this.#called.has(name)) {
      reached("a rollback that reached the home before any call")
    }
  }
}
