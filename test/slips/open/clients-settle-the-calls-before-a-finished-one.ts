import { Effect, Fiber } from "effect"
import { KeyValue } from "@synod/synod"
import type { Slip } from "../Slip.ts"
import { connect, onSite } from "../support/services.ts"

export const slip: Slip = {
  mistake: "When a call ends, the client reports all earlier calls as settled too.",
  hint: { service: "key-value" },
  edits: [{
    file: "src/replicated/client/calls.ts",
    from: "session.calls.end(number)",
    to: "for (let n = session.calls.oldest; n <= number; n++) session.calls.end(n)",
  }],
  witness: onSite(Effect.fnUntraced(function* (site) {
    const { run, wire } = yield* connect(site)
    const [store, remote] = [yield* KeyValue.client, yield* run(KeyValue.client)]
    yield* remote.Put({ key: "bread", value: "rye" })
    wire.hold("requests")
    const put = yield* Effect.forkChild(remote.Put({ key: "soup", value: "leek" }))
    yield* Effect.sleep("10 millis")
    yield* Effect.timeoutOption(remote.Put({ key: "bread", value: "spelt" }), "50 millis")
    wire.cut()
    yield* Fiber.await(put)
    return (yield* store.Get({ key: "soup" })) === null
      ? "a put fails on a healthy cluster, because another one was interrupted"
      : undefined
  })),
}
