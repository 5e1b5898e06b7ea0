/** Simulated nodes of a commit protocol. `a`, `b` and `c` coordinate, and transactions are among `x`, `y` and `z`. */
import { expect } from "@effect/vitest"
import { Effect, Layer } from "effect"
import { NodeId } from "../../../src/model/NodeId.ts"
import { Recorder } from "../../../src/model/Trace.ts"
import { type Envelope, Link, Network } from "../../../src/network/mod.ts"
import type { Options } from "../../../src/protocols/commit/mod.ts"
import { AtomicCommit, Resource, type ResourceService, type Work } from "../../../src/protocols/mod.ts"
import { Resources, workOf } from "../../../src/testing/campaign/commit.ts"
import type { CommitProtocol } from "../../../src/testing/campaign/commitProtocols.ts"
import { Cluster } from "../../../src/testing/simulation/mod.ts"

export const [a, b, c] = [NodeId.make("a"), NodeId.make("b"), NodeId.make("c")]
export const [x, y, z] = [NodeId.make("x"), NodeId.make("y"), NodeId.make("z")]
export const members = [a, b, c, x, y, z]
export const participants = [x, y, z]

/** The delay of every message. */
export const delayMs = 10

/** Long enough for every timeout to have fired a few times. */
export const settle = Effect.sleep("2 seconds")

/** All participants in one state. */
export const everywhere = (state: string) => ({ x: state, y: state, z: state })

/** A resource that votes yes, also for a name that it has seen before, and notes its calls. */
export const notebook = () => {
  const [calls, held]: [Array<string>, Set<string>] = [[], new Set()]
  const note = (call: string, transaction: string) => calls.push(`${call} ${transaction}`)
  const resource: ResourceService = {
    prepare: (transaction) => Effect.sync(() => (note("prepare", transaction), held.add(transaction), "yes")),
    commit: (transaction) => Effect.sync(() => (note("commit", transaction), held.delete(transaction))),
    abort: (transaction) => Effect.sync(() => (note("abort", transaction), held.delete(transaction))),
    prepared: Effect.sync(() => [...held]),
  }
  return { calls, resource }
}

/** Starts the nodes. `atY` changes the resource of `y`. The test fails if a resource sees a violation. */
export const start = Effect.fnUntraced(function* (
  protocol: CommitProtocol,
  atY: (resource: ResourceService) => Partial<ResourceService> = () => ({}),
  options: Pick<Options, "keepOutcomes"> = {},
) {
  const sent: Array<Envelope> = []
  const inboxes = new Map<NodeId, (envelope: Envelope) => void>()
  let steps = 0
  const violations: Array<string> = []
  yield* Effect.addFinalizer(() => Effect.sync(() => expect(violations).toEqual([])))
  const resources = new Resources((violation) => violations.push(violation))
  const cluster = yield* Cluster.make({
    nodes: members,
    links: { ...Link.perfect, delay: Link.constant(delayMs) },
    layer: (id) =>
      protocol.layer({ id, members, stepTimeout: 200, ...options }).pipe(
        Layer.updateService(Network, (network) => ({
          send: (envelope) => {
            if (envelope.to.instance !== "") sent.push(envelope)
            network.send(envelope)
          },
          attach: (node, deliver) => {
            inboxes.set(node, deliver)
            return network.attach(node, deliver)
          },
        })),
        Layer.provide(Layer.succeed(Recorder, (event) => {
          if (event._tag === "Received" && event.to.instance !== "") steps++
        })),
        Layer.updateService(Resource, (resource) => id === y ? { ...resource, ...atY(resource) } : resource),
        Layer.provide(resources.layer(id, 1)),
      ),
  })
  yield* settle
  const commit = (name: string, work: Work = workOf(participants), node = x) =>
    cluster.on(node)(Effect.flatMap(AtomicCommit, ({ commit }) => commit(name, work)))
  /** Begins a transaction, and returns when the last participants have just sent their yes. */
  const untilVoted = Effect.fnUntraced(function* (name: string) {
    yield* Effect.forkScoped(commit(name))
    while (resources.statesOf(`x/${name}`).z === undefined) yield* Effect.sleep(1)
    yield* Effect.sleep(2)
  })
  /** The states of the resources, once they have settled. */
  const states = (name: string) => Effect.map(settle, () => resources.statesOf(`x/${name}`))
  /** Delivers every message about a transaction once more, to the nodes that are up. */
  const replay = Effect.map(cluster.up, (up) => {
    for (const envelope of sent.filter(({ to }) => up.includes(to.node))) inboxes.get(envelope.to.node)?.(envelope)
  })
  return { cluster, commit, replay, resources, states, steps: () => steps, untilVoted }
})
