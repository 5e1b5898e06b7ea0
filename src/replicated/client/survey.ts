/**
 * Finds out which clusters answer at some addresses.
 *
 * @module
 */
import type { Timers } from "../../internal/time/Timers.ts"
import type { Identity } from "../../model/Identity.ts"
import type { Transport } from "./Transport.ts"

/** How long to wait for a node that neither answers nor refuses. It delays a client's first call by as much. */
const surveyMs = 200

/**
 * Connects to each address once, and sends nothing. Calls `done` with the clusters by their addresses, unless the
 * returned function is called first.
 */
export const survey = (
  transports: ReadonlyArray<Transport>,
  after: Timers["after"],
  done: (found: ReadonlyMap<string, Identity>) => void,
): () => void => {
  const found = new Map<string, Identity>()
  const pending = new Set(transports)
  const ends: Array<() => void> = []
  let state: "connecting" | "waiting" | "over" = "connecting"
  const cancel = () => {
    state = "over"
    for (const end of ends.splice(0)) end()
  }
  const finish = () => {
    cancel()
    done(found)
  }
  for (const transport of transports) {
    const settle = (cluster?: Identity) => {
      if (cluster !== undefined) found.set(transport.address, cluster)
      pending.delete(transport)
      if (state === "waiting" && pending.size === 0) finish()
    }
    ends.push(transport.connect({
      opened: (_node, _send, cluster) => settle(cluster),
      lost: () => settle(),
      responded: () => {},
      silent: () => {},
    }))
  }
  state = "waiting"
  if (pending.size === 0) finish()
  else ends.push(after(surveyMs, finish))
  return cancel
}
