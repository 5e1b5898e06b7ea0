/**
 * Small worlds for failure detectors. The explorer has no notion of time: a tick may come before or after any message.
 *
 * @module
 */
import { Schema } from "effect"
import { checkOptions, type Forms } from "../../../internal/options.ts"
import type { NodeId } from "../../../model/NodeId.ts"
import { Suspecting } from "../../../protocols/DetectorRole.ts"
import {
  type Alive,
  type AreYouAlive,
  type DetectorOptions,
  type DetectorState,
  makeDetector,
  timeout,
} from "../../../protocols/failure-detector/Detector.ts"
import type { Role } from "../../../role/Role.ts"
import * as Model from "../../explore/Model.ts"
import { always, eventually, sometimes, type View } from "../../explore/Property.ts"

/** The nodes that each node last reported as suspected. */
export interface Suspicions {
  readonly [node: string]: ReadonlyArray<NodeId>
}

/** @deprecated Use `Suspicions`. */
export type Told = Suspicions

const isSuspecting = Schema.is(Suspecting.schema)

const suspicions: Model.History<Suspicions> = {
  initial: {},
  record: (history, event) =>
    event._tag === "Handled"
      ? event.emitted.filter(isSuspecting).reduce((all, { nodes }) => ({ ...all, [event.self.node]: nodes }), history)
      : history,
}

/** A small world of failure detectors. */
export interface World {
  readonly hearing: DetectorOptions<number>["hearing"]
  /** For how many ticks a member may be silent before it is suspected. Default: 1. */
  readonly timeoutTicks?: number
  /** How many ticks are added to the timeout after each wrong suspicion. Default: 0. */
  readonly growthTicks?: number
  /** How many heartbeats the members may send, in total. Default: 2. */
  readonly beats?: number
  /** A detector to explore instead of the real one. */
  readonly detector?: typeof makeDetector<number>
}

const forms: Forms<World> = {
  hearing: ["push", "pull"],
  timeoutTicks: "number",
  growthTicks: "number",
  beats: "number",
  detector: "function",
}

type Detecting = Role<DetectorState<number>, Alive | AreYouAlive>

const roleOf = ({ detector = makeDetector, growthTicks = 0, hearing, timeoutTicks = 1 }: World): Detecting =>
  detector({ hearing, every: 1, tick: 1, criterion: timeout(timeoutTicks, growthTicks) })

const suspects = (view: View<unknown>, role: Detecting, node: string, other: string): boolean =>
  view.state(role, node).watches[other]?.isSuspected === true

/** The detector of a node that was never there: it handles nothing. */
const mute = (role: Detecting): Detecting => ({ ...role, handle: () => undefined })

const nodes = ["a", "b"] as const

/**
 * Two members, one of which may restart and one of which may stop. Checks that each reports exactly the nodes that it
 * suspects, and that a suspicion may be right or wrong.
 */
export const doubt = (name: string, world: World): Model.Model<Suspicions> => {
  checkOptions("FailureDetectorWorlds.doubt", world, forms, "misspellings")
  const role = roleOf(world)
  const isSuspectedBy = (view: View<unknown>, isDown: boolean) =>
    suspects(view, role, "a", "b") && view.down("b") === isDown
  return Model.make({
    name,
    nodes: Model.everywhere(nodes, role),
    network: "multiset",
    faults: { loss: 1, duplication: 1, restarts: 1, stops: { times: 1, nodes: ["b"] } },
    timers: { Beat: world.beats ?? 2 },
    history: suspicions,
    properties: [
      always(
        "a running node has reported exactly the nodes that it suspects",
        (view) =>
          nodes.every((node) =>
            view.down(node) ||
            nodes.every((other) =>
              suspects(view, role, node, other) === (view.history[node] ?? []).some((it) => it === other)
            )
          ),
      ),
      sometimes("a stopped node is suspected", (view) => isSuspectedBy(view, true)),
      sometimes("a running node is suspected: no detector is certain", (view) => isSuspectedBy(view, false)),
    ],
  })
}

/**
 * Two running members and a third that never started. Checks that both suspect the third in the end, whatever they hear
 * from each other.
 */
export const silence = (name: string, world: World): Model.Model<undefined> => {
  checkOptions("FailureDetectorWorlds.silence", world, forms, "misspellings")
  const role = roleOf(world)
  return Model.make({
    name,
    nodes: { ...Model.everywhere(nodes, role), c: [mute(role)] },
    network: "multiset",
    timers: { Beat: world.beats ?? 2 },
    properties: [
      eventually(
        "completeness: every running node suspects the stopped one",
        (view) => nodes.every((node) => suspects(view, role, node, "c")),
      ),
    ],
  })
}
