/**
 * CASPaxos as a value.
 *
 * @module
 */
import { RegisterProtocol } from "../../protocols/mod.ts"
import { Acceptor } from "./Acceptor.ts"
import { makeProposer } from "./Proposer.ts"

/** CASPaxos (Rystsov 2018): registers without a log or a leader. An operation takes two round trips from any node. */
export const casPaxos: RegisterProtocol.RegisterProtocol = RegisterProtocol.make({
  name: "caspaxos",
  makeRoles: ({ patience, quorums }) => [Acceptor, makeProposer(quorums, patience)],
})
