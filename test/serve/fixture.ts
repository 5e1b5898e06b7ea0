import { Effect, Layer } from "effect"
import { Members } from "../../src/serve/membership/Members.ts"
import { Server, ServerDisk, ServerNetwork } from "../../src/serve/mod.ts"
import { reachOf } from "../../src/serve/network/ServerNetwork.ts"
import { builtIn } from "../../src/serve/protocols.ts"
import type { Settings } from "../../src/serve/settings/settings.ts"

/** A node on real sockets and a real disk. */
export const deployed = (settings: Server.Settings, options: Partial<Server.Options> = {}) =>
  Layer.provide(Server.layer({ settings, ...options }), [ServerNetwork.layerWebSocket, ServerDisk.layerSqlite])

/** The members of a deployed node, without the rest of it. */
export const membersOf = (settings: Settings) =>
  Layer.unwrap(
    Effect.map(reachOf(settings), (reach) =>
      Members.layer(settings, {
        catalog: 0,
        reach,
        protocols: builtIn,
        newDiskId: Effect.sync(() => crypto.randomUUID()),
      })),
  )
