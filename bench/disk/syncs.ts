/**
 * The time of a sync on the thread that asks for it.
 *
 * @module
 */
import { open } from "../../src/storage/sqlite/Directory.ts"
import * as Latency from "../../src/testing/compare/report/Latency.ts"
import { commit, optionsFor, remove } from "./directory.ts"
import { appends } from "./records.ts"

/** The settings of a measurement. */
export interface Plan {
  readonly entriesPerSync: number
  readonly syncs: number
}

/** Measures syncs one after another, with their writes. */
export const measureSyncs = (plan: Plan): Latency.LatencySummary => {
  const options = optionsFor(`syncs-${plan.entriesPerSync}`)
  const directory = open(options)
  try {
    const latency = Latency.make()
    for (let sync = 0; sync < plan.syncs; sync++) {
      const writes = appends(sync * plan.entriesPerSync, plan.entriesPerSync)
      const start = performance.now()
      commit(directory, writes)
      latency.record((performance.now() - start) * 1e6)
    }
    return latency.summary()
  } finally {
    directory.close()
    remove(options)
  }
}
