/**
 * Clusters of processes with WebSockets, real disks and a client.
 *
 * @module
 */
import { Effect } from "effect"
import { platform } from "../harness/platform.ts"
import type { Suite } from "../harness/Suite.ts"
import { memorySection } from "../live/memorySection.ts"
import { putSections } from "../live/putSections.ts"
import { roundTripSection } from "../live/roundTripSection.ts"
import { slowWireSection } from "../live/slowWireSection.ts"

/** Three durable nodes in three processes, as users run them. */
export const live: Suite = {
  name: "live",
  title: "Live",
  description: "Puts on a durable cluster of processes, also over slow links",
  run: Effect.gen(function* () {
    return { sections: [...yield* putSections, yield* slowWireSection, yield* roundTripSection, yield* memorySection] }
  }).pipe(Effect.provide(platform)),
}
