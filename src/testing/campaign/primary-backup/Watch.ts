/**
 * Checks the succession of views, as primaries announce them.
 *
 * @module
 */
import { Equal, Schema } from "effect"
import type { TraceEvent } from "../../../model/Trace.ts"
import { StartView } from "../../../protocols/primary-backup/messages.ts"
import * as View from "../../../protocols/primary-backup/View.ts"
import type { Stage } from "../Subject.ts"
import type { Watcher } from "../watchedCluster.ts"

/** The situations that a campaign of primary/backup should reach. */
export const situations = [
  "a backup that takes over",
  "a backup that is dropped",
  "a server that is recruited with entries to copy",
] as const

const isStart = Schema.is(StartView.schema)

/** Checks that a number names one view, and that each primary was primary or backup of the view before. */
export const watch = ({ situations, violated }: Stage): Watcher => {
  const begun = new Map<number, StartView>()
  const observe = (event: TraceEvent) => {
    if (event._tag !== "Sent" || !isStart(event.message)) return
    const { start, view } = event.message
    const known = begun.get(view.number)
    if (known !== undefined) {
      if (!Equal.equals(known, event.message)) violated(`${View.format(view)} began after ${View.format(known.view)}`)
      return
    }
    begun.set(view.number, event.message)
    // A primary may crash between the sync and its announcement.
    const before = begun.get(view.number - 1)?.view
    if (before === undefined || view.primary === null) return
    if (!View.includes(before, view.primary)) violated(`${View.format(view)} follows ${View.format(before)}`)
    if (!View.isSame(view.primary, before.primary)) situations.reached("a backup that takes over")
    if (before.backups.some((one) => !View.includes(view, one))) situations.reached("a backup that is dropped")
    if (start > 0 && view.backups.some((one) => !View.includes(before, one))) {
      situations.reached("a server that is recruited with entries to copy")
    }
  }
  return { observe, loaded: () => {} }
}
