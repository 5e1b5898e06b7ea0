/**
 * A primary and its backup, whose pings cross a link to a view service, in virtual time.
 *
 * @module
 */
import { Duration, Effect, Layer, Option, Random, References, Stream } from "effect"
import { NodeId } from "../../src/model/NodeId.ts"
import { Link } from "../../src/network/mod.ts"
import { ReplicatedLog } from "../../src/protocols/mod.ts"
import * as PrimaryBackup from "../../src/protocols/primary-backup/mod.ts"
import { Replica, ReplicatedClient } from "../../src/replicated/mod.ts"
import { ViewService } from "../../src/services/view/mod.ts"
import { lostViewService, viewsOver } from "../../src/testing/builtin/primaryBackup.ts"
import { membersOf } from "../../src/testing/compare/cluster.ts"
import { Cluster, Simulation } from "../../src/testing/simulation/mod.ts"

/** What to measure. */
export interface Trial {
  readonly link: Link.Link
  readonly pingInterval: number
  readonly missedPings: number
  /** How long no server fails. */
  readonly quiet: Duration.Input
  /** How many primaries are killed after that. */
  readonly kills: number
}

/** What a trial has shown. */
export interface Outcome {
  /** How often the backup replaced a primary that was alive. */
  readonly falseTakeOvers: number
  /** The times from a kill to the next commit. A kill is missing if no backup could take over. */
  readonly failOversMs: ReadonlyArray<number>
}

const members = membersOf(2)
const id = NodeId.make("views")
const group = "group"

const measuring = Effect.fnUntraced(function* ({ kills, link, missedPings, pingInterval, quiet }: Trial) {
  const random = yield* Random.Random
  const travel = () =>
    random.nextDoubleUnsafe() < link.loss ? lostViewService : Effect.sleep(Link.draw(link.delay, random))
  const views = yield* Replica
  const client = () => ReplicatedClient.layerMemory({ views })
  const servers = yield* Cluster.make({
    nodes: members,
    links: { ...Link.perfect, delay: Link.constant(0.5) },
    layer: (id) =>
      PrimaryBackup.layer({ id, members, missedPings, pingInterval }).pipe(
        Layer.provide(viewsOver(group, travel)),
        Layer.provide(client()),
      ),
  })
  const primaries: Array<NodeId> = []
  yield* ViewService.watch({ from: 1 }).pipe(
    Stream.flatMap(({ changes }) => Stream.fromIterable(changes.flatMap(({ view }) => view.primary?.node ?? []))),
    Stream.changes,
    Stream.runForEach((node) => Effect.sync(() => primaries.push(node))),
    Effect.provide(client()),
    Effect.forkScoped,
  )
  yield* Effect.sleep(quiet)
  const falseTakeOvers = primaries.length - 1

  const commitAsPrimary = (node: NodeId) =>
    servers.on(node)(
      Effect.flatMap(ReplicatedLog, ({ leaderChanges, propose }) =>
        Effect.andThen(Stream.runHead(Stream.filter(leaderChanges, Option.contains(node))), propose(null))),
    ).pipe(
      // On a bad link, the new primary may be taken for dead too.
      Effect.retry({
        while: ({ _tag }) =>
          _tag === "LeaderChanged",
      }),
    )
  const failOversMs: Array<number> = []
  for (let kill = 0; kill < kills; kill++) {
    const primary = primaries.at(-1)
    const backup = members.find((node) => node !== primary)
    if (primary === undefined || backup === undefined) return yield* Effect.die("the group has no view")
    yield* servers.crash(primary)
    const [time, commit] = yield* Effect.timed(Effect.timeoutOption(commitAsPrimary(backup), "10 seconds"))
    if (Option.isSome(commit)) failOversMs.push(Duration.toMillis(time))
    // Restarts and kills fall at any moment between two pings.
    yield* Effect.sleep(pingInterval * (yield* Random.next))
    yield* servers.restart(primary)
    yield* Effect.sleep(1000 + pingInterval * (5 + (yield* Random.next)))
  }
  return { falseTakeOvers, failOversMs }
})

/** Runs a trial. The same trial always has the same outcome. */
export const measure = (trial: Trial): Effect.Effect<Outcome, unknown> => {
  const program = Effect.scoped(measuring(trial)).pipe(
    Effect.provide(Layer.provide(Replica.layer({ id, services: [ViewService] }), ReplicatedLog.layerMemory(id))),
    // Servers warn about lost pings.
    Effect.provideService(References.MinimumLogLevel, "Error"),
  )
  return Effect.map(Simulation.run(program, { seed: 1 }), ({ value }) => Option.getOrThrow(value))
}
