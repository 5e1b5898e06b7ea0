/**
 * Tells a transport's listener when its node falls silent.
 *
 * @module
 */
import type { Timers } from "../../internal/time/Timers.ts"
import * as Heartbeat from "../../network/websocket/Heartbeat.ts"
import type { Listener } from "../../replicated/client/Transport.ts"

/** How often to ping a node. After three pings without a sign of life the client gives up the connection. */
const heartbeatMs = 1000

export const watchSilence = (
  timers: Timers,
  { outwaitsSilence, silent }: Listener,
  { giveUp, ping }: { readonly ping: () => void; readonly giveUp: () => void },
): Heartbeat.Heartbeat => {
  let inRow = 0
  const heartbeat: Heartbeat.Heartbeat = Heartbeat.start(timers, heartbeatMs, {
    beat: (silentBeats) => {
      ping()
      if (silentBeats === 0) return
      if (outwaitsSilence?.(++inRow) === true) heartbeat.heard()
      else silent()
    },
    silence: giveUp,
  })
  const heard = () => {
    inRow = 0
    heartbeat.heard()
  }
  return { heard, stop: heartbeat.stop }
}
