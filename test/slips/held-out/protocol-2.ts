import { Effect } from "effect"
import { makeServer } from "../../../src/protocols/primary-backup/Server.ts"
import { none } from "../../../src/protocols/primary-backup/View.ts"
import { NewView, Ping } from "../../../src/protocols/primary-backup/messages.ts"
import { nextView } from "../../../src/protocols/primary-backup/succession.ts"
import type { Slip } from "../Slip.ts"
import { LogScript } from "../support/LogScript.ts"

export const slip: Slip = {
  mistake: "A backup counts as in step once its log is long enough, even if it ends with entries of an old view.",
  hint: { protocol: "primary-backup" },
  edits: [{
    file: "src/protocols/primary-backup/Server.ts",
    from: "Math.max(state.matched, state.chosen)",
    to: "Log.endIndex(state.log)",
  }],
  witness: Effect.sync(() => {
    const run = new LogScript(
      "ab",
      (options) => makeServer({ ...options, ackEarly: false, pingMs: 100, missedPings: 5 }),
    )
    let view = none
    /** The view service hears only these servers. */
    const hear = (alive: string, ...lost: ReadonlyArray<string>) => {
      run.fire(alive, "Ping")
      const pings = Array.from(alive).flatMap((node) => run.said(node, Ping).slice(-1))
      const roster = pings.map((ping) => ({ ping, since: [] }))
      for (const ping of pings) view = nextView(view, ping, roster, 1) ?? view
      for (const node of alive) run.ask(node, NewView({ view }))
      run.exchange(alive, ...lost)
    }
    hear("a")
    hear("ab")
    run.write("a", "x", "a")
    hear("b")
    run.write("b", "y", "b")
    hear("ab", "Append")
    hear("a")
    return run.harm()
  }),
}
