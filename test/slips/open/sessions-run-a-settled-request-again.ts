import { Effect, Fiber } from "effect"
import { KeyValue } from "@synod/synod"
import type { Slip } from "../Slip.ts"
import { connect, onSite } from "../support/services.ts"

export const slip: Slip = {
  mistake: "A request whose answer has been settled and dropped counts as new.",
  hint: { service: "key-value" },
  edits: [{
    file: "src/replicated/machine/sessions/Sessions.ts",
    from: " || request < session.settled",
    to: "",
  }],
  witness: onSite(Effect.fnUntraced(function* (site) {
    const { run, wire } = yield* connect(site)
    const [store, remote] = [yield* KeyValue.client, yield* run(KeyValue.client)]
    yield* remote.Put({ key: "bread", value: "rye" })
    wire.hold("requests")
    const put = yield* Effect.forkChild(remote.Put({ key: "soup", value: "leek" }))
    yield* Effect.sleep("50 millis")
    const arriveLate = wire.cut()
    yield* Fiber.join(put)
    yield* remote.Put({ key: "bread", value: "spelt" })
    arriveLate()
    yield* Effect.sleep("1 second")
    const soup = yield* store.Get({ key: "soup" })
    return soup?.version === 1 ? undefined : `one put was applied ${soup?.version} times`
  })),
}
