/**
 * Checks what the clients of the key-value store observed.
 *
 * @module
 */
import { Cause, Exit } from "effect"
import { format, History, Linearizability, Models, RestartHistory, SessionHistory } from "../checking/mod.ts"
import { together, type Verdict } from "./Load.ts"
import { sameData } from "./replicas.ts"

type Seen = History.History<Models.KeyValueInput, Models.KeyValueOutput>

/** Everything that was observed. */
export interface Evidence {
  readonly history: Seen
  /** The values that the keys had after the restart of all nodes. */
  readonly found: ReadonlyMap<string, string>
  /** Keys that could not be read after the restart. */
  readonly unanswered: ReadonlyArray<string>
  /** The values written, as a watch reported them. Each value is written at most once, by one operation. */
  readonly changes: ReadonlyArray<string>
  /** How the watch ended. */
  readonly watched: Exit.Exit<void, { readonly message: string }>
  /** Whether all correct nodes held the same data in the end. */
  readonly isSame: boolean
}

/** The time limit of the search for an order. */
const searchMs = 60_000

const linearizable = (history: Seen): Verdict => {
  const beganMs = performance.now()
  const verdict = Linearizability.check(Models.keyValue, history, {
    isOver: () => performance.now() - beganMs > searchMs,
  })
  switch (verdict._tag) {
    case "Linearizable":
      return { holds: ["each key is linearizable"], violations: [], undecided: [] }
    case "NotLinearizable":
      return { holds: [], violations: [format(verdict)], undecided: [] }
    case "Unknown":
      return { holds: [], violations: [], undecided: [format(verdict)] }
  }
}

/** The operations that write or delete a value. */
const writes = (history: Seen) =>
  History.operations(history).flatMap(({ endMs, input, invokedMs, outcome }) => {
    const isDone = outcome._tag === "Returned" && (input._tag !== "CompareAndSwap" || outcome.output === true)
    if (input._tag === "Get") return []
    const value = input._tag === "Delete" ? null : input.value
    return [{ name: input.name, value, invokedMs, endMs, isDone, isUnknown: outcome._tag === "Unknown" }]
  })

const durable = ({ found, history, unanswered }: Evidence): Verdict => {
  const undecided = unanswered.length === 0 ? [] : [`no answer for ${unanswered.length} keys after the restart`]
  const violations = RestartHistory.violations({
    found,
    writes: writes(history).filter(({ isDone, isUnknown, name }) => (isDone || isUnknown) && !unanswered.includes(name))
      .map(
        ({ endMs, invokedMs, isDone, name, value }) => ({
          name,
          value,
          invokedMs,
          acknowledgedMs: isDone ? endMs : null,
        }),
      ),
  })
  const holds = violations.length === 0 ? ["no acknowledged write was lost in the restart of all nodes"] : []
  return { holds, violations, undecided }
}

const once = ({ changes, history, watched }: Evidence): Verdict => {
  if (Exit.isFailure(watched)) {
    return { holds: [], violations: [], undecided: [`the watch ended early: ${Cause.pretty(watched.cause)}`] }
  }
  const puts = writes(history).flatMap(({ value, ...write }) => value === null ? [] : [{ ...write, value }])
  const valuesOf = (is: (put: typeof puts[number]) => boolean) => new Set(puts.filter(is).map(({ value }) => value))
  const violations = SessionHistory.violations({
    sent: valuesOf(() => true),
    acknowledged: valuesOf(({ isDone }) => isDone),
    refused: valuesOf(({ isDone, isUnknown }) => !isDone && !isUnknown),
    effects: [{ seenBy: "a watch", commands: changes }],
  })
  return { holds: violations.length === 0 ? ["every write took effect once"] : [], violations, undecided: [] }
}

/**
 * Checks that the history is linearizable, that acknowledged writes survived the restart, that each write took effect
 * once, and that all nodes hold the same data.
 */
export const judge = (evidence: Evidence): Verdict =>
  together([linearizable(evidence.history), durable(evidence), once(evidence), sameData(evidence.isSame)])
