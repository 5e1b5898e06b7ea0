/**
 * How much later healthy work may end beside a bad neighbour than without it. The README gives the reasons.
 *
 * @module
 */
import { electionTimeoutMs } from "../../campaign/log/config.ts"
import { fuseMs, type Toll } from "./Neighbour.ts"
import { type Outcome, type Piece, turnsOf } from "./residents.ts"

/** What each turn at the leader may cost, besides one run of the neighbour. */
export const slackMs = 100

/** A leader that runs for so long may miss the shortest election timeout, since its last heartbeat may be 100 ms old. */
const deposingMs = electionTimeoutMs / 2 - 100

/** One timeout for an election that begins as the run ends, and one for a split vote or for the client to find the winner. */
const electionMs = 2 * electionTimeoutMs

/** A long run may first be stopped, so that its leader can ask for a hold. */
export const firstAttemptMs = 250

/** A node that stands still for so long may lose the leases of its jobs and its workers. */
const lapsingMs = 3000

/** Both leases run out, and another node takes over. */
const lostJobMs = 30_000

/** A time in which the cluster may stand still. It counts from the start of all work. */
interface Outage {
  readonly fromMs: number
  readonly forMs: number
  readonly losesJobs: boolean
}

const withElection = (runMs: number): number => runMs < deposingMs ? runMs : runMs + electionMs

/** A process that a job has ended, and for how long that has left the cluster without a majority. */
export interface Crash {
  readonly atMs: number
  readonly downMs: number
}

/** What the neighbour has done, and when. */
export interface Trouble {
  readonly toll: Toll
  readonly beganMs: number
  readonly crashes: ReadonlyArray<Crash>
}

const outagesOf = ({ beganMs, crashes, toll: { onceMs } }: Trouble): ReadonlyArray<Outage> => [
  ...onceMs === 0 ? [] : [{
    fromMs: beganMs,
    forMs: fuseMs + firstAttemptMs + withElection(onceMs),
    losesJobs: onceMs >= lapsingMs,
  }],
  ...crashes.map(({ atMs, downMs }) => ({ fromMs: atMs, forMs: downMs + electionMs, losesJobs: true })),
]

/** How much longer than in the twin a piece may take, if it has taken this long. */
export const allowanceMs = ({ atMs, kind }: Piece, tookMs: number, trouble: Trouble): number => {
  const { jobMs, runMs } = trouble.toll
  const lengthOf = ({ forMs, losesJobs }: Outage) => kind === "job" && losesJobs ? forMs + lostJobMs : forMs
  const met = outagesOf(trouble).filter((one) => one.fromMs <= atMs + tookMs && atMs <= one.fromMs + lengthOf(one))
  const forWorkerMs = kind !== "job" ? 0 : jobMs + (runMs >= lapsingMs ? lostJobMs : 0)
  return met.reduce((sum, one) => sum + lengthOf(one), turnsOf[kind] * (withElection(runMs) + slackMs) + forWorkerMs)
}

/** What is wrong with the way in which a piece has ended; `undefined` if nothing is. */
export const problemWith = (
  piece: Piece,
  outcome: Outcome | undefined,
  twin: Outcome | undefined,
  trouble: Trouble,
): string | undefined => {
  const what = `${piece.id}, of ${
    piece.kind === "due row" ? "a plain service" : `${piece.from.type} ${piece.from.key}`
  },`
  if (twin?._tag !== "Done") return `${what} did not end even without the neighbour`
  if (outcome === undefined) return `${what} never ended, but took ${twin.tookMs} ms without the neighbour`
  if (outcome._tag === "Failed") return `${what} failed beside the neighbour: ${outcome.why}`
  const allowedMs = allowanceMs(piece, outcome.tookMs, trouble)
  if (outcome.tookMs <= twin.tookMs + allowedMs) return undefined
  return `${what} took ${outcome.tookMs} ms, but ${twin.tookMs} ms without the neighbour, which may add ${allowedMs} ms`
}
