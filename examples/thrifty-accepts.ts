/**
 * Multi-Paxos with thrifty accepts ("There Is More Consensus in Egalitarian Parliaments", Moraru et al. 2013). The leader asks
 * only as many followers as a quorum needs. The others fetch what was chosen when a heartbeat tells them of it.
 *
 * If one of those followers fails, Multi-Paxos sends the slot again to all that answer its heartbeats. Those that then accept
 * it are asked from there on.
 *
 * @module
 */
import { main } from "@synod/synod/cli"
import { MultiPaxos } from "@synod/synod/protocols"
import { send } from "@synod/synod/role"

export const thrifty = MultiPaxos.variant({
  name: "thrifty",
  rules: ({ quorums }) => ({
    *spread({ mode }, accept, { self }) {
      const followers = mode.quorum.filter((node) => node !== self.node)
      for (const node of followers.slice(0, quorums.phase2 - 1)) yield* send({ ...self, node }, accept)
    },
  }),
})

if (import.meta.main) main({ protocols: [thrifty] })
