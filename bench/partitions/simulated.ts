/**
 * Partitions of one deployed node each, in virtual time. Each node has a processor of its own: it stands still for as long as its
 * work has taken a real node.
 *
 * @module
 */
import { Array as Arr, Clock, Context, Effect, References } from "effect"
import { make, ReplicatedClient } from "../../src/connect/ReplicatedClient.ts"
import { monotonicMs } from "../../src/internal/time/monotonicMs.ts"
import { Timers } from "../../src/internal/time/Timers.ts"
import { NodeId } from "../../src/model/NodeId.ts"
import { atClientPort } from "../../src/replicated/client/Discovery.ts"
import { StateMachine } from "../../src/replicated/machine/StateMachine.ts"
import { tablesWithin } from "../../src/replicated/machine/stored/moves.ts"
import { Machine } from "../../src/replicated/replica/core.ts"
import { awaitSplit, beginSplit } from "../../src/partitions/operator/splits.ts"
import * as Site from "../../src/testing/cluster/Site.ts"
import { at } from "../../src/testing/compare/at.ts"
import { Simulation } from "../../src/testing/simulation/mod.ts"
import { AccountServer, ratesOf } from "./program.ts"

/** The processor time of a node, in milliseconds. */
export interface Costs {
  readonly batchMs: number
  /** Also that of a read, and of a call that a partition makes. */
  readonly callMs: number
  /** A message to another partition costs this at both ends. */
  readonly messageMs: number
}

/** Starts a partition, and adds it to `sites`. */
const startPartition = Effect.fnUntraced(function* (sites: Array<Site.Site>, { batchMs, callMs, messageMs }: Costs) {
  const [clock, timers, partition] = [yield* Clock.Clock, yield* Timers, sites.length]
  const node = NodeId.make(`p${partition}`)
  let [busyUntilMs, hasMessages] = [0, false]
  const work = (ms: number) => {
    busyUntilMs = Math.max(busyUntilMs, monotonicMs(clock)) + ms
    timers.after(busyUntilMs - monotonicMs(clock), site.hardware(node).pause())
  }
  class Costly extends StateMachine {
    override install(...[writeSet, own]: Parameters<StateMachine["install"]>): void {
      super.install(writeSet, own)
      work(batchMs + writeSet.entries * callMs + writeSet.dueRows * messageMs)
      hasMessages = tablesWithin(this.recordOf(AccountServer.name).data.stored)
        .some(({ path: [, table], rows }) => (table === "outbox" || table === "letters") && rows.size > 0)
    }

    override query(...asked: Parameters<StateMachine["query"]>) {
      work(callMs)
      return super.query(...asked)
    }
  }
  const reach = (address: string) => at(sites, parseInt(address.slice(1))).reach(address)
  const settings = { cluster: node, members: Site.membersOf([node]), partition }
  const site: Site.Site = yield* Site.make({
    nodes: [node],
    programOf: () => ({ node, services: [AccountServer], settings, references: Context.make(Machine, Costly) }),
    elsewhere: reach,
    onFailure: (_, { error }) => Effect.die(error),
  })
  sites.push(site)
  const client = yield* make([reach(Site.clientPortOf(node))], { transportTo: atClientPort(reach) })
  return { client, hasMessages: () => hasMessages }
})

/** Splits every partition again and again, up to `most`. Each row has a number of partitions, and its rates. */
export const simulate = (costs: Costs, most: number, callsPerPartition: number) =>
  Effect.gen(function* () {
    const [sites, rows] = [new Array<Site.Site>(), new Array<ReadonlyArray<number>>()]
    const all = [yield* startPartition(sites, costs)]
    const drained = Effect.gen(function* () {
      while (all.some(({ hasMessages }) => hasMessages())) yield* Effect.sleep(1)
    })
    while (true) {
      const rates = ratesOf(all.length, callsPerPartition, drained)
      rows.push([all.length, ...yield* Effect.provideService(rates, ReplicatedClient, at(all, 0).client)])
      if (all.length >= most) return rows
      const spares = yield* Effect.replicateEffect(startPartition(sites, costs), all.length)
      const splits = Arr.zipWith(all, spares, ({ client }, spare) =>
        Effect.flatMap(beginSplit(client, spare.client), (target) =>
          awaitSplit(client, target)))
      yield* Effect.andThen(Effect.all(splits, { concurrency: "unbounded" }), Effect.sleep("1 second"))
      all.push(...spares)
    }
  }).pipe(
    Effect.provideService(References.MinimumLogLevel, "Error"),
    (program) =>
      Simulation.run(program, { seed: 1, maxStepsAtOneTime: 10_000_000 }),
    Effect.flatMap(({ value }) => Effect.fromOption(value)),
  )
