/**
 * The running nodes of a cluster of any system, and ways to kill and restart them.
 *
 * @module
 */
import { Deferred, Duration, Effect, Schema, type Scope } from "effect"
import type { Process, ProcessFailed, Spawner } from "../../src/internal/Process.ts"
import type { NodeId } from "../../src/model/NodeId.ts"
import type { Site } from "./LoadedCluster.ts"
import { firstFound, leaderAmong, type Standing } from "./standing.ts"

/** A node that was started again. */
export interface Revived<Status> {
  /** The time from the start of the process until the node knew its leader and had applied all decided slots. */
  readonly readyMs: number
  readonly status: Status
}

/** The nodes of a cluster. */
export interface Nodes<Status extends Standing> {
  /** The status of each node that answers. */
  readonly statuses: Effect.Effect<ReadonlyArray<Status>>
  /** The end of the slots that any node knows to be decided. */
  readonly decided: Effect.Effect<number>
  /** A member that does not lead. */
  readonly follower: Effect.Effect<NodeId>
  /** The process of a running member. */
  readonly pidOf: (member: NodeId) => number
  /** The status of a member, once it votes, knows its leader, and has applied all slots that are decided now. */
  readonly ready: (member: NodeId) => Effect.Effect<Status>
  /** Kills a member as `kill -9` does. */
  readonly kill: (member: NodeId) => Effect.Effect<void, ProcessFailed>
  /** Starts a killed member on its disk, and waits until it is ready. */
  readonly revive: (member: NodeId) => Effect.Effect<Revived<Status>, ProcessFailed, Spawner | Scope.Scope>
  /** Fails with the error output of a node that ends by itself. */
  readonly failure: Effect.Effect<never, ProcessFailed>
}

/** Fails with the error output of a process, once it has ended. Skips its other output. */
export const endOf = (process: Process): Effect.Effect<never, ProcessFailed> =>
  Effect.retry(process.hear(Schema.Never), { while: ({ problem }) => problem.startsWith("unexpected line") })

/** Starts every member on a new disk. */
export const startNodes: <Status extends Standing, R>(
  site: Site,
  statuses: Effect.Effect<ReadonlyArray<Status>, never, R>,
) => Effect.Effect<Nodes<Status>, ProcessFailed, R | Spawner | Scope.Scope> = Effect.fnUntraced(
  function* <Status extends Standing, R>(site: Site, ask: Effect.Effect<ReadonlyArray<Status>, never, R>) {
    const statuses = Effect.provideContext(ask, yield* Effect.context<R>())
    const failure = yield* Deferred.make<never, ProcessFailed>()
    const running = new Map<NodeId, Process>()
    const processOf = (member: NodeId): Process => {
      const process = running.get(member)
      if (process === undefined) throw new Error(`"${member}" is not running`)
      return process
    }
    const serve = Effect.fnUntraced(function* (member: NodeId, disk: "new" | "existing") {
      const process = yield* site.serve(member, disk)
      running.set(member, process)
      yield* Effect.forkScoped(
        Effect.catch(
          endOf(process),
          (ended) => running.get(member) === process ? Deferred.fail(failure, ended) : Effect.void,
        ),
      )
    })
    const decided = Effect.map(statuses, (all) => Math.max(...all.map(({ decided }) => decided)))
    const readyAt = (member: NodeId, slot: number) =>
      firstFound(
        Effect.map(statuses, (all) =>
          all.find(({ applied, leader, node, votes }) =>
            node === member && votes && leader !== null && applied >= slot
          )),
      )

    for (const member of site.members) yield* serve(member, "new")
    return {
      statuses,
      decided,
      follower: Effect.flatMap(leaderAmong(statuses), (leader) => {
        const follower = site.members.find((member) => member !== leader)
        return follower === undefined ? Effect.die("the leader is the only member") : Effect.succeed(follower)
      }),
      pidOf: (member) => processOf(member).pid,
      ready: (member) => Effect.flatMap(decided, (slot) => readyAt(member, slot)),
      kill: (member) =>
        Effect.suspend(() => {
          const process = processOf(member)
          running.delete(member)
          return process.kill
        }),
      revive: Effect.fnUntraced(function* (member) {
        const slot = yield* decided
        const [took, status] = yield* Effect.timed(Effect.andThen(serve(member, "existing"), readyAt(member, slot)))
        return { readyMs: Duration.toMillis(took), status }
      }),
      failure: Deferred.await(failure),
    } satisfies Nodes<Status>
  },
)
