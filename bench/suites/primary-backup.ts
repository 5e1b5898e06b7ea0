/**
 * The ping interval and the number of missed pings, against fail-over time and false take-overs.
 *
 * @module
 */
import { Duration, Effect } from "effect"
import { Link } from "../../src/network/mod.ts"
import type { Section } from "../../src/testing/compare/report/Report.ts"
import { cells, columns } from "../fail-over/distribution.ts"
import { measure } from "../fail-over/pings.ts"
import { Effort } from "../harness/Effort.ts"
import { progress } from "../harness/Progress.ts"
import type { Suite } from "../harness/Suite.ts"

const steady = { ...Link.perfect, delay: Link.constant(5) }

const links = [
  { name: "steady", link: steady, is: "takes 5 ms each way" },
  {
    name: "jittery",
    link: { ...steady, delay: Link.logNormal(5, 1.5) },
    is: "takes 5 ms each way in the median, and over 160 ms once in a hundred times",
  },
  { name: "lossy", link: { ...steady, loss: 0.1 }, is: "takes 5 ms each way, and loses a tenth of pings and answers" },
]

const settings = [50, 100, 250].flatMap((pingInterval) =>
  [2, 3, 5].map((missedPings) => ({ pingInterval, missedPings }))
)

const sizes = { full: { minutes: 5, kills: 30 }, quick: { minutes: 0.5, kills: 5 } }

const section = Effect.fnUntraced(
  function* ({ is, link, name }: typeof links[number]): Effect.fn.Return<Section, unknown> {
    const { kills, minutes } = sizes[yield* Effort]
    const rows = yield* Effect.forEach(
      settings,
      Effect.fnUntraced(function* ({ missedPings, pingInterval }) {
        yield* progress(`${name}: ${missedPings} pings of ${pingInterval} ms`)
        const outcome = yield* measure({ link, missedPings, pingInterval, kills, quiet: Duration.minutes(minutes) })
        return [pingInterval, missedPings, outcome.falseTakeOvers, ...cells(outcome.failOversMs)]
      }),
    )
    return {
      title: `Pings on a ${name} link`,
      measured:
        `False take-overs in ${minutes} virtual minutes without a failure. Then the primary is killed ${kills} times: ` +
        `virtual time until its backup commits. The link to the view service ${is}.`,
      table: {
        columns: [
          { title: "ping interval", unit: "ms" },
          { title: "missed pings" },
          { title: "false take-overs" },
          ...columns,
        ],
        rows,
      },
    }
  },
)

const notes = [
  "Against loss, raise the number of missed pings. Against jitter, raise the whole time: the interval times that number.",
  'Where "times" is below the number of kills, a primary died while it had no backup in step, and the group waited for it. ' +
  "The other figures leave those kills out.",
]

/** How soon a backup takes over, and how often it does so without need. */
export const primaryBackup: Suite = {
  name: "primary-backup",
  title: "Primary and backup",
  description: "Fail-over time and false take-overs, by the settings of pings",
  run: Effect.map(Effect.forEach(links, section), (sections) => ({ sections, notes })),
}
