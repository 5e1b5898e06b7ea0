/**
 * The tests of `GenericBroadcast`. A checker watches the nodes, and each test ends when all have executed every chosen
 * command.
 *
 * @module
 */
import assert from "node:assert/strict"
import { Array, Effect, type Scope } from "effect"
import { Recorder } from "../../model/Trace.ts"
import type { Network } from "../../network/Network.ts"
import type { GenericProtocol } from "../../protocols/generic/GenericProtocol.ts"
import { type Access, readsAndWrites } from "../../protocols/generic/relations.ts"
import type { GenericBroadcastService } from "../../protocols/GenericBroadcast.ts"
import type { Options } from "../../protocols/Roles.ts"
import { Checker, format, missingAt } from "../checking/GenericHistory.ts"
import { atOnce, type Node, retrying, type Scenario, startRoles } from "./Cluster.ts"

type Member = Node<GenericBroadcastService>

/** Runs a test on a new cluster, under the checker. */
export const checked = Effect.fnUntraced(function* (
  protocol: GenericProtocol,
  { run }: Scenario<GenericBroadcastService>,
): Effect.fn.Return<void, unknown, Network | Scope.Scope> {
  const checker = new Checker({ ...readsAndWrites, orderedAt: protocol.orderedAt })
  const make = Effect.fnUntraced(function* (options: Options) {
    let isUp = true
    const trace = yield* Recorder
    const recorder: Recorder = (event) => {
      trace?.(event)
      if (isUp) checker.observe(event)
    }
    const service = yield* Effect.provideService(protocol.make({ ...options, ...readsAndWrites }), Recorder, recorder)
    // While a node crashes, its disk only pretends to sync. So its last events do not count.
    yield* Effect.addFinalizer(() => Effect.sync(() => isUp = false))
    return service
  })
  const cluster = yield* startRoles({ ...protocol, make })
  const ending = yield* Effect.exit(Effect.gen(function* () {
    yield* run(cluster)
    for (const { id } of cluster.nodes) {
      const missing = Effect.sync(() => missingAt(checker.history, id).length)
      yield* retrying(`${id} to execute every chosen command`, Effect.filterOrFail(missing, (count) => count === 0))
    }
  }))
  // A violation says more than the timeout that it may have caused.
  const firsts = Array.dedupeWith(checker.history.violations, (a, b) => a.rule === b.rule)
  if (firsts.length > 0) assert.fail(firsts.map(format).join("\n"))
  yield* ending
})

/** Submits a command once, and waits until it has come so far. */
const submit = ({ id, service }: Member, operation: Access, awaited: "committed" | "executed" = "executed") =>
  Effect.flatMap(service.submit(operation), (one) => retrying(`a command to be ${awaited} at ${id}`, one[awaited]))

const read: Access = { reads: ["x"], writes: [] }
const write: Access = { reads: [], writes: ["x"] }
const copy: Access = { reads: ["x"], writes: ["y"] }
const copyBack: Access = { reads: ["y"], writes: ["x"] }

/** All nodes submit reads and writes of two keys at the same time. */
const compete = (nodes: ReadonlyArray<Member>) =>
  Effect.forEach(
    nodes,
    (node) => Effect.forEach([read, write, read, copy, copyBack], (one) => submit(node, one), { concurrency: 2 }),
    atOnce,
  )

export const genericScenarios: ReadonlyArray<Scenario<GenericBroadcastService>> = [{
  name: "turns: each node commits commands, and all execute them in the order that the protocol claims",
  *run({ nodes }) {
    for (const node of [...nodes, ...nodes.toReversed()]) yield* submit(node, write, "committed")
  },
}, {
  name: "conflicts: commands of all nodes at the same time run in one order where they conflict",
  *run({ nodes }) {
    for (let round = 0; round < 3; round++) yield* compete(nodes)
  },
}, {
  name: "retries: each command runs once although messages are lost and repeated",
  needs: ["omission"],
  *run({ faults, nodes }) {
    faults.isUnreliable = true
    yield* compete(nodes)
  },
}, {
  name: "catching up: a node that was cut off executes what it has missed, without a further command",
  needs: ["omission", "a spare node"],
  *run({ dispensable: [absent = null], faults, nodes }) {
    faults.isolated = absent
    yield* compete(nodes.filter((node) => node !== absent))
    faults.isolated = null
  },
}, {
  name: "lost node: the others go on, whichever node crashes with a command under way",
  needs: ["crash", "a spare node"],
  *run({ dispensable, nodes }) {
    for (const node of dispensable) {
      yield* node.service.submit(write)
      yield* Effect.delay(node.crash, 1)
      for (const other of nodes) if (other !== node) yield* submit(other, write)
      yield* node.start
      yield* submit(node, read)
    }
  },
}, {
  name: "restarts: after a crash of all nodes, each executes the committed commands again",
  needs: ["crash"],
  *run({ first, nodes }) {
    yield* compete(nodes)
    yield* submit(first, write, "committed")
    for (const { crash } of nodes) yield* crash
    for (const { start } of nodes) yield* start
    for (const node of nodes) yield* submit(node, read)
  },
}]
