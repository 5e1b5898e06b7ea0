import { Effect } from "effect"
import { makeReplica } from "../../../src/protocols/viewstamped/layer.ts"
import type { Slip } from "../Slip.ts"
import { LogScript } from "../support/LogScript.ts"

export const slip: Slip = {
  mistake: "A heartbeat names the next round of reads, so its answer confirms a read that began after it.",
  hint: { protocol: "viewstamped" },
  edits: [{
    file: "src/protocols/log/heartbeat.ts",
    from: "Log.endIndex(mode.rounds) - 1",
    to: "Log.endIndex(mode.rounds)",
  }, {
    file: "src/protocols/log/reading.ts",
    from: "const { ballot, leaseMs = 0, round } = message",
    to:
      "const { ballot, leaseMs = 0 } = message\n  const round = Math.min(message.round, Log.endIndex(state.mode.rounds) - 1)",
  }],
  witness: Effect.sync(() => {
    const run = new LogScript("abc", makeReplica)
    run.elect("b", "abc")
    run.fire("b", "Heartbeat")
    run.deliver("ab", "Confirmed")
    const answer = run.delay("Confirmed")
    run.elect("c", "ac")
    run.write("c", "x", "ac")
    run.read("b")
    run.arrive(answer)
    return run.harm()
  }),
}
