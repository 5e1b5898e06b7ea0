import { Effect, Stream } from "effect"
import { KeyValue } from "@synod/synod"
import type { Slip } from "../Slip.ts"
import { connect, onSite } from "../support/services.ts"

export const slip: Slip = {
  mistake: "A client keeps the first answer of a query, even if its first round brings a newer one.",
  hint: { service: "live-queries", program: "test/replicated/live/days.ts" },
  edits: [{
    file: "src/replicated/client/live/Subscriptions.ts",
    from: "exit ?? query.stage.attempt.first",
    to: "query.stage.attempt.first ?? exit",
  }],
  witness: onSite(Effect.fnUntraced(function* (site) {
    const { run, wire } = yield* connect(site)
    const [store, seen] = [yield* KeyValue.client, new Array<unknown>()]
    yield* (yield* run(KeyValue.client)).Put({ key: "soup", value: "leek" })
    wire.hold("responses")
    const soups = KeyValue.live.Get({ key: "soup" })
    yield* Effect.forkChild(run(Stream.runForEach(soups, (soup) => Effect.sync(() => seen.push(soup?.value)))))
    yield* Effect.delay(store.Put({ key: "soup", value: "pea" }), "20 millis")
    yield* Effect.sleep("20 millis")
    wire.release()
    yield* Effect.sleep("20 seconds")
    return seen.at(-1) === "pea" ? undefined : "a live query still shows a value that was replaced 20 seconds ago"
  })),
}
