/**
 * Checks that what clients saw is linearizable. The log gives the order, so no search is needed: each answer must be one
 * that the handlers give at a position which the log reached while the client waited.
 *
 * @module
 */
import type { Exit } from "../../../../replicated/wire/messages.ts"
import type { Asked } from "./Calls.ts"
import { callInWords, exitInWords } from "./words.ts"

/** The answer of the handlers to a call in the log, or to a read at a replica. */
export interface Given {
  /** Equal for equal calls. */
  readonly key: string
  readonly position: number
  readonly exit: Exit
}

/** A call whose outcome the log does not explain. */
export interface Mismatch {
  readonly asked: Asked
  readonly what: string
  /** Whether the log lacks the call, rather than holding it too often. */
  readonly isMissing: boolean
}

/** Whether two answers are the same. */
export const isSame = (a: Exit, b: Exit): boolean => a === b || JSON.stringify(a) === JSON.stringify(b)

const endOf = ({ ended }: Asked): number => ended?.position ?? Infinity

const hasHeard = (asked: Asked, { exit, position }: Given): boolean =>
  typeof asked.outcome !== "string" && position <= endOf(asked) && isSame(asked.outcome, exit)

const unexplained = (asked: Asked, why: string): ReadonlyArray<Mismatch> => {
  const { client, outcome, procedure } = asked
  if (typeof outcome === "string") return []
  const heard = `${client} called ${callInWords(procedure)}, and heard "${exitInWords(outcome)}"`
  return [{ asked, what: `the answers are not linearizable: ${heard}, but ${why}`, isMissing: true }]
}

const uncalled = (latest: Asked, { exit }: Given): Mismatch => {
  const call = `${callInWords(latest.procedure)}: ${exitInWords(exit)}`
  const what = `the answers are not linearizable: the log holds ${call}, which no client heard of or gave up on`
  return { asked: latest, what, isMissing: false }
}

/** Checks equal reads. One answer of a replica may serve many. */
export const matchReads = (reads: ReadonlyArray<Asked>, given: ReadonlyArray<Given>): ReadonlyArray<Mismatch> => {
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
 * Pairs equal calls with their entries, one to one. An entry goes to the caller that heard its answer and stopped waiting
 * first, and otherwise to one that heard nothing. No other pairing leaves fewer over.
 */
export const matchCalls = (calls: ReadonlyArray<Asked>, entries: ReadonlyArray<Given>): ReadonlyArray<Mismatch> => {
  let waiting: Array<Asked> = []
  const lost: Array<Asked> = []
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
