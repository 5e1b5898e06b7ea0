/**
 * The tests of `Consensus`. They see a protocol only through that interface, and assume nothing about its speed.
 *
 * @module
 */
import assert from "node:assert/strict"
import { Effect, Equal, Fiber, type Schema } from "effect"
import type { ConsensusService } from "../../protocols/Consensus.ts"
import { atOnce, awaiting, type Node, retrying, type Scenario } from "./Cluster.ts"

const propose = ({ id, service }: Node<ConsensusService>, instance: string, value: Schema.Json) =>
  retrying(`${id} to decide "${instance}"`, service.propose(instance, value))

const learn = ({ id, service }: Node<ConsensusService>, instance: string) =>
  retrying(`${id} to learn "${instance}"`, service.decided(instance))

/** Checks that a node has been told the chosen value. */
const check = ({ id }: Node<ConsensusService>, instance: string, told: Schema.Json, chosen: Schema.Json): void =>
  assert.ok(
    Equal.equals(told, chosen),
    `${id} decided ${JSON.stringify(told)} for "${instance}", but ${JSON.stringify(chosen)} was chosen`,
  )

/** Each node proposes its name at the same time. Checks agreement and validity, and returns the chosen value. */
const compete = Effect.fnUntraced(function* (nodes: ReadonlyArray<Node<ConsensusService>>, instance: string) {
  const told = yield* Effect.forEach(nodes, (node) => propose(node, instance, node.id), atOnce)
  assert.equal(new Set(told).size, 1, `the nodes decided ${told.join(", ")} for "${instance}"`)
  const winner = nodes.find(({ id }) => id === told[0])
  assert.ok(winner !== undefined, `the nodes decided ${told[0]} for "${instance}", which nobody proposed`)
  return winner.id
})

export const consensusScenarios: ReadonlyArray<Scenario<ConsensusService>> = [{
  name: "agreement: nodes that propose at the same time decide the same one of their values",
  *run({ nodes }) {
    yield* Effect.forEach(["i", "j", "k"], (instance) => compete(nodes, instance), atOnce)
  },
}, {
  name: "values: the only proposal wins, whatever JSON it is, and a later one changes nothing",
  *run({ first, nodes }) {
    for (const [index, value] of [null, 0, "", { list: [false, "fünf"] }].entries()) {
      const instance = `value/${index}`
      check(first, instance, yield* propose(first, instance, value), value)
      for (const node of nodes) check(node, instance, yield* propose(node, instance, "late"), value)
    }
  },
}, {
  name: "learning: a node that proposes nothing decides nothing, and learns what another proposes",
  *run({ first, nodes }) {
    const isDecided = yield* awaiting("a timeout", Effect.isSuccess(first.service.decided("i")))
    assert.ok(!isDecided, `${first.id} decided "i" before anybody proposed`)
    const learners = yield* Effect.forEach(
      nodes,
      (node) => Effect.forkChild(Effect.map(learn(node, "i"), (told) => check(node, "i", told, "x"))),
    )
    yield* propose(first, "i", "x")
    yield* Fiber.joinAll(learners)
  },
}, {
  name: "retries: nodes agree although messages are lost and repeated",
  needs: ["omission"],
  *run({ faults, nodes }) {
    faults.isUnreliable = true
    yield* Effect.forEach(["i", "j", "k", "l", "m"], (instance) => compete(nodes, instance), atOnce)
  },
}, {
  name: "isolated node: the others decide without it, and it learns their value when it is back",
  needs: ["omission", "a spare node"],
  *run({ dispensable, faults, nodes }) {
    for (const node of dispensable) {
      faults.isolated = node
      const late = yield* Effect.forkChild(propose(node, node.id, "late"))
      const chosen = yield* compete(nodes.filter((other) => other !== node), node.id)
      faults.isolated = null
      check(node, node.id, yield* Fiber.join(late), chosen)
    }
  },
}, {
  name: "lost node: the others decide, whichever node is down",
  needs: ["crash", "a spare node"],
  *run({ dispensable, nodes }) {
    for (const node of dispensable) {
      yield* node.crash
      const chosen = yield* compete(nodes.filter((other) => other !== node), node.id)
      yield* node.start
      check(node, node.id, yield* learn(node, node.id), chosen)
    }
  },
}, {
  name: "restarts: a decision survives a crash of all nodes",
  needs: ["crash"],
  *run({ nodes }) {
    const chosen = yield* compete(nodes, "i")
    for (const { crash } of nodes) yield* crash
    for (const { start } of nodes) yield* start
    for (const node of nodes) check(node, "i", yield* propose(node, "i", "late"), chosen)
  },
}]
