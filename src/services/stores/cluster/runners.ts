/**
 * The registry of runners. A runner drops out of it unless it refreshes its locks.
 *
 * @module
 */
import { Schema } from "effect"
import { unchecked } from "../../../model/storable/Storable.ts"
import * as Table from "../../../model/Table.ts"

export const Runners = Table.schema(
  Schema.Struct({
    address: Schema.String,
    json: Schema.String,
    isHealthy: Schema.Boolean,
    machineId: Schema.Number,
    expiresAtMs: Schema.Number,
  }),
  { key: ({ address }) => address, due: ({ expiresAtMs }) => expiresAtMs },
).annotate(unchecked)
export type Runners = typeof Runners.Type

/** The id of a message has room for this many machines. */
const machines = 1024

/** The next machine id whose messages cannot be confused with those of a registered runner, if there is one. */
export const machineIdAfter = (runners: Runners, last: number): number => {
  const used = new Set(Array.from(runners, ({ machineId }) => machineId % machines))
  let next = last + 1
  while (used.size < machines && used.has(next % machines)) next++
  return next
}

/** Changes a runner, if it is registered. */
export const amend = (
  runners: Runners,
  address: string,
  change: { readonly isHealthy: boolean } | { readonly expiresAtMs: number },
): Runners => Table.modify(runners, address, (runner) => ({ ...runner, ...change }))
