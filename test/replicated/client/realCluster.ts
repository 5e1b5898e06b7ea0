/** Three Multi-Paxos nodes with replicas of the test service, in a simulated world, and transports to them. */
import { Effect, Layer, Option } from "effect"
import { Timers } from "../../../src/internal/time/Timers.ts"
import { NodeId } from "../../../src/model/NodeId.ts"
import { Link } from "../../../src/network/mod.ts"
import { ReplicatedLog } from "../../../src/protocols/mod.ts"
import * as MultiPaxos from "../../../src/protocols/multipaxos/mod.ts"
import type { Transport } from "../../../src/replicated/client/Transport.ts"
import type { Any } from "../../../src/replicated/machine/service/Service.ts"
import { Replica } from "../../../src/replicated/replica/Replica.ts"
import type { Request } from "../../../src/replicated/wire/messages.ts"
import { Cluster } from "../../../src/testing/simulation/mod.ts"
import { Counter } from "./counter.ts"

const names = ["a", "b", "c"].map((name) => NodeId.make(name))
const delayMs = 2

const layerOf = (services: ReadonlyArray<Any>, keep: number) => (id: NodeId) =>
  Replica.layer({ id, services, compactAfterLength: 20_000 }).pipe(
    Layer.provideMerge(
      MultiPaxos.layer({ id, members: names, pace: { heartbeat: 20, electionTimeout: [100, 200], keep } }),
    ),
  )

/** Starts a cluster with these services. A node keeps so many slots below its snapshot. */
export const withServices = Effect.fnUntraced(function* (services: ReadonlyArray<Any>, keep = 1024) {
  const cluster = yield* Cluster.make({
    nodes: names,
    layer: layerOf(services, keep),
    links: { ...Link.perfect, delay: Link.constant(delayMs) },
    syncTime: 1,
  })
  const { after } = yield* Timers
  const runFork = Effect.runForkWith(yield* Effect.context<never>())
  const calls = new Map<string, number>()
  const wires = new Set<{ readonly node: NodeId; readonly lose: () => void }>()

  const transport = (node: NodeId): Transport => ({
    address: node,
    connect: ({ lost, opened, responded }) => {
      let isOver = false
      const later = (what: () => void) =>
        after(delayMs, () => {
          if (!isOver) what()
        })
      const wire = {
        node,
        lose: () => {
          if (isOver) return
          isOver = true
          wires.delete(wire)
          lost("the node is down")
        },
      }
      wires.add(wire)
      const open = Effect.map(Replica, (replica) => {
        const connection = replica.connect((response) => later(() => responded(response)))
        const send = (request: Request) => {
          if (request._tag === "Call") {
            const name = `${request.session}/${request.request}`
            calls.set(name, (calls.get(name) ?? 0) + 1)
          }
          later(() => connection.request(request))
        }
        later(() => opened(node, send))
      })
      runFork(Effect.catch(cluster.on(node)(open), () => Effect.sync(() => after(delayMs, wire.lose))))
      return () => {
        isOver = true
        wires.delete(wire)
      }
    },
  })

  return {
    /** How often each call was sent. */
    calls: calls as ReadonlyMap<string, number>,
    transports: names.map(transport),
    /** The leader, according to a node that is up. */
    leader: Effect.gen(function* () {
      const [first] = yield* cluster.up
      return first === undefined ? undefined : Option.getOrUndefined(
        yield* cluster.on(first)(Effect.flatMap(ReplicatedLog, ({ leader }) => leader)),
      )
    }),
    crash: (node: NodeId) =>
      Effect.andThen(
        cluster.crash(node),
        Effect.sync(() => {
          for (const wire of [...wires]) if (wire.node === node) wire.lose()
        }),
      ),
    restart: cluster.restart,
    names,
    /** Cuts a node off from the others, but not from clients. */
    isolate: (node: NodeId) => cluster.partition([[node], names.filter((other) => other !== node)]),
    heal: cluster.heal,
  }
})

/** Starts the cluster. */
export const make = withServices([Counter])
