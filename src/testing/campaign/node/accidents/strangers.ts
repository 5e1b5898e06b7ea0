/**
 * Nodes of another cluster at the addresses of this one. They know its secret.
 *
 * @module
 */
import { Array, Context, Effect, Layer } from "effect"
import type { NodeId } from "../../../../model/NodeId.ts"
import { Recorder } from "../../../../model/Trace.ts"
import { Replica, type RunningReplica } from "../../../../replicated/mod.ts"
import { Machine } from "../../../../replicated/replica/Machine.ts"
import { Parts } from "../../../../serve/Parts.ts"
import { membersOf } from "../../../cluster/Site.ts"
import { pick } from "../../chance.ts"
import type { Stage } from "../../Subject.ts"
import type { NodeSituation } from "../situations.ts"
import type { Installation } from "../Deployment.ts"
import { type Accident, foundersOf, strangersOf } from "../Mix.ts"
import type { Operator } from "../Operator.ts"

/** How long an address stays wrong at least. Peers dial it again within this time. */
const leastMs = 1000

/** The other cluster has no clients. So anybody who asks it for more than its status has mistaken it. */
const unused = (replica: RunningReplica, machine: NodeId, { violated }: Stage): RunningReplica => ({
  ...replica,
  connect: (respond) => {
    const connection = replica.connect(respond)
    return {
      request: (request) => {
        if (request._tag !== "AskStatus") {
          violated(`${machine} is of another cluster, but got ${JSON.stringify(request)}`)
        }
        connection.request(request)
      },
      close: () => connection.close(),
    }
  },
})

/** Runs a node of the cluster that has these nodes on these machines. Its events stay out of the watch, the journal and the trace. */
const stranger =
  (machines: ReadonlyMap<NodeId, NodeId>, node: NodeId, stage: Stage, cluster?: string): Installation =>
  ({ node: machine, references, settings: { protocol } }) => {
    const parts = Context.get(references, Parts)
    const replica: Parts["replica"] = (options) =>
      Layer.provide(
        Layer.effect(Replica, Effect.map(Replica, (own) => unused(own, machine, stage))),
        parts.replica(options),
      )
    const members = membersOf([...machines.keys()], (node) => machines.get(node) ?? node)
    return {
      node,
      settings: { members, protocol, ...cluster !== undefined && { cluster } },
      references: references.pipe(
        Context.add(Parts, { ...parts, replica }),
        Context.add(Recorder, undefined),
        Context.omit(Machine),
      ),
    }
  }

/** Until the scope closes, no node may talk to one of the other cluster. */
const keepApart = (operator: Operator, situation: NodeSituation) => {
  const strangers = strangersOf(operator.mix)
  return operator.deployment.onHandshake((from, to, outcome) => {
    if (strangers.includes(from) === strangers.includes(to)) return
    if (outcome === "refused") operator.reached(situation)
    else operator.stage.violated(`${from} connected to ${to}, which is of another cluster`)
  })
}

/** A member is down, and its address goes to a single node of another cluster, which has the member's name. */
export const reusedAddress = Effect.fnUntraced(function* (operator: Operator, { node, pauseMs }: Accident) {
  const { deployment: { members, site, start, stop }, mix, stage } = operator
  const [machine] = strangersOf(mix)
  if (machine === undefined) return yield* Effect.die(new Error("the day has no stranger to reuse an address"))
  yield* keepApart(operator, "a stranger at a member's address that was refused")
  yield* start(machine, stranger(new Map([[node, machine]]), node, stage, "staging"))
  yield* operator.awaitId([...members(), machine])
  yield* stop(node)
  site.assign(node, machine)
  yield* operator.pause(leastMs + pauseMs)
  yield* stop(machine)
  site.assign(node, node)
  yield* start(node)
}, Effect.scoped)

/** A second cluster has the same name and members. One node of each comes back at the address of the other. */
export const secondCluster = Effect.fnUntraced(function* (operator: Operator, { node, pauseMs }: Accident) {
  const { deployment: { members, site, start, stop }, mix, stage } = operator
  const strangers = strangersOf(mix)
  const twins = Array.zip(foundersOf(mix), strangers)
  const [name, twin] = twins.find(([name]) => name === node) ?? (yield* pick(twins))
  const startTwin = (name: NodeId, machine: NodeId) => start(machine, stranger(new Map(twins), name, stage))
  yield* keepApart(operator, "a node of a second cluster with the same name and members that was refused")
  for (const [name, machine] of twins) yield* startTwin(name, machine)
  yield* operator.awaitId([...members(), ...strangers])
  yield* Effect.forEach([node, twin], stop)
  site.assign(node, twin)
  site.assign(twin, node)
  yield* Effect.andThen(start(node), startTwin(name, twin))
  yield* operator.pause(leastMs + pauseMs)
  yield* Effect.forEach([node, ...strangers], stop)
  for (const machine of [node, twin]) site.assign(machine, machine)
  yield* start(node)
}, Effect.scoped)
