/**
 * Judges calls, transactions and watches against an exact model. The changes of a service give the order of its states, so
 * each operation only has to fit one of those.
 *
 * @module
 */
import { Array, Equal } from "effect"
import type { Topics } from "../../../replicated/wire/watches.ts"

/** What a call returns and changes. */
export type Step<Change> = readonly [output: unknown, changes?: ReadonlyArray<Change>]

/** A service whose changes tell its whole state. It shares no code with the handlers. */
export interface Specification<State, Call, Change> {
  readonly initial: State
  /** `index` is that of the next changes. The model may consult the output that was `heard` where it has a choice. */
  readonly step: (state: State, call: Call, index: number, heard: unknown) => Step<Change>
  readonly apply: (state: State, change: Change) => State
  /** Whether the service may make these changes by itself. */
  readonly isDue: (state: State, changes: ReadonlyArray<Change>) => boolean
  readonly topicOf: (change: Change) => string
  /** What an output within a transaction says, if that commits at this index. */
  readonly committed: (output: unknown, index: number) => unknown
}

/** A plain call, or the latest attempt of a transaction. */
export interface Operation<Call> {
  readonly kind: "call" | "transaction" | "stale read"
  readonly calls: ReadonlyArray<Call>
  /** How many operations had ended when it began. */
  readonly after: number
  readonly outputs: Array<unknown>
}

/** A watch has delivered these changes at `index`, and none since `from`. */
interface Delivery<Change> {
  readonly topics: Topics | undefined
  readonly from: number
  readonly index: number
  readonly changes: ReadonlyArray<Change>
}

/** Whether a text is the given one, or lies in a range. */
export const isAmong = (topics: Topics, text: string): boolean =>
  typeof topics === "string" ? text === topics : text.startsWith(topics.prefix ?? "") &&
    text >= (topics.from ?? "") && (topics.to === undefined || text < topics.to)

const json = JSON.stringify

/** All that the clients of one day have observed. */
export class Timeline<State, Call, Change> {
  /** The highest index that a watch of all topics has delivered. */
  latest = 0
  readonly #model: Specification<State, Call, Change>
  readonly #changes = new Map<number, ReadonlyArray<Change>>()
  readonly #deliveries: Array<Delivery<Change>> = []
  readonly #ended: Array<readonly [Operation<Call>, "committed" | "rolled back"]> = []
  readonly #inDoubt = new Set<Operation<Call>>()

  constructor(model: Specification<State, Call, Change>) {
    this.#model = model
  }

  begin(kind: Operation<Call>["kind"], calls: ReadonlyArray<Call>): Operation<Call> {
    return { kind, calls, after: kind === "stale read" ? 0 : this.#ended.length, outputs: [] }
  }

  /** Notes what the client knows by now. Until then, the operation must have no effect. */
  note(operation: Operation<Call>, outcome: "unknown" | "failed" | "committed" | "rolled back"): void {
    this.#inDoubt.delete(operation)
    if (outcome === "unknown") this.#inDoubt.add(operation)
    else if (outcome !== "failed") this.#ended.push([operation, outcome])
  }

  delivered(delivery: Delivery<Change>): void {
    const { changes, index, topics } = delivery
    if (topics === undefined && delivery.from === index && Equal.equals(changes, this.#changes.get(index))) return
    this.#deliveries.push(delivery)
    if (topics !== undefined || changes.length === 0) return
    this.#changes.set(index, changes)
    this.latest = Math.max(this.latest, index)
  }

  /** Whether the watches have missed changes, because those were no longer kept. */
  get hasGaps(): boolean {
    return this.#changes.size < this.latest
  }

  /** The operations that may have had an effect, and the changes by index. */
  get seen(): { readonly history: ReadonlyArray<object>; readonly changes: ReadonlyArray<object> } {
    const all = [...this.#ended, ...this.#inDoubt.values().map((operation) => [operation, "unknown"] as const)]
    return { history: all.map(([operation, outcome]) => ({ ...operation, outcome })), changes: [...this.#changes] }
  }

  /** The deliveries that repeat, skip or alter changes. */
  *wrongDeliveries(): Generator<string> {
    for (const { changes, from, index, topics } of this.#deliveries) {
      const watch = `a watch of ${json(topics ?? "all topics")}`
      if (index < from && changes.length > 0) yield `${watch} got change ${index}, although it was at ${from}`
      for (let at = from; at <= index; at++) {
        const got = at === index ? changes : []
        const due = this.#changes.get(at)?.filter((change) => isAmong(topics ?? {}, this.#model.topicOf(change)))
        if (topics === undefined && got.length === 0) yield `${watch} skipped change ${at}`
        else if (due && !Equal.equals(due, got)) yield `${watch} got ${json(got)} as change ${at}, not ${json(due)}`
      }
    }
  }

  /** Why the operations are not strictly serializable. It can tell only if the watches have seen all changes. */
  *wrongOperations(): Generator<string> {
    if (this.hasGaps) return
    const states = this.#states
    const unexplained = new Map(this.#changes)
    const [floors, excused] = [[0], new Set<number>()]
    for (const [operation, outcome] of this.#ended) {
      const floor = Number(floors[operation.after])
      const place = this.#place(operation, outcome === "committed", states, floor, unexplained, excused)
      if (place === undefined) {
        const calls = operation.calls.map((call, at) => `${json(call)}: ${json(operation.outputs[at])}`).join("; ")
        return yield `not linearizable: no state from change ${floor} on explains a ${operation.kind} (${outcome}): ` +
          `${calls}. That state is ${json(states[floor])}`
      }
      floors.push(Math.max(place, ...floors.slice(-1)))
    }
    const inDoubt = new Set(this.#inDoubt)
    for (const [at, state] of states.entries()) {
      const changes = unexplained.get(at + 1)
      if (changes === undefined || excused.has(at + 1) || this.#model.isDue(state, changes)) continue
      const [only, other] = inDoubt.values().filter((one) => Equal.equals(this.#run(one, state, at + 1), changes))
      if (only === undefined) yield `no call explains change ${at + 1}, ${json(changes)}, of the state ${json(state)}`
      else if (other === undefined) inDoubt.delete(only)
    }
  }

  get #states(): ReadonlyArray<State> {
    let state = this.#model.initial
    const inOrder = [...this.#changes].sort(([one], [other]) => one - other)
    return [state, ...inOrder.map(([, changes]) => state = changes.reduce(this.#model.apply, state))]
  }

  /**
   * The earliest index at which an operation may have ended. Takes its changes out of `unexplained`. If it would have the
   * same outputs right after those changes, they may be another operation's, and are only `excused`.
   */
  #place(
    operation: Operation<Call>,
    hasEffect: boolean,
    states: ReadonlyArray<State>,
    floor: number,
    unexplained: Map<number, ReadonlyArray<Change>>,
    excused: Set<number>,
  ): number | undefined {
    for (let at = floor; at < states.length; at++) {
      const changes = this.#run(operation, Array.getUnsafe(states, at), at + 1)
      if (changes === undefined) continue
      if (changes.length === 0 || !hasEffect) return at
      if (!Equal.equals(changes, unexplained.get(at + 1))) continue
      if (this.#run(operation, Array.getUnsafe(states, at + 1), at + 2)?.length === 0) excused.add(at + 1)
      else unexplained.delete(at + 1)
      return at + 1
    }
  }

  /** The changes of an operation in this state; `undefined` if it would have other outputs. */
  #run({ calls, kind, outputs }: Operation<Call>, before: State, index: number): ReadonlyArray<Change> | undefined {
    const { apply, committed, step } = this.#model
    const final = (output: unknown) => kind === "transaction" ? committed(output, index) : output
    const all: Array<Change> = []
    for (const [at, call] of calls.entries()) {
      const [output, changes = []] = step(all.reduce(apply, before), call, index, outputs[at])
      if (at < outputs.length && !Equal.equals(final(output), final(outputs[at]))) return undefined
      all.push(...changes)
    }
    return all
  }
}
