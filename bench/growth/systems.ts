/**
 * The systems whose data grows.
 *
 * @module
 */
import { Effect, type FileSystem, Layer, type Scope } from "effect"
import * as WebSocketClient from "../../src/replicated/client/mod.ts"
import { placeEtcd } from "../etcd/EtcdCluster.ts"
import type { Site } from "../live/LoadedCluster.ts"
import { type Standing, statuses } from "../live/standing.ts"
import { type Options, place } from "../live/SynodCluster.ts"

/** A system, and the way to make a new cluster of it. */
export interface System {
  readonly name: string
  /** It is not tried with more, which its defaults do not admit. */
  readonly maxRows: number
  readonly place: Effect.Effect<
    Site & { readonly statuses: Effect.Effect<ReadonlyArray<Standing>> },
    unknown,
    FileSystem.FileSystem | Scope.Scope
  >
}

const synod = (name: string, options: Options): System => ({
  name,
  maxRows: Infinity,
  place: Effect.gen(function* () {
    const site = yield* place(options)
    const client = yield* Layer.build(WebSocketClient.layer({ urls: site.urls, timeout: "1 minute" }))
    return { ...site, statuses: Effect.provideContext(statuses, client) }
  }),
})

/** The store, a user's service, and etcd. Early snapshots are due after about 2,000 puts, whatever the default. */
export const systemsOf = (etcdLoader: string, hasEarlySnapshots: boolean): ReadonlyArray<System> => {
  const settings = hasEarlySnapshots ? { snapshotBytes: `${2 ** 20}` } : {}
  return [
    synod("key-value store", { settings }),
    synod("two indexes", {
      settings,
      program: ["bench/growth/Documents.ts", "serve", "--log-level", "warn"],
      client: "bench/growth/clientMain.ts",
    }),
    {
      name: "etcd",
      maxRows: 1e6,
      place: placeEtcd(etcdLoader, hasEarlySnapshots ? { "snapshot-count": "2000" } : {}),
    },
  ]
}
