/**
 * Silence does not prove a crash. A client hears nothing from the primary, assumes that it is dead, and turns to the backup.
 * But the primary was only unreachable, and now both grant the lock: split brain ("Consistency in partitioned networks",
 * Davidson, Garcia-Molina and Skeen 1985). A majority cannot be on both sides of a partition ("Weighted voting for
 * replicated data", Gifford 1979). Run it with `deno run examples/problems/partition-taken-for-a-crash.ts`.
 *
 * Nobody crashes here. The explorer lets a timer fire at any moment, and a message arrive late or never: a client that waits
 * cannot distinguish a partition, a crash and a slow network.
 *
 * @module
 */
import { Effect, Schema } from "effect"
import { Address, broadcast, broadcastToPeers, Message, NodeId, reply, Role, send, setTimer } from "@synod/synod/role"
import { Model, Property } from "@synod/synod/testing"
import { explore, main, say } from "./tell.ts"

const Lock = Message.make("Lock", {})
const Locked = Message.make("Locked", {})
const Copy = Message.make("Copy", { holder: Schema.String })

/** Grants the lock to the first client that asks, and tells the other servers. */
const Server = Role.make("Server", {
  receives: [Lock, Copy],
  sends: [Locked, Copy],
  state: { holder: Schema.NullOr(Schema.String) },
  durable: ["holder"],
  initial: () => ({ holder: null }),
  on: {
    *Lock({ holder }, _, { from }) {
      if (holder !== null && holder !== from.node) return { holder }
      yield* reply(Locked({}))
      yield* broadcastToPeers("Server", Copy({ holder: from.node }))
      return { holder: from.node }
    },
    *Copy({ holder }, copy) {
      return { holder: holder ?? copy.holder }
    },
  },
})

const server = (name: string) => Address.make(NodeId.NodeId.make(name), "Server")

/** Waits a while for its first answer, then assumes that the primary is dead. */
const Client = Role.make("Client", {
  receives: [Locked],
  sends: [Lock],
  timers: ["Patience"],
  state: { asks: Schema.Boolean, granted: Schema.ReadonlySet(Schema.String) },
  initial: () => ({ asks: false, granted: new Set<string>() }),
  on: {
    *Locked(state, _, { from }) {
      return { ...state, granted: new Set([...state.granted, from.node]) }
    },
  },
  onTimer: {
    *Patience(state) {
      if (state.granted.size === 0) yield* send(server("backup"), Lock({}))
      return state
    },
  },
})

const askPrimary = Model.action("ask the primary", Client, function* (state) {
  if (state.asks) return state
  yield* send(server("primary"), Lock({}))
  yield* setTimer("Patience", "1 second")
  return { ...state, asks: true }
})

const askAll = Model.action("ask all servers", Client, function* (state) {
  if (!state.asks) yield* broadcast("Server", Lock({}))
  return { ...state, asks: true }
})

/** Two clients. Each holds the lock once `needed` servers have granted it. */
const locks = (
  name: string,
  action: Model.Action,
  servers: ReadonlyArray<string>,
  needed: number,
  faults: Model.Faults,
) => {
  const holders = ({ states }: Property.View) => states(Client).filter(({ granted }) => granted.size >= needed).length
  return Model.make<unknown>({
    name,
    nodes: { ...Model.everywhere(["Ada", "Grace"], Client), ...Model.everywhere(servers, Server) },
    // A message may come late, more than once or never, as in a partition.
    network: "set",
    faults,
    actions: [action],
    properties: [
      Property.always("at most one client holds the lock", (view) => holders(view) <= 1),
      Property.sometimes(
        "a client holds the lock though a server is down",
        (view) => holders(view) === 1 && servers.some(view.down),
      ),
    ],
  })
}

export const failover = locks(
  "A primary, and a backup for when it seems dead",
  askPrimary,
  ["primary", "backup"],
  1,
  {},
)

const three = ["s1", "s2", "s3"]
export const majority = locks("The lock from two servers of three, and one may crash", askAll, three, 2, {
  stops: { times: 1, nodes: three },
})

if (import.meta.main) {
  await main(
    [failover, majority],
    Effect.all([
      say("Ada and Grace want a lock. The network may fail, but no server does."),
      explore(failover),
      say(
        "Now a client needs the votes of a majority, and no server votes twice. One server may crash for good, and the",
        "network is as bad as before:",
      ),
      explore(majority),
      say(
        "The price: a client that is cut off from the majority gets no lock, although the servers work. And two clients may",
        "get one vote each and wait for ever. Paxos has ballots because votes can split.",
      ),
    ]),
  )
}
