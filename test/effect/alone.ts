/** One replica that runs the services of the stores, on a log in memory. Its calls take no time. */
import { Clock, Effect, type Scope } from "effect"
import { services } from "../../src/effect/mod.ts"
import * as memory from "../../src/protocols/log/client/memory.ts"
import * as ClusterVersion from "../../src/replicated/machine/log/ClusterVersion.ts"
import { toCommand } from "../../src/replicated/machine/commands/packing.ts"
import { ReplicatedClient } from "../../src/replicated/mod.ts"
import type { Options } from "../../src/replicated/replica/options.ts"
import { batch } from "../replicated/Bench.ts"
import { replicaOn, self } from "../replicated/fixture.ts"
import { live } from "../support/seeds.ts"

/** Runs a test with a client of the replica. The service's time is a day ahead of the date, so they cannot be confused. */
export const alone = (
  test: () => Effect.gen.Return<void, unknown, ReplicatedClient | Scope.Scope>,
  { rules = ClusterVersion.latest, seed = 1, ...options }: Partial<Options> & { rules?: number; seed?: number } = {},
) =>
(): Effect.Effect<void> =>
  live(
    Effect.gen(function* () {
      const log = yield* memory.make(self)
      yield* log.propose(toCommand({ ...batch((yield* Clock.currentTimeMillis) + 86_400_000, []), rules }))
      const replica = yield* replicaOn(log, { services, ...options })
      yield* Effect.gen(test).pipe(Effect.scoped, Effect.provide(ReplicatedClient.layerMemory({ [self]: replica })))
    }),
    seed,
  )
