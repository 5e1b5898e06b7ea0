/**
 * The table of partitions, for the page and for `synod partitions`.
 *
 * @module
 */
import type { Summary } from "../../../partitions/operator/survey.ts"
import { byId, make, show } from "./dom.ts"
import { badge } from "./members.ts"
import { sampleBetween } from "./Plots.ts"
import { plain, sizeInWords, whole } from "./text.ts"

type Loaded = Omit<Summary, "traffic"> & { readonly callsPerSecond: number | undefined }

export const withLoad = (before: ReadonlyArray<Summary>, after: ReadonlyArray<Summary>): ReadonlyArray<Loaded> =>
  after.map(({ traffic, ...rest }) => {
    const { perSecond } = sampleBetween(before.flatMap((old) => old.traffic), traffic)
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

export const showPartitions = (all: ReadonlyArray<Loaded>): void => {
  byId("deployment").hidden = all.length === 0
  const rows = all.map((one) => {
    const tone = one.state !== "serving" ? "bad" : one.answering < one.members ? "wary" : "good"
    return make("tr", {}, ...cellsOf(one).map((cell, at) => make("td", {}, at === 1 ? badge(tone, cell) : plain(cell))))
  })
  show("partitions", ...rows)
  show("notes", ...all.flatMap(notesOf).map((note) => make("p", { class: "note wary" }, plain(note))))
}
