/**
 * Writes the fixture `fleet/`. In a checkout of the release, serve two partitions with this program, and split the first.
 * Then run it with `fill URL`, and with `backup`.
 */
import process from "node:process"
import { Effect } from "effect"
import { WebSocketClient } from "@synod/synod"
import { main } from "@synod/synod/cli"
import { depots, Van, vans } from "./fleet.ts"

const fill = Effect.flatMap(
  Van.client,
  (van) =>
    Effect.forEach(
      depots,
      (depot, at) => van({ depot, van: 1 }).Plan({ stops: 300, greets: { depot: depots.at(at - 1)!, van: 1 } }),
    ),
)

const [, , command, url] = process.argv
if (command === "fill") await Effect.runPromise(Effect.provide(fill, WebSocketClient.layer({ urls: [url!] })))
else main({ services: [vans(false)] })
