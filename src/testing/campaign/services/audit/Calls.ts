/**
 * Records the calls and the linearizable reads of a day's clients, whatever their workload.
 *
 * @module
 */
import { Effect, Exit, Option } from "effect"
import type { Procedure } from "../../../../replicated/client/Command.ts"
import { Rejected } from "../../../../replicated/client/errors.ts"
import type { ReplicatedClientService } from "../../../../replicated/client/ReplicatedClientService.ts"
import type * as messages from "../../../../replicated/wire/messages.ts"
import type { Trace } from "../../../../trace/mod.ts"
import { mayBeDone } from "../Operations.ts"
import type { Journal } from "./Journal.ts"
import { asLogged, type Logged } from "./orders.ts"
import { callInWords, exitInWords } from "./words.ts"

/** A time, and how far the log had then been applied. */
export interface Moment {
  readonly atMs: number
  readonly position: number
}

/** What a client has asked, and what it has heard. */
export interface Asked {
  readonly id: number
  readonly client: string
  readonly procedure: Logged
  readonly isRead: boolean
  readonly began: Moment
  ended?: Moment
  /** A call that has failed had no effect, and never will. */
  outcome: messages.Exit | "failed" | "unknown"
}

/** A node reports this defect of a service only to the caller. */
const isOfPrimaryKey = (error: unknown): boolean =>
  error instanceof Rejected && error.problem.includes("primaryKey threw")

/** The calls of a day, in the order in which they began. */
export class Calls {
  readonly all: Array<Asked> = []
  readonly #journal: Journal

  constructor(journal: Journal) {
    this.#journal = journal
  }

  /** The same client, with a record under this name. */
  recording(own: ReplicatedClientService, client: string): ReplicatedClientService {
    return {
      ...own,
      call: (procedure) => this.#note({ client, procedure, isRead: false }, own.call(procedure), (exit) => exit),
      query: (procedure, consistency) => {
        const answer = own.query(procedure, consistency)
        return consistency === "stale"
          ? answer
          : this.#note({ client, procedure, isRead: true }, answer, ({ exit }) => exit)
      },
    }
  }

  /** The calls as a trace shows them. */
  get operations(): ReadonlyArray<Trace.Operation> {
    return this.all.map(({ began, client, ended, id, outcome, procedure }) => ({
      id,
      client,
      label: callInWords(procedure),
      invokedAt: began.atMs,
      ...ended && { endedAt: ended.atMs },
      ...typeof outcome === "string" ? { outcome } : { outcome: "ok", result: exitInWords(outcome) },
    }))
  }

  get #now(): Moment {
    return { atMs: this.#journal.nowMs, position: this.#journal.position }
  }

  #note<A, E extends { readonly _tag: string }>(
    what: Pick<Asked, "client" | "isRead"> & { readonly procedure: Procedure },
    answer: Effect.Effect<A, E>,
    exitOf: (answer: A) => messages.Exit,
  ): Effect.Effect<A, E> {
    const procedure = asLogged(what.procedure)
    if (procedure === undefined) return answer
    return Effect.suspend(() => {
      const asked: Asked = { ...what, procedure, id: this.all.length, began: this.#now, outcome: "unknown" }
      this.all.push(asked)
      return Effect.onExit(Effect.catchIf(answer, isOfPrimaryKey, Effect.die), (exit) =>
        Effect.sync(() => {
          asked.ended = this.#now
          if (Exit.isSuccess(exit)) asked.outcome = exitOf(exit.value)
          else if (Option.exists(Exit.findErrorOption(exit), (error) => !mayBeDone(error))) {
            asked.outcome = "failed"
          }
        }))
    })
  }
}
