import { Effect, Fiber, Option, Stream } from "effect"
import { KeyValue } from "@synod/synod"
import type { Slip } from "../Slip.ts"
import { connect, onSite } from "../support/services.ts"

export const slip: Slip = {
  mistake: "A watch of new changes learns its position only from its first change.",
  hint: { service: "key-value" },
  edits: [{
    file: "src/replicated/client/watches.ts",
    from: "this.next === null || next > this.next",
    to: "this.next !== null && next > this.next",
  }],
  witness: onSite(Effect.fnUntraced(function* (site) {
    const { run, wire } = yield* connect(site)
    const store = yield* KeyValue.client
    const watch = yield* Effect.forkChild(run(Stream.runHead(KeyValue.watch())))
    yield* Effect.sleep("2 seconds")
    wire.hold("responses")
    const { revision } = yield* store.Put({ key: "soup", value: "leek" })
    yield* Effect.sleep("500 millis")
    wire.cut()
    yield* Effect.sleep("2 seconds")
    yield* store.Put({ key: "soup", value: "pea" })
    const { index } = Option.getOrThrow(yield* Fiber.join(watch))
    return index === revision ? undefined : `an open watch has skipped revision ${revision}`
  })),
}
