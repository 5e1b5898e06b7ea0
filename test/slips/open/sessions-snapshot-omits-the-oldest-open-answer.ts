import { Effect, Fiber } from "effect"
import { KeyValue } from "@synod/synod"
import type { Slip } from "../Slip.ts"
import { connect, nodes, onSite } from "../support/services.ts"

export const slip: Slip = {
  mistake: "A snapshot takes `settled` for the last settled request, and leaves out its answer.",
  hint: { service: "key-value" },
  edits: [{
    file: "src/replicated/machine/sessions/Sessions.ts",
    from: "Array.from(answers.values(), (",
    to: "Array.from(answers.values()).filter(({ request }) => request > settled).map((",
  }],
  witness: onSite(
    Effect.fnUntraced(function* (site) {
      const { run, wire } = yield* connect(site)
      const [store, remote] = [yield* KeyValue.client, yield* run(KeyValue.client)]
      yield* remote.Put({ key: "bread", value: "rye" })
      wire.hold("responses")
      const put = yield* Effect.forkChild(remote.Put({ key: "soup", value: "leek" }))
      yield* Effect.sleep("50 millis")
      wire.hold("requests")
      for (let count = 0; count < 20; count++) yield* store.Put({ key: "bread", value: "x".repeat(1000) })
      yield* Effect.sleep("1 second")
      yield* Effect.forEach(nodes, site.restart)
      wire.cut()
      yield* Fiber.join(put)
      const soup = yield* store.Get({ key: "soup" })
      return soup?.version === 1 ? undefined : `one put was applied ${soup?.version} times`
    }),
    { snapshotBytes: 4096 },
  ),
}
