import { Effect } from "effect"
import { makeReplica } from "../../../src/protocols/raft/layer.ts"
import type { Slip } from "../Slip.ts"
import { LogScript } from "../support/LogScript.ts"

export const slip: Slip = {
  mistake: "A leader ignores the answers of later terms, but counts those of earlier ones.",
  hint: { protocol: "raft" },
  edits: [{
    file: "src/protocols/log/ordered/replication.ts",
    from: "rules.compare(ballot, state) !== 0",
    to: "rules.compare(ballot, state) > 0",
  }],
  witness: Effect.sync(() => {
    const run = new LogScript("abcde", makeReplica)
    run.elect("a", "abcde")
    for (const command of "uv") run.propose("a", command)
    run.deliver("ab", "Appended")
    const answers = run.delay("Appended")
    run.exchange("a")
    run.elect("c", "cde")
    run.write("c", "x", "acde")
    run.elect("a", "ade")
    run.write("a", "y", "ad")
    run.arrive(answers)
    run.exchange("a")
    run.restart("c")
    run.elect("e", "bce")
    run.write("e", "z", "bce")
    return run.harm()
  }),
}
