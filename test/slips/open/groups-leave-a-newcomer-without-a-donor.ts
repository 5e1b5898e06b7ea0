import { Effect, Layer, Option, Schema } from "effect"
import { ProcessGroup } from "@synod/synod"
import type { Slip } from "../Slip.ts"
import { connect, onSite } from "../support/services.ts"

const Tally = ProcessGroup.make("tally", {
  message: Schema.Int,
  state: { schema: Schema.Int, initial: 0, apply: (sum, more) => sum + more },
})

export const slip: Slip = {
  mistake: "The oldest member hands the state over only when somebody joins, and not when the donor before it leaves.",
  hint: { service: "multicast" },
  edits: [{
    file: "src/services/groups/member/Membership.ts",
    from: "=== this.self.id) this.stateSender.serve()",
    to: "=== this.self.id && view.joined.length > 0) this.stateSender.serve()",
  }],
  witness: onSite(Effect.fnUntraced(function* (site) {
    const { run, wire } = yield* connect(site)
    const enlist = () =>
      Effect.flatMap(Layer.build(ProcessGroup.layer()), (process) => Effect.provide(Tally.enlist(), process))
    yield* run(enlist())
    yield* enlist()
    wire.hold("requests")
    const joined = yield* Effect.timeoutOption(enlist(), "1 minute")
    return Option.isSome(joined) ? undefined : "a join hangs, although a live member has the state"
  })),
}
