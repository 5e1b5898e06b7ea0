/**
 * The members and quorums of a node, checked against the claims of its protocol.
 *
 * @module
 */
import { Effect } from "effect"
import * as Configuration from "../model/Configuration.ts"
import type { NodeId } from "../model/NodeId.ts"
import { InvalidQuorums, majority, type Quorums } from "../model/Quorum.ts"
import { type Claims, problemWithSize, usual } from "./Claims.ts"

/** The configuration of a node, if the protocol claims to work with it. */
export const configure: (
  protocol: Partial<Claims> & { readonly name: string },
  members: ReadonlyArray<NodeId>,
  quorums: Quorums | undefined,
) => Effect.Effect<Configuration.Configuration, Configuration.InvalidConfiguration | InvalidQuorums> = Effect
  .fnUntraced(
    function* ({ flexibleQuorums = usual.flexibleQuorums, name, sizes = usual.sizes }, members, quorums) {
      const misfit = members.length === 0 ? undefined : problemWithSize({ name, sizes }, members.length)
      if (misfit !== undefined) return yield* new Configuration.InvalidConfiguration({ members, problem: misfit })
      // An even group is usually told to drop a member. At the least size of its protocol, it cannot.
      const usualQuorums = members.length === sizes.least ? majority(members.length) : undefined
      const configuration = yield* Configuration.make(members, quorums ?? usualQuorums)
      const { phase1, phase2 } = configuration.quorums
      const { phase1: size } = majority(members.length)
      if (flexibleQuorums || (phase1 === size && phase2 === size)) return configuration
      const problem = `${name} works only with majorities; make both ${size}`
      return yield* new InvalidQuorums({ acceptors: members.length, phase1, phase2, problem })
    },
  )
