/**
 * Compares what live queries have shown with fresh reads. A client has waited for its queries to catch up, so a fresh read
 * must give the same answer at one of the positions that the log passed meanwhile.
 *
 * An answer may also depend on the time and on random numbers. So the fresh read takes both from the node's run that gave it.
 *
 * @module
 */
import { violated } from "../../../../internal/invariant.ts"
import type * as messages from "../../../../replicated/wire/messages.ts"
import type { Judged } from "../../Verdict.ts"
import type { Input } from "../randomCalls.ts"
import { readsOf, type Suite } from "../Suite.ts"
import { isSame, keyOf } from "./Calls.ts"
import { callInWords, exitInWords } from "./Failure.ts"
import type { Read } from "./Journal.ts"
import { type Replay, withoutSession } from "./Replay.ts"

/** A read, and what its middleware provides. */
export type Query = Pick<Input, "call" | "provided">

/** What a live query showed once it had caught up. */
export interface LiveAnswer {
  readonly client: string
  readonly query: Query
  readonly shown: messages.Exit
  /** The positions of the log when the client began to wait, and when it looked. */
  readonly from: number
  readonly to: number
  readonly atMs: number
}

/** The live answers of a day, by the position at which each wait began. */
export class LiveAnswers {
  readonly #byStart = new Map<number, Array<LiveAnswer>>()

  add(answer: LiveAnswer): void {
    this.#byStart.getOrInsert(answer.from, []).push(answer)
  }

  from(position: number): ReadonlyArray<LiveAnswer> {
    return this.#byStart.get(position) ?? []
  }
}

/** The name of this check, as the report prints it. */
const liveQueryOf = (service: string, procedure: string): string => `a live query of ${service}.${procedure}`

/** The checks of the live queries of some services, each with how often it has passed. */
export const liveChecksOf = (services: Suite["called"], counts: ReadonlyMap<string, number>): Judged => {
  const checks = services.flatMap((service) => readsOf(service).map((read) => liveQueryOf(service.name, read)))
  return Object.fromEntries(checks.map((what) => [what, counts.get(what) ?? 0]))
}

/** A read at a node, with the ordinal that its random numbers depend on. */
export type Run = Read & { readonly ordinal: number }

/** Judges live answers while a replay goes through the log. */
export class LiveJudge {
  /** How many answers have passed, by the name of their check. */
  readonly counts: Map<string, number> = new Map()
  readonly #answers: LiveAnswers
  readonly #replay: Replay
  /** The runs so far, by their query. */
  readonly #runs = new Map<string, Array<Run>>()
  /** The answers that no fresh read has given yet. */
  #open: ReadonlyArray<LiveAnswer> = []

  constructor(answers: LiveAnswers, replay: Replay) {
    this.#answers = answers
    this.#replay = replay
  }

  /** Notes a read that a node has answered by the present position. */
  ran(key: string, run: Run): void {
    this.#runs.getOrInsert(key, []).push(run)
  }

  /** Call it at each position, after its reads. Returns the first wrong answer, if there is one. */
  judgeAt(position: number): { readonly what: string; readonly atMs: number } | undefined {
    this.#open = [...this.#open, ...this.#answers.from(position)].filter((answer) => !this.#passes(answer))
    const wrong = this.#open.find(({ to }) => to <= position)
    return wrong && { what: this.#describe(wrong), atMs: wrong.atMs }
  }

  #passes(answer: LiveAnswer): boolean {
    if (this.#runsBehind(answer).findLast((run) => isSame(this.#readAgain(answer, run), answer.shown)) === undefined) {
      return false
    }
    const check = liveQueryOf(answer.query.call.service, answer.query.call.procedure)
    this.counts.set(check, this.counts.getOrInsert(check, 0) + 1)
    return true
  }

  #runsBehind({ query, shown }: LiveAnswer): ReadonlyArray<Run> {
    return this.#runs.getOrInsert(keyOf(this.#replay, query.call), []).filter(({ exit }) => isSame(exit, shown))
  }

  /** Clients may share a run, so it may have had another caller. */
  #readAgain({ query: { call, provided } }: LiveAnswer, { asked, ordinal }: Run): messages.Exit {
    const [located, name, payload, seed, , moment] = asked
    const caller = provided && located.service.service.provided.decode(provided)
    if (typeof caller === "string") return violated("a drawn caller does not fit its Schemas")
    return this.#replay.read([located, name, payload, seed, caller, moment], withoutSession(call, provided), ordinal)
  }

  #describe(answer: LiveAnswer): string {
    const { client, query, shown } = answer
    const run = this.#runsBehind(answer).at(-1)
    const why = run === undefined
      ? "no node has given that answer"
      : `a fresh read gives "${exitInWords(this.#readAgain(answer, run))}"`
    return `a live query is wrong: ${client} follows ${callInWords(query.call)}, which shows "${exitInWords(shown)}" ` +
      `after it has caught up, but ${why}`
  }
}
