/**
 * A node that starts on an old copy of its disk, as after the restore of a volume or a virtual machine.
 *
 * @module
 */
import { Effect, Random } from "effect"
import type { NodeId } from "../../../../model/NodeId.ts"
import * as Starts from "../../../../model/Starts.ts"
import type { Contents } from "../../../../storage/Storage.ts"
import { membershipOn } from "../../../cluster/disk.ts"
import { isFounded } from "../../../cluster/Site.ts"
import type { Accident } from "../Mix.ts"
import type { Operator } from "../Operator.ts"

/** Only a peer that has met the later disk can tell. So the node goes on until all have, whichever meets it first. */
const moveOn = Effect.fnUntraced(function* (operator: Operator, node: NodeId, copy: Contents) {
  const starts = membershipOn(copy)?.starts
  if (starts === undefined) return yield* Effect.die(new Error(`${node} has run, but its disk records no start`))
  const hasMetLater = (peer: NodeId) => {
    const mark = operator.recordOf(peer)?.others.find((other) => other.node === node)?.mark
    return peer === node || (mark !== undefined && mark[1] > Starts.latest(starts)[1])
  }
  const writes = Effect.forever(Effect.delay(Effect.ignore(operator.write), "1 second"))
  const met = operator.await(`all peers to meet ${node}`, () => operator.deployment.members().every(hasMetLater))
  yield* Effect.raceFirst(met, writes)
})

/** Starts the node on the copy. No peer may talk to it, and it must stop with the cure. */
const startOnCopy = Effect.fnUntraced(function* (operator: Operator, node: NodeId) {
  const { deployment, stage } = operator
  yield* deployment.onHandshake((from, to, outcome) => {
    if (outcome === "admitted" && (from === node || to === node)) {
      stage.violated(`${from} connected to ${to}, although ${node} runs on an old copy of its disk`)
    }
  })
  const stopped = yield* deployment.expectStop(node, "--disk replaced")
  yield* deployment.start(node)
  yield* operator.step(`waiting for ${node} to refuse the old copy of its disk`, stopped)
  yield* deployment.stop(node)
}, Effect.scoped)

/** The copy is taken from a node in this state. The operator may try twice before it does what the node says. */
export const oldCopy = (state: "stopped" | "running") =>
  Effect.fnUntraced(function* (operator: Operator, { node, pauseMs }: Accident) {
    const { members, site, start, stop, watch, wipe } = operator.deployment
    const { disk } = site.hardware(node)
    // The cure needs every other member.
    yield* operator.awaitStatus("all members to vote", members(), isFounded)
    if (state === "stopped") yield* stop(node)
    const copy = disk.copy()
    if (state === "stopped") yield* start(node)
    yield* operator.pause(pauseMs)
    yield* moveOn(operator, node, copy)
    yield* stop(node)
    watch.excused.add(node)
    disk.putBack(copy)
    yield* startOnCopy(operator, node)
    if (yield* Random.nextBoolean) yield* startOnCopy(operator, node)
    operator.reached(`an old copy of a ${state} node's disk that was refused`)
    yield* wipe(node)
    watch.excused.delete(node)
    yield* start(node)
    yield* operator.awaitStatus(`${node} to vote`, [node], ({ votes }) => votes)
  })
