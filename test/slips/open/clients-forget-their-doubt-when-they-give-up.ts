import { Effect, Fiber } from "effect"
import { KeyValue } from "@synod/synod"
import type { Slip } from "../Slip.ts"
import { connect, nodes, onSite } from "../support/services.ts"

export const slip: Slip = {
  mistake: "A call that times out is reported as unknown only if it is at a node at that moment.",
  hint: { service: "key-value" },
  edits: [{
    file: "src/replicated/client/calls.ts",
    from: "this.isInDoubt || this.at !== undefined",
    to: "this.at !== undefined",
  }],
  witness: onSite(Effect.fnUntraced(function* (site) {
    const { run, wire } = yield* connect(site)
    const [store, remote] = [yield* KeyValue.client, yield* run(KeyValue.client)]
    yield* remote.Put({ key: "bread", value: "rye" })
    wire.hold("responses")
    const put = yield* Effect.forkChild(Effect.flip(remote.Put({ key: "soup", value: "leek" })))
    yield* Effect.sleep("200 millis")
    yield* Effect.forEach(nodes, site.crash)
    const { _tag } = yield* Fiber.join(put)
    yield* Effect.forEach(nodes, site.restart)
    const soup = yield* store.Get({ key: "soup" })
    return _tag === "Unavailable" && soup !== null ? "a put has failed as Unavailable, and taken effect" : undefined
  })),
}
