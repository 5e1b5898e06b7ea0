/**
 * Asks a partition what it owns, and which others it knows.
 *
 * @module
 */
import { Effect, Schema } from "effect"
import * as Wire from "../../replicated/wire/ownership.ts"
import type { Consistency } from "../../replicated/client/calls.ts"
import type { QueryError } from "../../replicated/client/errors.ts"
import type { ReplicatedClientService as Client } from "../../replicated/client/ReplicatedClientService.ts"
import { serviceName } from "../names.ts"

/** What the partition of a client says about itself; `undefined` if its cluster cannot have partitions. */
export const reportOf = (
  client: Client,
  consistency: Consistency = "linearizable",
): Effect.Effect<Wire.Report | undefined, QueryError> =>
  client.query({ service: serviceName, procedure: "Report", payload: null }, consistency).pipe(
    Effect.map(({ exit }) => Schema.decodeUnknownSync(Wire.Report)(exit._tag === "Success" ? exit.value : exit)),
    Effect.catchIf((error) => error._tag === "Rejected" && error.code === "NoService", () => Effect.undefined),
  )

/** A restored partition may be a copy for a test, so a client must not follow it to the partitions of its source. */
export const hasOthers = (report: Wire.Report | undefined): report is Wire.Report =>
  report?.mode === "serving" && report.directory.length > 1
