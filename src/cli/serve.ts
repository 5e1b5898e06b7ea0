/**
 * Runs a node until it fails or is stopped.
 *
 * @module
 */
import { Effect, identity, Option, Stream } from "effect"
import { ReplicatedLog } from "../protocols/mod.ts"
import { Replica } from "../replicated/mod.ts"
import { ReplicaServer } from "../replicated/server/mod.ts"
import { cautionsOf } from "../serve/settings/cautions.ts"
import { load, type Sources } from "../serve/settings/load.ts"
import { isTraced, logging, telemetry } from "../serve/observability/logging.ts"
import { Members } from "../serve/membership/Members.ts"
import * as Node from "../serve/node.ts"
import { openTelemetryOf } from "../serve/observability/openTelemetry.ts"
import * as OwnCertificates from "../serve/network/ownCertificates.ts"
import type { Settings } from "../serve/settings/settings.ts"
import * as Tracing from "../serve/observability/tracing.ts"
import { Version, version } from "./version.ts"

/** Logs the leader, and each change. */
const logLeaders = Effect.fnUntraced(function* ({ node }: Settings) {
  const log = yield* ReplicatedLog
  yield* Stream.runForEach(
    log.leaderChanges,
    (leader) =>
      Effect.flatMap(log.status, ({ reign }) =>
        Effect.logInfo(Option.match(leader, {
          onNone: () => "no leader",
          onSome: (leader) => leader === node ? `leads, ${reign}` : `follows ${leader}, ${reign}`,
        }))),
  )
})

const warnOf = (cautions: ReadonlyArray<string>) => Effect.forEach(cautions, (caution) => Effect.logWarning(caution))

/** Logs what a started node does, until it fails. When interrupted, a leader hands over first. */
export const run = Effect.fnUntraced(function* (settings: Settings) {
  const { url } = yield* ReplicaServer
  const { failure } = yield* Replica
  const { book, conflict, self } = yield* Members
  // A node that joins has only now learned its address.
  if (settings.join.length > 0) yield* warnOf(cautionsOf(settings, self))
  const version = yield* Version
  yield* Effect.logInfo(
    `serves clients at ${url.replace(/^ws/, "http")}, peers at port ${self.peerPort}; version ${version}`,
  )
  yield* OwnCertificates.watch({ ...settings, members: [self] })
  const { leader, resign } = yield* ReplicatedLog
  // A leader that is stopped hands over before it disconnects its clients.
  const handOver = Effect.gen(function* () {
    if (book.view.members.length === 1 || !Option.contains(yield* leader, settings.node)) return
    // Logging fails if the terminal has been closed.
    yield* Effect.ignoreCause(Effect.logInfo("stops, and hands over to another leader"))
    yield* resign
  })
  return yield* Effect.onInterrupt(Effect.raceAllFirst([failure, conflict, logLeaders(settings)]), () => handOver)
}, Effect.scoped)

/** Runs the node that the settings describe, until it fails or the scope closes. */
export const serve = Effect.fnUntraced(function* (sources: Sources) {
  const settings = yield* load(sources)
  const { variables, warnings } = openTelemetryOf(sources.environment)
  const cautions = [...warnings, ...settings.join.length > 0 ? [] : cautionsOf(settings, yield* Node.selfOf(settings))]
  return yield* run(settings).pipe(
    Effect.provide(Node.layer(settings, isTraced(variables))),
    Effect.provide(Tracing.layer(settings)),
    Effect.provideService(Version, yield* version),
    (node) => Effect.andThen(warnOf(cautions), node),
    settings.log === "json" ? Effect.annotateLogs({ node: settings.node }) : identity,
    Effect.provide([logging(settings), telemetry(variables)]),
  )
})
