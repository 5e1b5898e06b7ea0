/**
 * Counts what one commit costs, on running nodes in virtual time.
 *
 * @module
 */
import { Array, Clock, Effect, Layer, Option, Order, Predicate, References } from "effect"
import { NodeId } from "../../src/model/NodeId.ts"
import { Recorder } from "../../src/model/Trace.ts"
import { Link, Network } from "../../src/network/mod.ts"
import { AtomicCommit, Resource } from "../../src/protocols/mod.ts"
import { Storage } from "../../src/storage/mod.ts"
import type { CommitProtocol } from "../../src/testing/campaign/commitProtocols.ts"
import { Cluster, Simulation } from "../../src/testing/simulation/mod.ts"

/** The cost until the last participant receives the outcome, and the totals with everything that follows. */
export interface Cost {
  readonly delays: number
  readonly syncDelays: number
  readonly messages: number
  readonly syncs: number
  readonly allMessages: number
  readonly allSyncs: number
}

/** A message takes 1 ms. So the whole part of a time counts message delays, and its fraction counts syncs. */
const syncMs = 1 / 64

const names = (letter: string, count: number) => Array.makeBy(count, (index) => NodeId.make(`${letter}${index + 1}`))

/** Runs one commit, with each coordinator on a node of its own. */
export const costOf = (protocol: CommitProtocol, faults: number, count: number): Effect.Effect<Cost, unknown> =>
  Effect.gen(function* () {
    const clock = yield* Clock.Clock
    const nowMs = () => Number(clock.monotonicTimeNanosUnsafe()) / 1e6
    const participants = names("p", count)
    const members = [...names("c", 2 * faults + 1), ...participants]
    const sent: Array<number> = []
    const synced: Array<number> = []
    let toldMs = NaN
    const layer = (id: NodeId) =>
      protocol.layer({ id, members, faults }).pipe(
        Layer.updateService(Network, ({ attach, send }) => ({
          attach,
          send: (envelope) => {
            sent.push(nowMs())
            send(envelope)
          },
        })),
        Layer.updateService(Storage, (disk) => ({
          ...disk,
          sync: Effect.map(disk.sync, () => void synced.push(nowMs())),
        })),
        Layer.provide(Resource.layerEmpty),
        Layer.provide(Layer.succeed(Recorder, (event) => {
          if (event._tag !== "Received" || event.to.role !== "Participant") return
          if (Predicate.isTagged(event.message, "Commit")) toldMs = nowMs()
        })),
      )
    const links = { ...Link.perfect, delay: Link.constant(1) }
    const cluster = yield* Cluster.make({ nodes: members, layer, links, syncTime: syncMs })
    const work = Object.fromEntries(participants.map((node) => [node, null]))

    const measure = Effect.fnUntraced(function* (name: string) {
      sent.length = synced.length = 0
      const beganMs = nowMs()
      yield* cluster.on(participants[0])(Effect.flatMap(AtomicCommit, ({ commit }) => commit(name, work)))
      yield* Effect.sleep(10)
      const beforeTold = (times: ReadonlyArray<number>) => times.filter((ms) => ms < toldMs).length
      return {
        delays: Math.floor(toldMs - beganMs),
        syncDelays: Math.round((toldMs - beganMs) % 1 / syncMs),
        messages: beforeTold(sent),
        syncs: beforeTold(synced),
        allMessages: sent.length,
        allSyncs: synced.length,
      }
    })
    // A log needs time to elect its leader. Of three commits in a row, at least one meets no heartbeat.
    yield* Effect.sleep("3 seconds")
    const costs = yield* Effect.forEach(names("t", 3), measure)
    return Array.min(costs, Order.mapInput(Order.Number, ({ allMessages }: Cost) => allMessages))
  }).pipe(
    Effect.provideService(References.MinimumLogLevel, "Warn"),
    (program) => Simulation.run(program, { seed: 1 }),
    Effect.map(({ value }) => Option.getOrThrow(value)),
  )
