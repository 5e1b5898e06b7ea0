import { Effect } from "effect"
import { LockServer } from "@synod/synod"
import type { Slip } from "../Slip.ts"
import { connect, onSite } from "../support/services.ts"

export const slip: Slip = {
  mistake: "A holder counts its lease from the arrival of the answer, and not from its request.",
  hint: { service: "lock-server" },
  edits: [{
    file: "src/services/claims/hold.ts",
    from: "(sentMs) => Effect.map(call, (standing) => ({ standing, untilMs: sentMs +",
    to: "() => Effect.zipWith(call, nowMs, (standing, atMs) => ({ standing, untilMs: atMs +",
  }],
  witness: onSite(Effect.fnUntraced(function* (site) {
    const { run, wire } = yield* connect(site)
    const first = yield* run(LockServer.lock("report", { timeToLive: "3 seconds" }))
    const holding = yield* Effect.forkChild(first.lost)
    // The answer to the first renewal is slow, and no further renewal arrives.
    wire.hold("responses")
    yield* Effect.sleep("1900 millis")
    wire.release()
    wire.hold("requests")
    yield* LockServer.lock("report")
    return holding.pollUnsafe() === undefined ? "two clients hold the lock at once" : undefined
  })),
}
