/**
 * The resources of simulated nodes. They outlive crashes, as databases do, and check every call that they get.
 *
 * @module
 */
import { Effect, type Layer, Schema } from "effect"
import { type Outcome, Resource, type Work } from "../../../protocols/AtomicCommit.ts"

/** The work of a participant says how it votes, and who else must vote yes. */
const Task = Schema.Struct({ vote: Schema.Literals(["yes", "no"]), among: Schema.Array(Schema.String) })

/** The work of a transaction in which all participants vote yes, except `refuser`. */
export const workOf = (among: ReadonlyArray<string>, refuser?: string): Work =>
  Object.fromEntries(among.map((node) => [node, { vote: node === refuser ? "no" : "yes", among }]))

interface Transaction {
  among: ReadonlyArray<string>
  readonly states: Map<string, "prepared" | Outcome>
  /** The first outcome that a resource or a client saw. */
  first?: { readonly witness: string; readonly outcome: Outcome }
}

/** The resources of all nodes. */
export class Resources {
  readonly #transactions = new Map<string, Transaction>()
  readonly #violated: (violation: string) => void

  constructor(violated: (violation: string) => void) {
    this.#violated = violated
  }

  /** The resource of a node. Each call takes `delayMs`, so that a crash can fall between the resource and the node's disk. */
  layer(node: string, delayMs = 0): Layer.Layer<Resource> {
    const end = (outcome: Outcome) => (id: string) =>
      Effect.delay(Effect.sync(() => this.#end(node, id, outcome)), delayMs)
    return Resource.layer(Task, {
      prepare: (id, task) => Effect.tap(Effect.sync(() => this.#prepare(node, id, task)), Effect.sleep(delayMs)),
      commit: end("committed"),
      abort: end("aborted"),
      prepared: Effect.sync(() => this.preparedAt(node)),
    })
  }

  /** The transactions that hold a node's resource. */
  preparedAt(node: string): ReadonlyArray<string> {
    return [...this.#transactions].filter(([, { states }]) => states.get(node) === "prepared").map(([id]) => id)
  }

  /** The state of a transaction at each resource that has prepared or ended it. */
  statesOf(id: string): { readonly [node: string]: "prepared" | Outcome } {
    return Object.fromEntries(this.#get(id).states)
  }

  /** Checks an outcome against the votes, and against what others have seen. */
  saw(witness: string, id: string, outcome: Outcome): void {
    const transaction = this.#get(id)
    const first = transaction.first ??= { witness, outcome }
    if (first.outcome !== outcome) {
      this.#violated(`${id} is ${first.outcome} for ${first.witness}, but ${outcome} for ${witness}`)
    }
    const silent = transaction.among.find((node) => !transaction.states.has(node))
    if (outcome === "committed" && silent !== undefined) {
      this.#violated(`${id} is committed without a yes from ${silent}`)
    }
  }

  #prepare(node: string, id: string, { among, vote }: typeof Task.Type): "yes" | "no" {
    const transaction = this.#get(id)
    const state = transaction.states.get(node)
    if (state !== undefined) this.#violated(`${node} is asked to prepare ${id}, which it has ${state} already`)
    else if (vote === "yes") transaction.states.set(node, "prepared")
    transaction.among = among
    return vote
  }

  #end(node: string, id: string, outcome: Outcome): void {
    this.saw(node, id, outcome)
    this.#get(id).states.set(node, outcome)
  }

  #get(id: string): Transaction {
    const transaction = this.#transactions.get(id) ?? { among: [], states: new Map() }
    this.#transactions.set(id, transaction)
    return transaction
  }
}
