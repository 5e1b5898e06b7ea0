/**
 * The table of partitions, for the page and for `synod partitions`.
 *
 * @module
 */
import type { Summary } from "../../../services/partitions/survey.ts"
import { sampleBetween } from "./Plots.ts"
import { sizeInWords, whole } from "./text.ts"

type Loaded = Omit<Summary, "traffic"> & { readonly callsPerSecond: number | undefined }

export const withLoad = (before: ReadonlyArray<Summary>, after: ReadonlyArray<Summary>): ReadonlyArray<Loaded> =>
  after.map(({ traffic, ...rest }) => {
    const earlier = before.flatMap((old) => old.number === rest.number ? old.traffic : [])
    const { perSecond } = sampleBetween(earlier, traffic)
    return { ...rest, callsPerSecond: perSecond && Math.round(perSecond) }
  })

export const columns =
  () => ["Partition", "State", "Buckets", "Leader", "Nodes", "Actors", "Calls/s", "Outgoing", "Disk"]

export const cellsOf = (one: Loaded): ReadonlyArray<string> => [
  `${one.number}`,
  one.state,
  one.from === one.to ? "none" : `${one.from} to ${one.to - 1}`,
  one.leader ?? "–",
  `${one.answering} of ${one.members}`,
  ...[one.actors, one.callsPerSecond, one.outgoingMessages].map((count) => count === undefined ? "–" : whole(count)),
  one.diskBytes === undefined ? "–" : sizeInWords(one.diskBytes),
]

export const notesOf = ({ notes, number }: Pick<Summary, "notes" | "number">): ReadonlyArray<string> =>
  notes.map((note) => `Partition ${number} ${note}`)
