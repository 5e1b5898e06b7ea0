/**
 * Records the calls and the linearizable reads of a day's clients, whatever their workload, and matches them with the
 * log.
 *
 * @module
 */
import { Effect, Exit, Option } from "effect"
import type { Procedure } from "../../../../replicated/client/calls.ts"
import { Rejected } from "../../../../replicated/client/errors.ts"
import type { ReplicatedClientService } from "../../../../replicated/client/ReplicatedClientService.ts"
import type { MachineState } from "../../../../replicated/machine/MachineState.ts"
import type * as messages from "../../../../replicated/wire/messages.ts"
import type { Trace } from "../../../../trace/mod.ts"
import { mayBeDone } from "../Workload.ts"
import { asLogged, callInWords, exitInWords, type Logged } from "./Failure.ts"
import type { Journal } from "./Journal.ts"

/** A time, and how far the log had then been applied. */
export interface LogTime {
  readonly atMs: number
  readonly position: number
}

/** What a client has asked, and what it has heard. */
export interface ClientCall {
  readonly id: number
  readonly client: string
  readonly procedure: Logged
  readonly isRead: boolean
  readonly began: LogTime
  ended?: LogTime
  /** A call that has failed had no effect, and never will. */
  outcome: messages.Exit | "failed" | "unknown"
}

/** A node reports this defect of a service only to the caller. */
const isOfPrimaryKey = (error: unknown): boolean =>
  error instanceof Rejected && error.problem.includes("primaryKey threw")

/** The calls of a day, in the order in which they began. */
export class Calls {
  readonly all: Array<ClientCall> = []
  /** The latest read of each procedure, be it a query or a live query. */
  readonly latestReads: Map<string, Procedure> = new Map()
  readonly #journal: Journal

  constructor(journal: Journal) {
    this.#journal = journal
  }

  /** Wraps a client so that its calls are recorded under this name. */
  recording(own: ReplicatedClientService, client: string): ReplicatedClientService {
    return {
      ...own,
      call: (procedure) => this.#note({ client, procedure, isRead: false }, own.call(procedure), (exit) => exit),
      live: (procedure) => {
        this.#noteRead(procedure)
        return own.live(procedure)
      },
      query: (procedure, consistency) => {
        this.#noteRead(procedure)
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

  get #now(): LogTime {
    return { atMs: this.#journal.nowMs, position: this.#journal.position }
  }

  #noteRead(read: Procedure): void {
    this.latestReads.set(`${read.service}.${read.procedure}`, read)
  }

  #note<A, E extends { readonly _tag: string }>(
    what: Pick<ClientCall, "client" | "isRead"> & { readonly procedure: Procedure },
    answer: Effect.Effect<A, E>,
    exitOf: (answer: A) => messages.Exit,
  ): Effect.Effect<A, E> {
    const procedure = asLogged(what.procedure)
    if (procedure === undefined) return answer
    return Effect.suspend(() => {
      const asked: ClientCall = { ...what, procedure, id: this.all.length, began: this.#now, outcome: "unknown" }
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

// ---------------------------------------------------------------------------------------------------------------------
// Checks that what clients saw is linearizable. The log gives the order, so no search is needed: each answer must be one
// that the handlers give at a position which the log reached while the client waited.

/** The answer of the handlers to a call in the log, or to a read at a replica. */
export interface HandlerAnswer {
  /** Equal for equal calls. */
  readonly key: string
  readonly position: number
  readonly exit: messages.Exit
}

/** A call whose outcome the log does not explain. */
interface Mismatch {
  readonly asked: ClientCall
  readonly what: string
  /** Whether the log lacks the call, rather than holding it too often. */
  readonly isMissing: boolean
}

/** Whether two answers are the same. */
export const isSame = (a: messages.Exit, b: messages.Exit): boolean =>
  a === b || JSON.stringify(a) === JSON.stringify(b)

const endOf = ({ ended }: ClientCall): number => ended?.position ?? Infinity

const hasHeard = (asked: ClientCall, { exit, position }: HandlerAnswer): boolean =>
  typeof asked.outcome !== "string" && position <= endOf(asked) && isSame(asked.outcome, exit)

const unexplained = (asked: ClientCall, why: string): ReadonlyArray<Mismatch> => {
  const { client, outcome, procedure } = asked
  if (typeof outcome === "string") return []
  const heard = `${client} called ${callInWords(procedure)}, and heard "${exitInWords(outcome)}"`
  return [{ asked, what: `the answers are not linearizable: ${heard}, but ${why}`, isMissing: true }]
}

const uncalled = (latest: ClientCall, { exit }: HandlerAnswer): Mismatch => {
  const call = `${callInWords(latest.procedure)}: ${exitInWords(exit)}`
  const what = `the answers are not linearizable: the log holds ${call}, which no client heard of or gave up on`
  return { asked: latest, what, isMissing: false }
}

/** Checks equal reads. One answer of a replica may serve many. */
export const matchReads = (
  reads: ReadonlyArray<ClientCall>,
  given: ReadonlyArray<HandlerAnswer>,
): ReadonlyArray<Mismatch> => {
  let first = 0
  return reads.flatMap((asked) => {
    while ((given[first]?.position ?? Infinity) < asked.began.position) first++
    for (let index = first, answer = given[index]; answer && answer.position <= endOf(asked); answer = given[++index]) {
      if (hasHeard(asked, answer)) return []
    }
    return unexplained(asked, "the service was not in such a state while it waited")
  })
}

/**
 * Pairs equal calls with their entries, one to one. An entry goes to the caller that heard its answer and stopped
 * waiting first, and otherwise to one that heard nothing. No other pairing leaves fewer over.
 */
export const matchCalls = (
  calls: ReadonlyArray<ClientCall>,
  entries: ReadonlyArray<HandlerAnswer>,
): ReadonlyArray<Mismatch> => {
  let waiting: Array<ClientCall> = []
  const lost: Array<ClientCall> = []
  const surplus: Array<Mismatch> = []
  let [begun, unknown] = [0, 0]
  for (const entry of entries) {
    for (let next = calls[begun]; next !== undefined && next.began.position < entry.position; next = calls[++begun]) {
      if (next.outcome === "unknown") unknown++
      else waiting.push(next)
    }
    const [heard] = waiting.filter((asked) => hasHeard(asked, entry)).sort((a, b) => endOf(a) - endOf(b))
    lost.push(...waiting.filter((asked) => endOf(asked) < entry.position))
    waiting = waiting.filter((asked) => asked !== heard && endOf(asked) >= entry.position)
    const latest = calls[begun - 1]
    if (heard !== undefined || latest === undefined) continue
    if (unknown > 0) unknown--
    else surplus.push(uncalled(latest, entry))
  }
  const missing = [...lost, ...waiting, ...calls.slice(begun)]
  return [...missing.flatMap((asked) => unexplained(asked, "the log got no such entry while it waited")), ...surplus]
}

/** A replica has only the decoded payload of a read, which may encode to other JSON than the client sent. */
export const keyOf = ({ services }: MachineState, { payload, procedure, service, transaction }: Logged): string => {
  const codec = services.get(service)?.service.procedures.get(procedure)?.payload
  const decoded = codec?.decode(payload)
  const json = codec && decoded && Exit.isSuccess(decoded) ? codec.encode(decoded.value) : payload
  return JSON.stringify([service, procedure, json, transaction?.id, transaction?.number])
}

/** Matches all calls and reads with the answers of handlers, which must be sorted by their positions. */
export const mismatchesOf = (
  machine: MachineState,
  asked: ReadonlyArray<ClientCall>,
  toCalls: Iterable<HandlerAnswer>,
  toReads: Iterable<HandlerAnswer>,
): ReadonlyArray<Mismatch> =>
  [false, true].flatMap((isRead) => {
    const answers = Map.groupBy(isRead ? toReads : toCalls, ({ key }) => key)
    const byKey = Map.groupBy(asked.filter((one) => one.isRead === isRead), (one) => keyOf(machine, one.procedure))
    return [...byKey].flatMap(([key, equal]) => (isRead ? matchReads : matchCalls)(equal, answers.get(key) ?? []))
  })
