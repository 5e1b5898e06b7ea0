/**
 * A node that has missed much data, and catches up over a slow link while the leader serves many reads.
 *
 * @module
 */
import { Deferred, Effect, Schedule } from "effect"
import type { NodeId } from "../../../../model/NodeId.ts"
import type { Accident } from "../Mix.ts"
import type { Operator } from "../Operator.ts"
import { Probe } from "../Probe.ts"

/** Several times the slack of the bound on traffic. */
const missed = "x".repeat(100_000)

/** The delay of the node's messages. Some twenty rounds of reads fit into its round trip. */
const delayMs = 100

/** Slows the links between a node and the others, until the scope closes. */
const slowDown = ({ deployment: { members, site } }: Operator, node: NodeId) => {
  const others = members().filter((other) => other !== node)
  const directions = others.flatMap((other) => [[node, other], [other, node]] as const)
  const link = { minDelayMs: delayMs, maxDelayMs: delayMs, loss: 0, duplication: 0, reordering: 0 }
  return Effect.acquireRelease(Effect.sync(() => site.hinder({ _tag: "Disturb", directions, ...link })), Effect.sync)
}

/** The node returns after the last fault, when the traffic is counted. */
export const longAbsence = Effect.fnUntraced(function* (operator: Operator, { node }: Accident) {
  const { deployment: { members, site, start, stop }, faultsEnded } = operator
  // A new member might wait for the absent one.
  yield* operator.awaitStatus("all members to vote", members(), ({ votes }) => votes)
  yield* stop(node)
  const store = operator.asClient(Effect.flatMap(Probe.client, ({ Store }) => Store({ text: missed })))
  yield* operator.step(`writing while ${node} is away`, Effect.eventually(store))
  yield* Deferred.await(faultsEnded)
  yield* Effect.eventually(operator.write)
  const statuses = yield* Effect.forEach(members(), site.statusOf)
  const end = Math.max(...statuses.flatMap((status) => status?.applied ?? []))

  yield* slowDown(operator, node)
  const reads = Effect.flatMap(Probe.client, ({ Read }) => Effect.repeat(Effect.ignore(Read()), Schedule.spaced(1)))
  yield* Effect.forkScoped(operator.asClient(reads))
  yield* start(node)
  yield* operator.awaitStatus(`${node} to catch up`, [node], ({ applied }) => applied >= end)
  operator.reached("a node that caught up over a slow link, under reads")
}, Effect.scoped)
