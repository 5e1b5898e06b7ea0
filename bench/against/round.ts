/**
 * One round: a new cluster for each side, and every figure once.
 *
 * @module
 */
import { Effect, type FileSystem, type PlatformError } from "effect"
import type { ProcessFailed, Spawner } from "../../src/internal/Process.ts"
import { Effort } from "../harness/Effort.ts"
import type { Program } from "./Program.ts"
import * as SideCluster from "./SideCluster.ts"
import { inTurn, means, type Side, type Sides, together } from "./Sides.ts"

/** The figures of one side in one round. */
export interface Figures {
  /** The load of one client. */
  readonly alone: SideCluster.Load
  /** The load of many clients. */
  readonly busy: SideCluster.Load
  /** The first load of the processes, with as many clients. */
  readonly cold: SideCluster.Load
  readonly idleMiB: number
  readonly serveMs: number
  readonly getMs: number
}

/** The clients of the busy load. */
export const manyClients = 256

/** The seconds of each load, and the number of gets. `synod bench` takes whole seconds only. */
const efforts = {
  full: { cold: 2, busy: 2, alone: 1, gets: 2 },
  quick: { cold: 1, busy: 0, alone: 1, gets: 1 },
} as const satisfies Record<Effort, unknown>

/**
 * Measures both sides. Each round has new processes, because two processes of the same code differ for as long as they
 * run. Within it the sides take turns at each figure, because the speed of a machine changes within seconds.
 */
export const measureRound: (programs: Sides<Program>, round: number) => Effect.Effect<
  Sides<Figures>,
  ProcessFailed | PlatformError.PlatformError,
  Spawner | FileSystem.FileSystem
> = Effect.fnUntraced(function* (programs, round) {
  const effort = efforts[yield* Effort]
  const ports = yield* SideCluster.portsOfSides
  const clusters = yield* inTurn(round, (side) => SideCluster.make(programs[side], ports[side]))
  const load = (clients: number, seconds: number) => inTurn(round, (side) => clusters[side].load(clients, seconds))

  const serveMs = yield* means(round, SideCluster.members, (side, member) => clusters[side].serve(member))
  yield* together((side) => clusters[side].put)
  const getMs = yield* means(round, Array.from({ length: effort.gets }), (side) => clusters[side].get)
  const idleMiB = yield* together((side) => clusters[side].memoryMiB)
  const cold = yield* load(manyClients, effort.cold)
  const busy = effort.busy > 0 ? yield* load(manyClients, effort.busy) : cold
  const alone = yield* load(1, effort.alone)

  const figuresOf = (side: Side): Figures => ({
    alone: alone[side],
    busy: busy[side],
    cold: cold[side],
    idleMiB: idleMiB[side],
    serveMs: serveMs[side],
    getMs: getMs[side],
  })
  return { tree: figuresOf("tree"), commit: figuresOf("commit") }
}, Effect.scoped)
