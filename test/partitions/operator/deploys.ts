/** An operator deploys versions, also because a partition asks for one. */
import { Effect, Equal } from "effect"
import type { NodeId } from "../../../src/model/NodeId.ts"
import { oneOf, sleepAbout } from "../../../src/testing/campaign/chance.ts"
import type { Cluster } from "./Machines.ts"
import type { Cure, Operator } from "./Operator.ts"
import { describe, type Version } from "./program.ts"

/** Restarts some nodes with a version, one at a time. */
export const deploy = Effect.fnUntraced(
  function* (operator: Operator, version: Version, cluster: Cluster, nodes: ReadonlyArray<NodeId>) {
    operator.lastRoomKey = version.roomKey ?? operator.lastRoomKey
    for (const node of nodes.filter((node) => !Equal.equals(cluster.versions.get(node), version))) {
      cluster.versions.set(node, version)
      yield* operator.machines.restart(cluster, [node])
      yield* sleepAbout(yield* oneOf(50, 1000))
    }
  },
)

export const rollOut = Effect.fnUntraced(function* (operator: Operator, version: Version) {
  operator.story.tell(`deploys everywhere: ${describe(version)}`)
  operator.version = version
  operator.hasDeployed = true
  for (const cluster of operator.machines.running) yield* deploy(operator, version, cluster, cluster.site.nodes)
})

/** Only a type with rows may ask for a version. */
export const curesByDeploy = (operator: Operator): ReadonlyArray<Cure> => {
  const { lastRoomKey, ledger, version } = operator
  return [{
    name: "bringing a retired type back",
    words: /lacks the actors "Trial".*that has them/,
    isDue: ledger.mayHaveRows("Trial"),
    follow: () => rollOut(operator, { ...version, hasTrials: true }),
  }, {
    name: "bringing a canary's type back",
    words: /lacks the actors "Room".*that has them/,
    isDue: ledger.mayHaveRows("Room"),
    follow: () => rollOut(operator, { ...version, roomKey: lastRoomKey }),
  }, {
    name: "the earlier partition key",
    words: /gives "Room" another partitionKey.*?the partitionKey that was "(team|name)"/,
    isDue: ledger.mayHaveRows("Room"),
    follow: ([, key]) => rollOut(operator, { ...version, roomKey: key === "team" ? "team" : "name" }),
  }]
}
