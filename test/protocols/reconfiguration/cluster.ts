/** Simulated nodes with views. Lists of nodes are strings of their letters. */
import { Context, Effect, Exit, Option, Scope } from "effect"
import { type Reconfiguration, View } from "../../../src/model/mod.ts"
import { ReplicatedLog, Views } from "../../../src/protocols/mod.ts"
import { multiPaxos } from "../../../src/protocols/multipaxos/mod.ts"
import { raft } from "../../../src/protocols/raft/mod.ts"
import { make, type Options } from "../../../src/protocols/reconfiguration/mod.ts"
import { viewstamped } from "../../../src/protocols/viewstamped/mod.ts"
import { makeDisk, type MemoryDisk, Storage } from "../../../src/storage/mod.ts"
import { id, pace } from "../log/machines.ts"

export const protocols = [multiPaxos, raft, viewstamped] as const

export const contact = (name: string) => ({ node: id(name), address: `at ${name}` })

/** Returns a function that starts a node of the cluster with these founders. */
export const cluster = (founders: string, protocol = "multi-paxos") =>
  Effect.fnUntraced(function* (name: string, disk: MemoryDisk = makeDisk(), options: Partial<Options> = {}) {
    const scope = yield* Scope.fork(yield* Effect.scope)
    const first = View.first(Array.from(founders, contact), protocol)
    const context = yield* make({
      id: id(name),
      address: contact(name).address,
      first,
      protocols,
      pace: { ...pace, keep: 0 },
      ...options,
    })
      .pipe(Effect.provideService(Storage, disk.storage), Scope.provide(scope))
    const views = Context.get(context, Views)
    return {
      name,
      disk,
      views,
      log: Context.get(context, ReplicatedLog),
      crash: Effect.andThen(Scope.close(scope, Exit.void), disk.crash),
      members: Effect.map(views.current, ({ members }) => View.namesOf(members).join("")),
      change: (change: Reconfiguration.Change) =>
        Effect.repeat(Effect.delay(views.advance(change), 100), { until: ({ isDone }) => isDone }),
    }
  })

export type Node = Effect.Success<ReturnType<ReturnType<typeof cluster>>>

/** Starts the founders a, b and c, and waits for a leader. */
export const three = Effect.fnUntraced(function* (protocol?: string) {
  const start = cluster("abc", protocol)
  const nodes = [yield* start("a"), yield* start("b"), yield* start("c")] as const
  yield* nodes[0].log.readIndex
  const leads = Option.getOrThrow(yield* nodes[0].log.leader)
  const [leader, one, other] = nodes.toSorted((a, b) => Number(b.name === leads) - Number(a.name === leads)) as [
    Node,
    Node,
    Node,
  ]
  return { start, leader, one, other }
})
