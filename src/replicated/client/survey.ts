/**
 * Finds out which clusters answer at some addresses.
 *
 * @module
 */
import type { Timers } from "../../internal/time/Timers.ts"
import type { Identity } from "../../model/Identity.ts"
import type { Transport } from "./Transport.ts"

/**
 * How long to wait for nodes that neither answer nor refuse: briefly if they are fewer than those that have answered. It
 * delays a client's first call by as much.
 */
const [briefMs, longMs] = [200, 1000]

/**
 * Connects to each address once, and sends nothing. Calls `done` with the clusters by their addresses, unless the
 * returned function is called first. The caller has had an answer from one more node.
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
  let isBriefOver = false
  const finishIfEnough = () => {
    if (state === "waiting" && (pending.size === 0 || (isBriefOver && pending.size <= found.size))) finish()
  }
  for (const transport of transports) {
    const settle = (cluster?: Identity) => {
      if (cluster !== undefined) found.set(transport.address, cluster)
      pending.delete(transport)
      finishIfEnough()
    }
    ends.push(transport.connect({
      opened: (_node, _send, cluster) => settle(cluster),
      lost: () => settle(),
      responded: () => {},
      silent: () => {},
    }))
  }
  state = "waiting"
  if (pending.size > 0) {
    ends.push(
      after(longMs, finish),
      after(briefMs, () => {
        isBriefOver = true
        finishIfEnough()
      }),
    )
  }
  finishIfEnough()
  return cancel
}
