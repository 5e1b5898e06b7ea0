/**
 * What each layer adds to a call over HTTP.
 *
 * @module
 */
import { Effect } from "effect"
import { platform } from "../harness/platform.ts"
import type { Suite } from "../harness/Suite.ts"
import { climb } from "../ladder/climb.ts"
import { http } from "../ladder/http/ladder.ts"

/** From a bare HTTP server to a user's service. */
export const httpLadder: Suite = {
  name: "http-ladder",
  title: "The layers of an HTTP call",
  description: "What each layer adds to a call over HTTP",
  run: Effect.map(climb(http), (sections) => ({ sections })).pipe(Effect.provide(platform)),
}
