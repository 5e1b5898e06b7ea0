/**
 * How long a killed node needs until it is ready again.
 *
 * @module
 */
import { Effect } from "effect"
import type { Section } from "../../src/testing/compare/report/Report.ts"
import { Effort } from "../harness/Effort.ts"
import { platform } from "../harness/platform.ts"
import type { Suite } from "../harness/Suite.ts"
import { type History, type Restart, restarts } from "../live/restarts.ts"

const mebibyte = 2 ** 20

/** The default of `synod serve`. */
const standardBytes = 64 * mebibyte

/** Makes snapshots so early that a few puts show their effect. */
const soonBytes = mebibyte

/** Histories that overwrite many keys, add new keys all the time, and overwrite few keys. */
const efforts = {
  full: {
    times: 3,
    histories: [
      { snapshotBytes: standardBytes, keys: 10_000, looks: [1_000, 10_000, 50_000, 250_000, 500_000] },
      { snapshotBytes: soonBytes, keys: 100_000, looks: [1_000, 10_000, 100_000] },
      { snapshotBytes: soonBytes, keys: 1_000, looks: [100_000] },
    ],
  },
  quick: {
    times: 1,
    histories: [
      { snapshotBytes: standardBytes, keys: 10_000, looks: [1_000, 10_000] },
      { snapshotBytes: soonBytes, keys: 100_000, looks: [10_000] },
    ],
  },
} as const satisfies Record<Effort, { readonly times: number; readonly histories: ReadonlyArray<History> }>

const keysHeld = ({ history, puts }: Restart) => Math.min(puts, history.keys)

/** An estimate. It assumes that the slots after the snapshot hold as many puts as the others. */
const putsAfter = ({ puts, status: { decided, snapshotEnd } }: Restart) =>
  Math.round(puts * (decided - snapshotEnd) / decided)

const sectionOf = (found: ReadonlyArray<Restart>, times: number): Section => ({
  title: "Restart of a killed follower",
  measured:
    "Real time from the start of the process until the node knows its leader and has applied all decided slots. In that time, " +
    "it loads the program, and opens, checks and reads its disk. The node is a follower among three processes of `synod serve`, " +
    "and was killed with SIGKILL. No client writes meanwhile. The bench asks for the status every 20 ms, and shows the median " +
    `of ${times}. Keys have 8 bytes, and values 256. The number of puts after the snapshot is estimated from that of the slots.`,
  table: {
    columns: [
      { title: "puts in total" },
      { title: "keys" },
      { title: "`snapshotBytes`", unit: "MiB" },
      { title: "snapshot", unit: "MiB", digits: 1 },
      { title: "puts after the snapshot, about" },
      { title: "ready after", unit: "s", digits: 2 },
    ],
    rows: found.map((restart) => [
      restart.puts,
      keysHeld(restart),
      restart.history.snapshotBytes / mebibyte,
      restart.status.snapshotLength / mebibyte,
      putsAfter(restart),
      restart.readyMs / 1e3,
    ]),
  },
  plots: [{
    kind: "bars",
    title: "Time until a node is ready",
    x: { label: "puts on keys", scale: "category" },
    y: { label: "s", scale: "linear" },
    series: [standardBytes, soonBytes].map((bytes) => ({
      name: `snapshotBytes ${bytes / mebibyte} MiB`,
      points: found.filter(({ history }) => history.snapshotBytes === bytes).map((restart) => ({
        x: `${restart.puts / 1e3}K on ${keysHeld(restart) / 1e3}K`,
        y: restart.readyMs / 1e3,
      })),
    })),
  }],
  notes: [
    "A snapshot replaces the log once `snapshotBytes` have been applied since the last one, or half as many as the last one " +
    "has, if that is more. A random factor makes that up to half as early. The default is 64 MiB.",
  ],
})

/** A follower that is killed and started again. */
export const restart: Suite = {
  name: "restart",
  title: "Restart",
  description: "Time until a killed node is ready again",
  run: Effect.gen(function* () {
    const { histories, times } = efforts[yield* Effort]
    const found = yield* Effect.forEach(histories, (history) => restarts(history, times))
    return { sections: [sectionOf(found.flat(), times)] }
  }).pipe(Effect.provide(platform)),
}
