/**
 * The clients of a simulated commit protocol.
 *
 * @module
 */
import { Effect, Random, Schedule } from "effect"
import type { NodeId } from "../../../model/NodeId.ts"
import { AtomicCommit, type Outcome, type Work } from "../../../protocols/AtomicCommit.ts"
import type { Cluster } from "../../simulation/mod.ts"
import { between, oneOf } from "../chance.ts"
import type { Situations } from "../Situations.ts"
import { type Resources, workOf } from "./Resources.ts"

/** The situations that the clients of any commit protocol should reach. */
export const situations = [
  "a transaction that a participant refused",
  "a transaction that a fault aborted",
  "a transaction that committed when its client asked again",
] as const

type Reached = Situations<typeof situations[number]>["reached"]

interface Call {
  readonly node: NodeId
  readonly name: string
  readonly work: Work
}

const soon = Schedule.spaced(20)

/** Clients that begin transactions, and report each outcome to the resources for checking. */
export class Clients {
  readonly #calls: Array<Call> = []
  /** The nodes that must make progress after the last fault. */
  readonly #healed = new Set<NodeId>()
  readonly #cluster: Cluster.Cluster<AtomicCommit, unknown>
  readonly #resources: Resources
  readonly #reached: Reached

  constructor(cluster: Cluster.Cluster<AtomicCommit, unknown>, resources: Resources, reached: Reached) {
    this.#cluster = cluster
    this.#resources = resources
    this.#reached = reached
  }

  /** The names of all transactions so far. */
  get names(): ReadonlySet<string> {
    return new Set(this.#calls.map(({ name }) => name))
  }

  /** Begins a transaction among random nodes from time to time. */
  load(thinkMs: number): Effect.Effect<never> {
    const transaction = Effect.gen({ self: this }, function* () {
      const { nodes } = this.#cluster
      const among = (yield* Random.shuffle(nodes)).slice(0, yield* between(1, nodes.length))
      const refuser = yield* oneOf(among[0], undefined, undefined, undefined, undefined)
      const outcome = yield* this.#begin(yield* Random.choice(among), workOf(among, refuser))
      if (outcome === "committed") return
      this.#reached(
        refuser === undefined ? "a transaction that a fault aborted" : "a transaction that a participant refused",
      )
    })
    const think = Effect.flatMap(Random.nextBetween(0, 2 * thinkMs), Effect.sleep)
    return Effect.forever(Effect.andThen(think, Effect.forkChild(Effect.ignore(transaction))))
  }

  /** Waits until a node is in doubt about no earlier transaction, and then commits one with the other healed nodes. */
  insist(node: NodeId): Effect.Effect<void> {
    return Effect.gen({ self: this }, function* () {
      this.#healed.add(node)
      yield* this.#released(node)
      yield* Effect.suspend(() => this.#begin(node, workOf([...this.#healed]))).pipe(
        Effect.filterOrFail((outcome) => outcome === "committed"),
        Effect.retry(soon),
        Effect.orDie,
      )
    })
  }

  /** Repeats every call of the day until it has an outcome, and waits until all resources are free. */
  get settle(): Effect.Effect<void> {
    return Effect.gen({ self: this }, function* () {
      yield* Effect.forEach(this.#calls, (call) => Effect.orDie(Effect.retry(this.#call(call), soon)), {
        concurrency: "unbounded",
      })
      for (const node of this.#cluster.nodes) yield* this.#released(node)
    })
  }

  #released(node: NodeId): Effect.Effect<void> {
    return Effect.gen({ self: this }, function* () {
      for (const id of this.#resources.preparedAt(node)) {
        while (this.#resources.statesOf(id)[node] === "prepared") yield* Effect.sleep(20)
      }
    })
  }

  /** A client that gets no outcome asks once more, a second later. */
  #begin(node: NodeId, work: Work): Effect.Effect<Outcome, unknown> {
    const call = { node, name: `t${this.#calls.length}`, work }
    this.#calls.push(call)
    return Effect.catch(this.#call(call), () =>
      Effect.map(Effect.delay(this.#call(call), 1000), (outcome) => {
        if (outcome === "committed") this.#reached("a transaction that committed when its client asked again")
        return outcome
      }))
  }

  #call({ name, node, work }: Call): Effect.Effect<Outcome, unknown> {
    return this.#cluster.on(node)(Effect.flatMap(AtomicCommit, ({ commit }) => commit(name, work))).pipe(
      Effect.tap((outcome) => Effect.sync(() => this.#resources.saw("its client", `${node}/${name}`, outcome))),
    )
  }
}
