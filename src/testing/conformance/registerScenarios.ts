/**
 * The tests of `Register`. Any call may have an unknown outcome, so each test records its calls and checks that they
 * are linearizable.
 *
 * @module
 */
import assert from "node:assert/strict"
import { Effect, type Schema } from "effect"
import { sortedTextOf } from "../../model/Json.ts"
import type { RegisterClaims } from "../../protocols/Claims.ts"
import type { RegisterService } from "../../protocols/Register.ts"
import { format, Linearizability, Models, Recorder } from "../checking/mod.ts"
import { atOnce, type Need, type Node, retrying, type RoleCluster, type Scenario } from "./Cluster.ts"

/** An empty register holds `null`, also for the checker. */
const heldAs = (value: Schema.Json): string | null => value === null ? null : sortedTextOf(value)

/** Repeats each call until it completes, and records every attempt. */
class Calls {
  readonly #recorder = new Recorder<Models.KeyValueInput, Models.KeyValueOutput>()
  #attempts = 0

  read(node: Node<RegisterService>, name: string): Effect.Effect<Schema.Json, unknown> {
    return this.#call(node, { _tag: "Get", name }, node.service.read(name), heldAs)
  }

  write(node: Node<RegisterService>, name: string, value: NonNullable<Schema.Json>): Effect.Effect<void, unknown> {
    return this.#call(
      node,
      { _tag: "Put", name, value: sortedTextOf(value) },
      node.service.write(name, value),
      () => null,
    )
  }

  swap(
    node: Node<RegisterService>,
    name: string,
    expected: Schema.Json,
    value: NonNullable<Schema.Json>,
  ): Effect.Effect<boolean, unknown> {
    const input = { _tag: "CompareAndSwap", name, expected: heldAs(expected), value: sortedTextOf(value) } as const
    return this.#call(node, input, node.service.compareAndSwap(name, expected, value), (isDone) => isDone)
  }

  verify(): void {
    const verdict = Linearizability.check({ ...Models.keyValue, name: "register" }, this.#recorder.history)
    if (verdict._tag !== "Linearizable") assert.fail(format(verdict))
  }

  #call<A>(
    { id }: Node<RegisterService>,
    input: Models.KeyValueInput,
    call: Effect.Effect<A, unknown>,
    outputOf: (result: A) => Models.KeyValueOutput,
  ): Effect.Effect<A, unknown> {
    const attempt = Effect.gen({ self: this }, function* () {
      const process = `${id}${this.#attempts++}`
      // The checker needs only the order of events, and a real clock may go back.
      this.#recorder.invoked(process, input, this.#recorder.history.length)
      const result = yield* call
      this.#recorder.returned(process, outputOf(result), this.#recorder.history.length)
      return result
    })
    const hint = input._tag === "CompareAndSwap" ? "; if the protocol has no compare-and-swap, claim swaps: false" : ""
    return retrying(`${id} to complete a call on "${input.name}"${hint}`, attempt)
  }
}

/** Each node reads and writes one register, and swaps it if it can, at the same time as the others. */
const compete = (calls: Calls, nodes: ReadonlyArray<Node<RegisterService>>, name: string, swaps: boolean) =>
  Effect.forEach(
    nodes,
    Effect.fnUntraced(function* (node) {
      for (const turn of [1, 2]) {
        const found = yield* calls.read(node, name)
        if (swaps) yield* calls.swap(node, name, found, `${node.id} swaps ${turn}`)
        yield* calls.write(node, name, `${node.id} writes ${turn}`)
        yield* calls.read(node, name)
      }
    }),
    atOnce,
  )

const scenario = (
  name: string,
  needs: ReadonlyArray<Need>,
  run: (cluster: RoleCluster<RegisterService>, calls: Calls) => Effect.fn.Return<void, unknown>,
): Scenario<RegisterService> => ({
  name,
  needs,
  *run(cluster) {
    const calls = new Calls()
    yield* run(cluster, calls)
    calls.verify()
  },
})

const swapping = scenario("swaps: they compare values by their content", [], function* ({ first }, calls) {
  yield* calls.swap(first, "x", null, { a: 1, b: [0] })
  yield* calls.swap(first, "x", { a: 1, b: [false] }, "wrong")
  yield* calls.swap(first, "x", { b: [0], a: 1 }, "fünf")
  yield* calls.read(first, "x")
})

/** All tests of the operations that a protocol claims. */
export const registerScenarios = ({ swaps }: RegisterClaims): ReadonlyArray<Scenario<RegisterService>> => [
  scenario("reads: a register starts as null, and each node reads the last write", [], function* ({ nodes }, calls) {
    for (const writer of nodes) {
      yield* calls.read(writer, writer.id)
      yield* calls.write(writer, "shared", writer.id)
      for (const reader of nodes) yield* calls.read(reader, "shared")
    }
  }),
  ...swaps ? [swapping] : [],
  scenario("conflicts: calls of all nodes at the same time are linearizable", [], function* ({ nodes }, calls) {
    // Whether calls overlap is a matter of luck, so they get several registers.
    for (const name of ["x", "y", "z"]) {
      if (swaps) yield* Effect.forEach(nodes, (node) => calls.swap(node, name, null, node.id), atOnce)
      yield* compete(calls, nodes, name, swaps)
    }
  }),
  scenario("retries: calls complete although messages are lost and repeated", ["omission"], function* (cluster, calls) {
    cluster.faults.isUnreliable = true
    yield* compete(calls, cluster.nodes, "x", swaps)
  }),
  scenario(
    "lost node: the others go on, whichever node is down, and it reads their writes when it is back",
    ["crash", "a spare node"],
    function* ({ dispensable, nodes }, calls) {
      for (const node of dispensable) {
        yield* node.crash
        for (const other of nodes) if (other !== node) yield* calls.write(other, "x", `${other.id} without ${node.id}`)
        yield* node.start
        yield* calls.read(node, "x")
      }
    },
  ),
  scenario("restarts: a write survives a crash of all nodes", ["crash"], function* ({ first, nodes }, calls) {
    yield* calls.write(first, "x", 1)
    for (const { crash } of nodes) yield* crash
    for (const { start } of nodes) yield* start
    for (const node of nodes) yield* calls.read(node, "x")
  }),
]
