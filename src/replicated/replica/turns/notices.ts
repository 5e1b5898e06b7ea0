/**
 * Tells the other nodes of a long run. Nothing but time depends on notices, so they may be lost.
 *
 * @module
 */
import { type Notice, toNotice } from "../../machine/log/Chain.ts"
import type { Core } from "../core.ts"

const pauseMs = 100

/** A long run may have cost its node the lead, or its connections. So it tries for a while, as long as the notice is wanted. */
export const sendNotice = (
  node: Pick<Core, "after" | "submit">,
  notice: Notice,
  forMs: number,
  isWanted: () => boolean = () => true,
): void => {
  if (!isWanted()) return
  node.submit(toNotice(notice), () => {
    if (forMs > 0) node.after(pauseMs, () => sendNotice(node, notice, forMs - pauseMs, isWanted))
  })
}
