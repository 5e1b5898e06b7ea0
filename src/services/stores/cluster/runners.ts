/**
 * The registry of runners. A runner drops out of it unless it refreshes its locks.
 *
 * @module
 */
import { Schema } from "effect"
import { unchecked } from "../../../model/storable/Storable.ts"
import * as Table from "../../../model/Table.ts"

const Runner = Schema.Struct({
  address: Schema.String,
  json: Schema.String,
  isHealthy: Schema.Boolean,
  machineId: Schema.Number,
  expiresAtMs: Schema.Number,
  /** Whether it has dropped out. A refresh brings it back. */
  isSilent: Schema.optionalKey(Schema.Boolean),
})
type Runner = typeof Runner.Type

export const Runners = Table.schema(Runner, { key: ({ address }) => address, due: ({ expiresAtMs }) => expiresAtMs })
  .annotate(unchecked)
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

/** How long a runner that has dropped out can come back by a refresh. After that it must register again. */
const rememberedMs = 3_600_000

/** Drops a runner whose time is up, or forgets one that has stayed silent. */
export const expire = (runners: Runners, runner: Runner): Runners =>
  runner.isSilent
    ? Table.remove(runners, runner.address)
    : Table.set(runners, { ...runner, isSilent: true, expiresAtMs: runner.expiresAtMs + rememberedMs })

/** Keeps a runner listed, if it is registered. */
export const keepListed = (runners: Runners, address: string, expiresAtMs: number): Runners =>
  Table.modify(runners, address, ({ isSilent: _, ...runner }) => ({ ...runner, expiresAtMs }))
