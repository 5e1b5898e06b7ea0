/**
 * Histories of transactions. A transaction is a list of calls to any model, and counts as one operation of a history.
 *
 * @module
 */
import { Schema } from "effect"
import type * as Histories from "./History.ts"
import type { Model } from "./Model.ts"

/** A call within a transaction. It has no output if the client received none. */
export interface Call<I, O> {
  readonly input: I
  readonly output?: O
}

/** The calls of a transaction, in order. Each sees the effects of the earlier ones. */
export type Transaction<I, O> = ReadonlyArray<Call<I, O>>

/**
 * How a transaction returned. One that `rolled back` has no effect, but its client relies on the outputs, for example
 * on a refused withdrawal. So they are checked. The outputs of a transaction that `Failed` are not.
 */
export type End = "committed" | "rolled back"

/** A history of transactions. Each invocation lists all calls that the transaction went on to make. */
export type History<I, O> = Histories.History<Transaction<I, O>, End>

/** The different states that a call may lead to from any of these. */
export const statesAfter = <S, I, O>(
  { key, step }: Model<S, I, O>,
  states: ReadonlyArray<S>,
  { input, output }: Call<I, O>,
): ReadonlyArray<S> => {
  const nexts = states.flatMap((state) => step(state, input, output))
  return nexts.length <= 1 ? nexts : [...new Map(nexts.map((next) => [key(next), next])).values()]
}

/** The model whose operations are whole transactions. It has no independent parts, since a transaction may span them. */
export const model = <S, I, O>(ofCalls: Model<S, I, O>): Model<S, Transaction<I, O>, End> => ({
  name: ofCalls.name,
  input: Schema.Array(Schema.Struct({ input: ofCalls.input, output: Schema.optionalKey(ofCalls.output) })),
  output: Schema.Literals(["committed", "rolled back"]),
  initial: ofCalls.initial,
  step: (state, calls, end) => {
    const nexts = calls.reduce<ReadonlyArray<S>>((states, call) => statesAfter(ofCalls, states, call), [state])
    return end === "rolled back" && nexts.length > 0 ? [state] : nexts
  },
  key: ofCalls.key,
  describe: (calls, end) =>
    `${calls.map(({ input, output }) => ofCalls.describe(input, output)).join("; ")} (${end ?? "outcome unknown"})`,
  show: ofCalls.show,
  isRead: (calls) => calls.every(({ input }) => ofCalls.isRead(input)),
})

/**
 * Records transactions as they happen, one at a time per process. Each attempt is a transaction of its own. The caller
 * passes the time, in milliseconds of one clock that never goes back.
 */
export class Recorder<I, O> {
  readonly #events: Array<Histories.Event<Transaction<I, O>, End>> = []
  readonly #open = new Map<string, Array<Call<I, O>>>()

  /** The events so far. A transaction that has not ended counts as unknown. */
  get history(): History<I, O> {
    return this.#events.map((event) => event._tag === "Invoked" ? { ...event, input: [...event.input] } : event)
  }

  began(process: string, atMs: number): void {
    const calls: Array<Call<I, O>> = []
    this.#open.set(process, calls)
    this.#events.push({ _tag: "Invoked", process, atMs, input: calls })
  }

  /** Adds a call to the open transaction of a process. Leave out the output if none arrived. */
  called(process: string, input: I, output?: O): void {
    const calls = this.#open.get(process)
    if (calls === undefined) throw new RangeError(`${process} has no open transaction; call \`began\` first`)
    calls.push(output === undefined ? { input } : { input, output })
  }

  committed(process: string, atMs: number): void {
    this.#end({ _tag: "Returned", process, atMs, output: "committed" })
  }

  /** The transaction has no effect, but its outputs must be true. */
  rolledBack(process: string, atMs: number): void {
    this.#end({ _tag: "Returned", process, atMs, output: "rolled back" })
  }

  /** The transaction has no effect, and its outputs mean nothing. */
  failed(process: string, atMs: number): void {
    this.#end({ _tag: "Failed", process, atMs })
  }

  /** The transaction may have committed with the recorded outputs, or may still do so. */
  unknown(process: string, atMs: number): void {
    this.#end({ _tag: "Unknown", process, atMs })
  }

  #end(event: Histories.Event<never, End>): void {
    this.#open.delete(event.process)
    this.#events.push(event)
  }
}
