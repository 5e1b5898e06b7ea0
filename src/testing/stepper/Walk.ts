/**
 * A walk: the steps that a reader has taken through a model. Each step has a key, by which a link names it.
 *
 * @module
 */
import { crc32 } from "../../internal/hashes.ts"
import { violated } from "../../internal/invariant.ts"
import { textOf } from "../../trace/json.ts"
import type { MessageSnapshot, Snapshot, Transition } from "../explore/Counterexample.ts"
import { InvalidModel } from "../explore/Layout.ts"
import { snapshotOf } from "../explore/Tracer.ts"
import { causeOf, choiceOf, receivedIn, type Step, type Walker } from "../explore/Walker.ts"

export interface Keyed extends Step {
  readonly key: string
}

/** What became of a message that a "set" network still holds. */
export type Fate = "delivered" | "lost"

/** A step that was taken, and what can happen after it. */
export interface Taken extends Keyed, Transition {
  readonly next: ReadonlyArray<Keyed>
  /** The failures of the handlers that could run next. */
  readonly defects: ReadonlyArray<string>
  /** In a "set" network, the fate of each message since it was last sent, by `nameOf`. The others are in flight. */
  readonly fates: ReadonlyMap<string, Fate>
}

/** A text that is equal for copies of a message. */
export const nameOf = ({ from, message, to }: MessageSnapshot): string => textOf([from, to, message])

/**
 * A key is a checksum of what the reader chose, and not of what came of it. So a link still works after a change to a
 * handler, for as long as its steps are possible. Further steps with the same checksum are numbered.
 */
const keyed = (steps: ReadonlyArray<Step>): ReadonlyArray<Keyed> => {
  const counts = new Map<string, number>()
  return steps.map((step) => {
    const sum = crc32(choiceOf(step), 0).toString(36)
    const count = (counts.get(sum) ?? 0) + 1
    counts.set(sum, count)
    return { ...step, key: count === 1 ? sum : `${sum}-${count}` }
  })
}

const fatesAfter = (before: Taken["fates"] | undefined, { happenings }: Step): Taken["fates"] => {
  const fates = new Map(before)
  for (const happening of happenings) {
    const received = receivedIn(happening)
    if (received !== undefined) fates.set(nameOf(received), "delivered")
    if (happening._tag === "Lost") fates.set(nameOf(happening), "lost")
    if ("sent" in happening) { for (const sent of happening.sent) fates.delete(nameOf(sent)) }
  }
  return fates
}

/**
 * A "set" network loses a message by never delivering it, so its model has no step for that. These steps stay in the
 * same state, and only take a message out of the reader's way.
 */
const lossesIn = (row: Int32Array, { messages }: Snapshot, fates: Taken["fates"]): ReadonlyArray<Step> =>
  messages.filter((message) => !fates.has(nameOf(message))).map((message) => (
    { row, happenings: [{ _tag: "Lost", ...message }], isOptional: true, keepsCopy: false }
  ))

/** A text that is equal for equal states, whichever exploration has numbered their messages. */
const identityOf = ({ history, messages, roles }: Snapshot): string => {
  const links = messages.toSorted((a, b) => `${a.from} ${a.to}`.localeCompare(`${b.from} ${b.to}`))
  return textOf([history, roles.map((role) => ({ ...role })), links.map(nameOf)])
}

/** A walk that grows step by step. Its methods throw `InvalidModel`. */
export class Walk<H> {
  readonly walker: Walker<H>
  readonly starts: readonly [Keyed, ...ReadonlyArray<Keyed>]
  /** The start, and the steps after it. */
  readonly taken: Array<Taken> = []

  constructor(walker: Walker<H>) {
    const { defects: [defect = "its constraint is false at the start; make it weaker"], steps } = walker.starts()
    const [first, ...others] = keyed(steps).filter(({ row }) => walker.isWithin(row))
    if (first === undefined) throw new InvalidModel({ model: walker.model.name, problem: defect })
    this.walker = walker
    this.starts = [first, ...others]
  }

  /** The step with this number, which must have been taken. */
  at(step: number): Taken {
    return this.taken[step] ?? violated(`the walk has no step ${step}`)
  }

  /** Takes the step with this key. Returns false if the model does not allow it now. */
  take(key: string): boolean {
    const step = this.next.find((step) => step.key === key)
    if (step === undefined || !this.walker.isWithin(step.row)) return false
    this.append(step)
    return true
  }

  /** Takes a step that a search has found. */
  follow({ happenings, state }: Transition): void {
    const [cause, identity] = [causeOf(happenings), identityOf(state)]
    const step = this.next.find(({ happenings, row }) =>
      causeOf(happenings) === cause && identityOf(snapshotOf(this.walker.tables, row)) === identity
    )
    if (step === undefined) throw new Error(`a walk cannot take the step ${cause}, which a search has taken`)
    this.append(step)
  }

  private get next(): ReadonlyArray<Keyed> {
    return this.taken.at(-1)?.next ?? this.starts
  }

  private append(step: Keyed): void {
    const isSet = this.walker.model.network === "set"
    const state = snapshotOf(this.walker.tables, step.row)
    const fates = isSet ? fatesAfter(this.taken.at(-1)?.fates, step) : new Map()
    const { defects, steps } = this.walker.from(step.row)
    const next = keyed([...steps, ...isSet ? lossesIn(step.row, state, fates) : []])
    this.taken.push({ ...step, state, fates, next, defects })
  }
}
