/** A state machine for tests of transactions. They play the clients, and the other clusters. */
import type { Schema } from "effect"
import { type Answer, Call } from "../../../src/replicated/machine/Batch.ts"
import * as Image from "../../../src/replicated/machine/snapshot/Image.ts"
import { isWaiting } from "../../../src/replicated/machine/transactions/Scheduler.ts"
import { nameOfJob } from "../../../src/replicated/machine/transactions/Waiters.ts"
import type * as ReplicatedService from "../../../src/replicated/ReplicatedService.ts"
import * as Wire from "../../../src/replicated/wire/transactions.ts"
import { Bench } from "../Bench.ts"

export const elsewhere: Wire.Cluster = { name: "elsewhere", id: "e" }

/** The value of an answer, the tag of its error, or what else has happened. */
const gist = (answer: Answer | undefined): unknown => {
  if (isWaiting(answer)) return "waits"
  if (answer?._tag === "Invalid") return answer.reason === "Aborted" ? "aborted" : answer.problem
  if (answer?._tag !== "Answered") return answer
  return answer.exit._tag === "Success"
    ? answer.exit.value
    : answer.exit._tag === "Died"
    ? answer.exit
    : answer.exit.error
}

/** A call. If it waits, its result changes later. */
export interface Asked {
  result: unknown
}

export class TransactionBench {
  bench: Bench
  private readonly services: ReadonlyArray<ReplicatedService.Any>
  private readonly session: string
  private readonly waiting = new Map<string, Asked>()
  private request = 0
  private began = 0

  constructor(...services: ReadonlyArray<ReplicatedService.Any>) {
    this.services = services
    this.bench = new Bench(...services)
    this.session = this.bench.open()
  }

  get transactions() {
    return this.bench.machine.transactions
  }

  /** A ticket that is younger than all earlier ones. */
  begin(home: Wire.Cluster | null = null): Wire.Ticket {
    const beganMs = ++this.began - 1_000_000
    return { id: `t${this.began}`, number: 1, deadlineMs: this.bench.nowMs + 5000, beganMs, timeoutMs: 5000, home }
  }

  ask(transaction: Wire.Ticket | undefined, name: string, payload: Schema.Json = null): Asked {
    const at = name.lastIndexOf(".")
    const [service, procedure] = [name.slice(0, at), name.slice(at + 1)]
    const { session } = this
    const plain = Call({ session, request: this.request++, settled: 0, service, procedure, payload })
    const call = transaction === undefined ? plain : { ...plain, transaction }
    const asked = { result: gist(this.bench.apply(call)[0]) }
    if (asked.result === "waits") this.waiting.set(nameOfJob(call), asked)
    this.hear()
    return asked
  }

  call(transaction: Wire.Ticket | undefined, name: string, payload?: Schema.Json): unknown {
    return this.ask(transaction, name, payload).result
  }

  /** Returns how the attempts were found. */
  order(order: Wire.Order): unknown {
    return Object(this.call(undefined, `${Wire.service}.Order`, Wire.order().encode(order))).found
  }

  commit(attempt: Wire.Ticket, others: ReadonlyArray<Wire.Cluster> = []): unknown {
    return this.order(
      attempt.home === null
        ? { _tag: "Commit", attempt, others }
        : { _tag: "Finish", committed: [Wire.nameOf(attempt)], aborted: [] },
    )
  }

  abort(attempt: Wire.Ticket): unknown {
    return this.order(
      attempt.home === null
        ? { _tag: "Ask", attempts: [{ attempt, aborts: true }] }
        : { _tag: "Finish", committed: [], aborted: [Wire.nameOf(attempt)] },
    )
  }

  /** The committed state, whatever is locked. */
  peek(name: string, payload?: Schema.Json): unknown {
    return gist({ _tag: "Answered", exit: this.bench.query(name, payload), ageMs: 0 })
  }

  pass(ms: number): void {
    this.bench.nowMs += ms
    this.bench.apply()
    this.hear()
  }

  /** Goes on with a machine that starts from a snapshot, perhaps with other services. */
  restart(services = this.services): void {
    const { image, nowMs } = this.bench
    this.bench = Object.assign(new Bench(...services), { nowMs })
    this.bench.restore(Image.decode(image))
  }

  private hear(): void {
    for (const [job, answer] of this.bench.late) {
      const asked = this.waiting.get(job)
      if (asked !== undefined) asked.result = isWaiting(answer) ? "must ask again" : gist(answer)
      this.waiting.delete(job)
    }
  }
}
