/**
 * What each layer adds to a put, from bare sockets to the typed client.
 *
 * @module
 */
import { Effect } from "effect"
import { platform } from "../harness/platform.ts"
import type { Suite } from "../harness/Suite.ts"
import { climb } from "../ladder/climb.ts"
import { puts } from "../ladder/puts/ladder.ts"

/** Three nodes, with one client and with many. */
export const ladder: Suite = {
  name: "ladder",
  title: "The layers of a put",
  description: "What each layer adds to a put, from bare sockets to the typed client",
  run: Effect.map(climb(puts), (sections) => ({ sections })).pipe(Effect.provide(platform)),
}
