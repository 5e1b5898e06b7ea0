/**
 * Pins the partition keys that are functions. That takes a parser and V8's inspector, which other programs never load.
 *
 * @module
 */
import { Context, Effect } from "effect"
import { lazy } from "../../internal/lazy.ts"
import { placementOf } from "../../replicated/machine/service/Placement.ts"
import type { AnyContract } from "../../replicated/machine/service/Service.ts"

type Fingerprints = typeof import("./fingerprint.ts")

/** A simulated world cannot wait for an import, so it provides this itself. */
export const FingerprintModule: Context.Reference<Effect.Effect<Fingerprints>> = Context.Reference(
  "@synod/synod/partitions/FingerprintModule",
  { defaultValue: () => lazy<Fingerprints>(() => import("./fingerprint.ts" satisfies string)) },
)

/** Call it before these services run, so that a table which they fill is still empty. */
export const pinPartitionKeys = (services: ReadonlyArray<AnyContract>): Effect.Effect<void> =>
  services.some((service) => placementOf(service)?.code !== undefined)
    ? Effect.map(Effect.flatten(FingerprintModule), ({ pinAll }) => pinAll(services))
    : Effect.void
