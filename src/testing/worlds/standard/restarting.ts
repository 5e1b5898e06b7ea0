/**
 * Lets a node restart in a world, and checks that runs go on afterwards. If none did, the world's properties would hold
 * without saying anything about restarts.
 *
 * @module
 */
import type { Event } from "../../explore/Event.ts"
import * as Model from "../../explore/Model.ts"
import { sometimes } from "../../explore/Property.ts"
import type { Sketch } from "./Cast.ts"

/** How far a node has come. A restart counts only once the node has taken part: before that, it has nothing to forget. */
type Stage = "idle" | "busy" | "restarted" | "back" | "resumed"

/** What a protocol achieves, and how much of it a history has recorded. */
export interface Achievement<H> {
  readonly what: string
  count(history: H): number
}

const stageAfter = (stage: Stage, event: Event, node: string, hasAchieved: boolean): Stage => {
  if (event._tag === "Restarted") return stage === "busy" ? "restarted" : stage
  const takesPart = event._tag === "Handled" && event.self.node === node && event.stimulus._tag !== "Start" &&
    event.sent.length + event.emitted.length > 0
  if (stage === "idle" && takesPart) return "busy"
  if (stage === "back" || (stage === "restarted" && takesPart)) return hasAchieved ? "resumed" : "back"
  return stage
}

/** The same world, in which this node may restart so many times. Some run must achieve more once the node is back. */
export const restarting = <H extends object>(
  node: string,
  times: number,
  { count, what }: Achievement<H>,
  calm: Sketch & Model.Model<H> & { readonly history: Model.History<H> },
): Sketch & Model.Model<H> => {
  if (times === 0) return calm
  const world = { ...calm, faults: { restarts: { times, nodes: [node] } } }
  const resumption = Model.make<H & { readonly stage: Stage }>({
    ...world,
    untilReached: true,
    history: {
      initial: { ...calm.history.initial, stage: "idle" },
      record: (before, event) => {
        const after = calm.history.record(before, event)
        return { ...after, stage: stageAfter(before.stage, event, node, count(after) > count(before)) }
      },
    },
    properties: [sometimes(`${what} after ${node} has restarted`, ({ history }) => history.stage === "resumed")],
  })
  return { ...world, resumption: Model.erase(resumption) }
}
