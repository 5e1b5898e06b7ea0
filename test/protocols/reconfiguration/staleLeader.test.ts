/** A member that enters a view by copying meets a leader whose time is over, step by step. */
import { expect, it } from "vitest"
import * as View from "../../../src/model/View.ts"
import { Propose } from "../../../src/protocols/log/messages.ts"
import { raft } from "../../../src/protocols/raft/mod.ts"
import { makeReplica } from "../../../src/protocols/reconfiguration/Replica.ts"
import * as Seal from "../../../src/protocols/reconfiguration/seal.ts"
import type { State } from "../../../src/protocols/reconfiguration/state.ts"
import type * as Message from "../../../src/role/Message.ts"
import { among, clientOf, type Flight, id, Replicas } from "../log/Replicas.ts"

const first = View.first([..."abcde"].map((node) => ({ node: id(node), address: node })), raft.name)

/** Five members of Raft and a further node, with one entry per message. */
const start = () =>
  new Replicas<State, Message.Any>(
    (options) => makeReplica({ protocols: [raft], first, address: "" }, options),
    "abcdef",
    { maxBatch: 1, maxTransfer: 1 },
  )

const isOf = (...tags: ReadonlyArray<string>) => ({ message }: Flight) => tags.includes(message._tag)

it.each([["a member", "c"], ["a learner", "f"]])(
  "a member that has copied a decided slot from %s refuses an earlier leader that holds another entry there",
  (_, source) => {
    const cluster = start()
    const only = (arrives: (flight: Flight) => boolean) => {
      cluster.deliver(arrives)
      cluster.lose(() => true)
    }
    /** Elects a member with the votes of two others, who hear nothing more from it. */
    const elect = (node: string, ...voters: ReadonlyArray<string>) => {
      for (const member of [node, ...voters]) cluster.crash(member)
      for (let tries = 0; tries < 2 && cluster.state(node).mode._tag !== "Leader"; tries++) {
        cluster.fire(node, "Election")
        only((flight) => among(node, ...voters)(flight) && !isOf("Append", "Heartbeat")(flight))
      }
      expect(cluster.state(node).mode._tag).toBe("Leader")
    }
    // e misses the start of view 2, which a leads.
    cluster.stand("a")
    only(among(..."abcde"))
    const learners = [{ node: id("f"), address: "f", replaces: null }]
    const command = Seal.make({ ...first, number: 2, candidate: id("a"), learners })
    cluster.ask("a", Propose({ client: clientOf("a"), request: 0, command }))
    only(among(..."abcdf"))
    // a holds x in slot 1, and b holds y there, of a later term (Ongaro and Ousterhout 2014, Figure 8).
    cluster.propose("a", "x")
    cluster.lose(() => true)
    elect("b", "c", "d")
    cluster.propose("b", "y")
    const delayed = cluster.flying.splice(0).filter(({ to }) => to === "e")
    // a leads again, and decides x with c and d, who do not hear of the decision.
    elect("a", "c", "d")
    for (let beats = 0; beats < 3; beats++) {
      cluster.fire("a", "Heartbeat")
      only((flight) => among("a", "c", "d")(flight) && cluster.state("a").chosen < 3)
    }
    // After a restart c learns one slot at a time. So its last decided entry is x, of a term before b's.
    cluster.crash("c")
    cluster.fire("a", "Heartbeat")
    only((flight) => among("a", "c")(flight) && cluster.state("c").chosen < 2)
    cluster.crash("f")
    cluster.fire("c", "Gossip")
    only(among("c", "f"))
    cluster.fire(source, "Gossip")
    only(among(source, "e"))
    expect(cluster.state("e")).toMatchObject({ current: { number: 2 }, chosen: 2 })

    expect(delayed.filter(isOf("Append"))).toHaveLength(1)
    for (const { from, message } of delayed) cluster.receive("e", from, message)
    cluster.deliver(among("b", "e"))
    expect(cluster.log("e").at(-1)).toBe("10:x")
    expect(cluster.state("b").mode._tag).toBe("Follower")
  },
)
