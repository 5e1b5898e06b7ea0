/**
 * Commands that the operator interrupts, or interrupts and then corrects.
 *
 * @module
 */
import { Effect } from "effect"
import type { NodeId } from "../../../../model/NodeId.ts"
import type { Change, Progress } from "../../../../model/Reconfiguration.ts"
import * as View from "../../../../model/View.ts"
import { addressOf } from "../../../cluster/Site.ts"
import { pick } from "../../chance.ts"
import type { Accident } from "../Mix.ts"
import { add, type Operator, replace } from "../Operator.ts"

const spareOf = ({ spare }: Operator): NodeId => {
  if (spare === undefined) throw new Error("the day has no spare machine for its commands")
  return spare
}

/** Whether a command has done all that it can before the new node runs. */
const waitsFor = (node: NodeId) => ({ note }: Progress): boolean => note.startsWith(`waiting for ${node} to start`)

/** The operator interrupts a replacement before the new node runs. The cluster must finish it by itself. */
export const interrupted = Effect.fnUntraced(function* (operator: Operator, { node: old, pauseMs }: Accident) {
  const { deployment } = operator
  const [node, before] = [spareOf(operator), deployment.members()]
  yield* operator.insist(replace(old, node), waitsFor(node))
  yield* operator.pause(pauseMs)
  yield* deployment.start(node)
  yield* operator.await(`${node} to become a member`, () => deployment.members().includes(node))
  operator.reached("a command that was interrupted, and finished by itself")
  operator.expectMembers([...before.filter((member) => member !== old), node], `replacing ${old} by ${node}`)
  yield* operator.remove(old)
})

/** The operator interrupts a wrong command, and gives the right one. That one must count, or be refused. */
export const corrected = Effect.fnUntraced(function* (operator: Operator, { node: old, pauseMs }: Accident) {
  const { deployment } = operator
  const [node, before] = [spareOf(operator), deployment.members()]
  const right = yield* pick([replace(old, node), add(node)])
  const wrong = yield* pick<Change>([
    ...right._tag === "Add" ? [replace(old, node)] : [add(node)],
    ...before.flatMap((other) => other === old ? [] : [replace(other, node)]),
    { _tag: "Replace", old, node, address: addressOf("mistyped") },
  ])
  yield* operator.insist(wrong, waitsFor(node))
  yield* operator.pause(pauseMs)
  const startOver = Effect.andThen(operator.remove(node), operator.insist(right, waitsFor(node)))
  yield* Effect.catch(operator.command(right, waitsFor(node)), () => startOver)
  yield* deployment.start(node)
  yield* operator.insist(right)
  operator.reached("a command that was corrected")
  const kept = before.filter((member) => right._tag === "Add" || member !== old)
  operator.expectMembers([...kept, node], `correcting ${JSON.stringify(wrong)} to ${JSON.stringify(right)}`)
  // The next accident needs a spare machine again.
  const leaver = before.find((member) => !View.lists(deployment.watch.latest, member))
  yield* operator.remove(leaver ?? old)
})
