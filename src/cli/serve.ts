/**
 * Runs a node until it fails or is stopped.
 *
 * @module
 */
import { Deferred, Effect, Layer, Logger } from "effect"
import { lazy } from "../internal/lazy.ts"
import { ServerDisk } from "../serve/disk/ServerDisk.ts"
import { ServerNetwork } from "../serve/network/ServerNetwork.ts"
import { withFormat } from "../serve/observability/logging.ts"
import { isTraced, type OpenTelemetry, openTelemetryOf } from "../serve/observability/openTelemetry.ts"
import * as Server from "../serve/Server.ts"
import { gather, parse, type Sources } from "../serve/settings/load.ts"
import { release, Version } from "../serve/version.ts"
import { Extensions } from "./Extensions.ts"
import { logNamed, Logs } from "./logs.ts"
import * as Self from "./self.ts"

const Telemetry = lazy<typeof import("../serve/observability/telemetry.ts")>(() =>
  import("../serve/observability/telemetry.ts" satisfies string)
)

const telemetryOf = ({ variables }: OpenTelemetry) =>
  Object.keys(variables).length === 0
    ? Layer.empty
    : Layer.unwrap(Effect.map(Telemetry, ({ telemetry }) => telemetry(variables)))

/** The release, followed by `+` and the commit if the program runs from a git checkout. */
const version = Effect.map(Self.commit, (commit) => commit === "unknown" ? release : `${release}+${commit}`)

const run = Effect.fnUntraced(function* (settings: Server.Settings, { variables, warnings }: OpenTelemetry) {
  for (const warning of warnings) yield* Effect.logWarning(warning)
  const { invariants: _invariants, subjects: _subjects, ...own } = yield* Extensions
  const protocols = yield* Logs
  const failure = yield* Deferred.make<never, Server.ServerFailed>()
  const onFailure = (error: Server.ServerFailed) => Effect.asVoid(Deferred.fail(failure, error))
  const node = Server.layer({ ...own, protocols, settings, spans: isTraced(variables), onFailure }).pipe(
    Layer.provide([ServerNetwork.layerWebSocket, ServerDisk.layerSqlite, Layer.effect(Version, version)]),
  )
  return yield* Effect.provide(Deferred.await(failure), node)
})

/** Runs the node that the settings describe, until it fails or is interrupted. */
export const serve = Effect.fnUntraced(function* (sources: Sources) {
  const given = yield* gather(sources)
  const settings = yield* parse(given)
  // The node itself refuses a name that it does not know.
  yield* Effect.catchTag(logNamed(settings.protocol), "UnknownProtocol", () => Effect.void)
  const openTelemetry = openTelemetryOf(sources.environment)
  const logger = Logger.layer([settings.log === "json" ? Logger.consoleJson : Logger.consolePretty()])
  return yield* run(given, openTelemetry).pipe(
    withFormat(settings),
    Effect.provide(Layer.provideMerge(telemetryOf(openTelemetry), logger)),
  )
})
