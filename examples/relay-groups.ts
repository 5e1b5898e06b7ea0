/**
 * Multi-Paxos with relay groups ("PigPaxos: Devouring the Communication Bottlenecks in Distributed Consensus", Charapko et al.
 * 2021). The leader sends each Accept to one relay per group. The relay passes it on, and answers once for its whole group.
 *
 * The paper's relays time out. Here the leader leaves silent members out of its groups, and Multi-Paxos sends the slots that
 * were lost with them again, without relays.
 *
 * @module
 */
import { Array, Schema } from "effect"
import { main } from "@synod/synod/cli"
import { MultiPaxos } from "@synod/synod/protocols"
import { Ballot, Message, NodeId, send, Slot } from "@synod/synod/role"

const Nodes = Schema.Array(NodeId.NodeId)

/** Asks a relay to get this accepted by its group, which includes the relay. */
const Relay = Message.make("Relay", { accept: MultiPaxos.Accept.schema, group: Nodes })

/** All of `group` have accepted the slot. */
const GroupAccepted = Message.make("GroupAccepted", { ballot: Ballot.Ballot, slot: Slot.Slot, group: Nodes })

const fields = {
  /** At a relay: the answers that it will send, each with the members that it still waits for. */
  relayed: Schema.Array(Schema.Struct({ answer: GroupAccepted.schema, awaited: Nodes })),
  /** At the leader: the members that have not answered since the last heartbeat, and those that missed the one before too. */
  asked: Nodes,
  silent: Nodes,
}

const without = (nodes: typeof Nodes.Type, node: NodeId.NodeId) => nodes.filter((other) => other !== node)

export const relayGroups = MultiPaxos.variant({
  name: "relay-groups",
  messages: [Relay, GroupAccepted],
  state: { fields, initial: { relayed: [], asked: [], silent: [] } },
  rules: (_) => ({
    *spread({ silent }, accept, { members, self }) {
      const followers = without(members, self.node).filter((node) => !silent.includes(node))
      for (const group of Array.chunksOf(followers, Math.ceil(Math.sqrt(followers.length)))) {
        // The members of a group take turns as its relay.
        const [node] = Array.rotate(group, accept.slot)
        yield* send({ ...self, node }, Relay({ accept, group }))
      }
    },
  }),
  on: {
    *Relay(state, { accept, group }, { self }, { original }) {
      // The relay answers itself, as the rest of its group will. It stops if it refuses the entry, or has it already.
      const relay = yield* original(state, accept, self)
      if (relay.log === state.log) return relay
      const { ballot, chosen, slot } = accept
      const awaited = without(group, self.node)
      for (const node of awaited) yield* send({ ...self, node }, accept)
      const open = relay.relayed.filter(({ answer }) => Ballot.equals(answer.ballot, ballot) && answer.slot >= chosen)
      return { ...relay, relayed: [...open, { answer: GroupAccepted({ ballot, slot, group }), awaited }] }
    },
    *Accepted(state, accepted, { from, self }, { original }) {
      const { ballot, slot } = accepted
      const one = state.relayed.find(({ answer }) => answer.slot === slot && Ballot.equals(answer.ballot, ballot))
      if (one === undefined) return yield* original(state, accepted)
      const others = state.relayed.filter((other) => other !== one)
      const awaited = without(one.awaited, from.node)
      if (awaited.length > 0) return { ...state, relayed: [...others, { ...one, awaited }] }
      yield* send({ ...self, node: ballot.node }, one.answer)
      return { ...state, relayed: others }
    },
    *GroupAccepted(state, { ballot, group, slot }, { self }, { original }) {
      for (const node of group) state = yield* original(state, MultiPaxos.Accepted({ ballot, slot }), { ...self, node })
      return state
    },
    Confirmed: (state, confirmed, { from }, { original }) =>
      original(
        { ...state, asked: without(state.asked, from.node), silent: without(state.silent, from.node) },
        confirmed,
      ),
  },
  onTimer: {
    Heartbeat: (state, { members }, { original }) => original({ ...state, asked: members, silent: state.asked }),
  },
})

if (import.meta.main) main({ protocols: [relayGroups] })
