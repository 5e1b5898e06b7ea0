/**
 * The speed of campaigns, as `synod simulate` runs them.
 *
 * @module
 */
import { Effect } from "effect"
import { defaultName } from "../../src/serve/protocols.ts"
import { election, keyValue, lockServer, ofProtocol, paxos } from "../../src/testing/campaign/mod.ts"
import type { Section } from "../../src/testing/compare/report/Report.ts"
import { cores, type Days, measureDays } from "../campaign/measureDays.ts"
import { Effort } from "../harness/Effort.ts"
import { platform } from "../harness/platform.ts"
import { progress } from "../harness/Progress.ts"
import type { Suite } from "../harness/Suite.ts"
import { ChosenLogs } from "../protocols.ts"

/** How many days to simulate per subject. */
const counts = { full: 200, quick: 10 } as const satisfies Record<Effort, number>

/** The protocols, and the services on the first of the logs. */
const chosenSubjects = Effect.map(ChosenLogs, (logs) => {
  const [{ protocol }] = logs
  const on = protocol.name === defaultName ? {} : { protocol }
  return [paxos(), ...logs.map(({ protocol }) => ofProtocol(protocol)), keyValue(on), lockServer(on), election(on)]
})

const rowOf = ({ days, seconds, simulatedSeconds, subject }: Days): Section["table"]["rows"][number] => [
  subject,
  days / seconds * 60,
  days / seconds * 600,
  simulatedSeconds / seconds,
]

/** Simulated days of faults. */
export const campaign: Suite = {
  name: "campaign",
  title: "Campaign",
  description: "Simulated days of faults per minute",
  run: Effect.gen(function* () {
    const count = counts[yield* Effort]
    const subjects = yield* chosenSubjects
    const pool = yield* cores
    const measure = (subject: typeof subjects[number]) =>
      Effect.andThen(progress(subject.name), measureDays(pool, subject, count))
    const rows = (yield* Effect.forEach(subjects, measure)).map(rowOf)
    return {
      sections: [{
        title: "Days of five nodes",
        measured:
          `Real time of ${count} days per subject. A day has five nodes, 60 simulated seconds of faults, a recovery, and a ` +
          `restart of all nodes. Its seed decides the faults, the sizes and the load, and every event is checked. ` +
          `${pool.size} processes share the work, one per core.`,
        table: {
          columns: [
            { title: "subject" },
            { title: "days per minute", digits: 0 },
            { title: "days in ten minutes", digits: 0 },
            { title: "simulated seconds per second", digits: 0 },
          ],
          rows,
        },
      }],
    }
  }).pipe(Effect.scoped, Effect.provide(platform)),
}
