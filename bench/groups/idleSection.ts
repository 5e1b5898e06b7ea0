/**
 * The processor time of groups in which nothing happens.
 *
 * @module
 */
import { Array as Arr, Effect, Schema } from "effect"
import type { Spawner } from "../../src/internal/Process.ts"
import { ProcessGroup } from "../../src/mod.ts"
import type { Section } from "../../src/testing/compare/report/Report.ts"
import { Effort } from "../harness/Effort.ts"
import { progress } from "../harness/Progress.ts"
import type { Cluster } from "./Cluster.ts"

const efforts = {
  full: { settleMs: 10_000, idleMs: 15_000 },
  quick: { settleMs: 1000, idleMs: 7000 },
} as const satisfies Record<Effort, unknown>

const groupSize = 3

/** Groups, and the processes over which their members are spread. */
const crowds = [[0, 0], [1000, 3], [1000, 30], [1000, 300]] as const

const rowOf = Effect.fnUntraced(function* (cluster: Cluster, groupCount: number, processCount: number) {
  const { idleMs, settleMs } = efforts[yield* Effort]
  yield* progress(`${groupCount} idle groups in ${processCount} processes`)
  const groups = Array.from(
    { length: groupCount },
    (_, at) => ProcessGroup.make(`idle ${at}`, { message: Schema.String }),
  )
  const seats = groups.flatMap((group) => Arr.replicate(group, groupSize))
  const members = yield* Effect.forEach(
    yield* cluster.processes(processCount),
    (own, place) =>
      Effect.forEach(
        seats.filter((_, at) => at % processCount === place),
        (group) => Effect.provideContext(group.enlist(), own),
      ),
    { concurrency: 8 },
  )
  yield* Effect.sleep(settleMs)
  const [, used] = yield* cluster.metered(Effect.sleep(idleMs))
  // The figure counts only if nobody was expelled.
  yield* Effect.forEach(members.flat(), ({ lost }) => Effect.raceFirst(lost, Effect.void), { discard: true })
  return [groupCount, processCount, ...[used.nodes, used.members].map((seconds) => seconds * 1e5 / idleMs)]
}, Effect.scoped)

export const idleSection = (cluster: Cluster): Effect.Effect<Section, unknown, Spawner> =>
  Effect.map(Effect.forEach(crowds, ([groups, processes]) => rowOf(cluster, groups, processes)), (rows) => ({
    title: "Idle groups",
    measured:
      "Processor time while nobody sends, as a share of one core. Each group has three members, and each process renews its " +
      "lease of 10 seconds three times in that period. The first row is the cluster alone.",
    table: {
      columns: [
        { title: "groups" },
        { title: "processes" },
        { title: "all three nodes", unit: "%", digits: 1 },
        { title: "all members", unit: "%", digits: 1 },
      ],
      rows,
    },
    notes: ["An idle group costs only memory. The time goes into the leases and the sockets of the processes."],
  }))
