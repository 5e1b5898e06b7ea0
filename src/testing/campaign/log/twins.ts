/**
 * Any protocol for a log in the scenarios of Twins. The seed of a day is the number of its scenario.
 *
 * @module
 */
import { Clock, Effect } from "effect"
import type { NodeId } from "../../../model/NodeId.ts"
import { majority } from "../../../model/Quorum.ts"
import { Decided, Following, Leading } from "../../../protocols/log/events.ts"
import type { LogProtocol } from "../../../protocols/log/LogProtocol.ts"
import { is } from "../../../role/Message.ts"
import * as Scenarios from "../../faults/Scenarios.ts"
import { Events } from "../../simulation/Events.ts"
import { drawNodeCountWithin } from "../nodeCount.ts"
import type { Stage, Subject } from "../Subject.ts"
import { type Settings, setupOf } from "./setup.ts"
import { ofLog } from "./subject.ts"

const decisions = ["first", "second", "third"].map((nth) => `a decision under the ${nth} partition`)

/** The situation of decisions in one view is that of any decision. */
const views = [undefined, "decisions in two views or more", "decisions in three views or more"]

const situations = [...decisions, ...views.filter((view) => view !== undefined)]

/** A light load, so that the partitions alone decide what happens. */
const mixOf = (nodes: number): Settings => ({
  ...{ nodes, quorums: majority(nodes), minority: "recovers too" },
  pace: { window: 3, maxBatch: 10, maxPending: 10, maxTransfer: 10, maxMessageLength: 2 ** 21, maxParts: 8, keep: 0 },
  ...{ syncMs: 1, defects: 0, thinkMs: 300, rhythm: { busyMs: 1000, quietMs: 0 } },
  ...{ maxDown: 0, maxDrift: 0, leaseMs: null, detector: "none", canLoseDisks: false },
  ...{ compactEvery: 20, partLength: 2000, resignEveryMs: 1e9, founds: false },
})

/** Counts in which rounds and views the correct nodes decide new commands. */
const watchProgress = Effect.fnUntraced(function* ({ situations }: Stage, correct: ReadonlyArray<NodeId>) {
  const [clock, listen] = [yield* Clock.Clock, yield* Events]
  const viewOf = new Map<NodeId, number>()
  const fruitful = new Set<number | undefined>()
  let end = 0
  listen?.((traced) => {
    if (traced._tag !== "Emitted" || !correct.includes(traced.self.node)) return
    const { event, self: { node } } = traced
    if (is(Leading, event) || is(Following, event)) viewOf.set(node, event.ballot.round)
    if (!is(Decided, event) || event.slot < end || event.commands.length === 0) return
    end = event.slot + 1
    const decision = decisions[Scenarios.roundAt(clock.currentTimeMillisUnsafe())]
    if (decision === undefined) return
    situations.reached(decision)
    const view = fruitful.has(viewOf.get(node)) ? undefined : views[fruitful.size]
    fruitful.add(viewOf.get(node))
    if (view !== undefined) situations.reached(view)
  })
})

/** A log in the scenarios of Twins, as the subject `NAME-twins`. It has four nodes and one twin, unless you fix others. */
export const ofTwins = (protocol: LogProtocol): Subject => ({
  ...ofLog(protocol),
  name: `${protocol.name}-twins`,
  situations,
  scenarios: (nodes, twins = 1) => ({
    count: Scenarios.count(nodes.length, twins),
    schedule: (number) => Scenarios.schedule(nodes, twins, number),
  }),
  draw: Effect.map(drawNodeCountWithin(protocol, [4]), (nodes) => {
    const setup = setupOf(protocol, mixOf(nodes))
    return {
      ...setup,
      start: (stage, liars = []) =>
        Effect.andThen(
          watchProgress(stage, setup.nodes.filter((node) => !liars.includes(node))),
          setup.start(stage, liars),
        ),
    }
  }),
})
