import { Effect, Layer, Schema } from "effect"
import { ProcessGroup } from "@synod/synod"
import type { Slip } from "../Slip.ts"
import { connect, onSite } from "../support/services.ts"

const Tally = ProcessGroup.make("tally", {
  message: Schema.Int,
  state: { schema: Schema.Int, initial: 0, apply: (sum, more) => sum + more },
})

export const slip: Slip = {
  mistake: "The service ignores the earlier turns of a process, but not a repetition of its latest one.",
  hint: { service: "multicast" },
  edits: [{
    file: "src/services/groups/service.ts",
    from: "turn <= process.turn",
    to: "turn < process.turn",
  }],
  witness: onSite(Effect.fnUntraced(function* (site) {
    const { run, wire } = yield* connect(site)
    const process = yield* run(Layer.build(ProcessGroup.layer({ timeToLive: "1 minute" })))
    const member = yield* Effect.provide(Tally.enlist(), process)
    yield* Effect.sleep("100 millis")
    wire.hold("responses")
    yield* Effect.forkChild(member.send(1))
    yield* Effect.sleep("11 seconds")
    wire.cut()
    yield* Effect.sleep("5 seconds")
    const sum = yield* member.state
    return sum === 1 ? undefined : `one message was delivered ${sum} times`
  })),
}
