/** Chain replication with one thing wrong: the explorer or a campaign has to find every one. */
import { OrderedLog, type Raft } from "../../../src/protocols/mod.ts"
import { Role, send, Slot, type StepContext } from "../../../src/role/mod.ts"
import { ofProtocol } from "../../../src/testing/campaign/mod.ts"
import * as Log from "../../../src/testing/worlds/log.ts"
import { Ack, type Missing, type Pass, type State, typed as chain } from "../../../src/variants/chain.ts"
import type { Bug } from "../../catalogue/Bug.ts"
import { campaigning } from "../../catalogue/campaigning.ts"
import { exploring } from "../../catalogue/exploring.ts"
import { followerGone, onLog } from "../../catalogue/witnesses/logs.ts"

type Internal = Raft.Internal<Pass | Ack | Missing>

const subject: Log.Subject<State, Internal> = {
  makeReplica: chain.makeReplica,
  oneAfterTheOther: { a: ({ term }) => term === 0, b: ({ votedFor }) => votedFor !== "b" },
  invariants: {},
}

const mutant = exploring(
  (name, world: Log.World<State, Internal>) => Log.takeover(subject, name, world),
  /^agreement|^a decided command is held/,
)

const planted = (changes: Omit<Parameters<typeof chain.variant>[0], "name">) => ({
  replica: chain.variant({ name: "wrong", ...changes }).makeReplica,
})

/** What a tail would say, and to whom. */
const ackOf = ({ append: { ballot, entries, first }, chain }: Pass, { self }: StepContext) =>
  [{ ...self, node: ballot.node }, Ack({ ballot, end: Slot.advance(first, entries.length), chain })] as const

/** `a` is the only head. */
const oneHead = { commands: { a: ["x"] }, elections: 1, faults: {} }

/** `b` takes over from `a`. */
const twoHeads: Log.World<State, Internal> = {
  faults: {},
  isLost: (message) => Log.isHeartbeat(message) || message._tag === "Outdated" || message._tag === "CatchUp",
}

/** Any answer counts for all servers. */
const trusting = chain.variant({
  name: "chain",
  on: {
    Confirmed: (state, answer, _, { original }) =>
      state.mode._tag === "Leader"
        ? original({ ...state, links: state.links.map((link) => ({ ...link, silence: 0 })) }, answer)
        : Role.ignore(state),
  },
})

export const mutants: ReadonlyArray<Bug> = [
  mutant("a chain that has shrunk below a quorum still commits", {
    source: "3FS, specs: an unreliable failure detector",
    states: 1_000,
    world: oneHead,
    wrong: planted({ rules: () => ({ chooses: () => true }) }),
  }),
  mutant("the tail acknowledges an update before it is on its disk", {
    source: "3FS, specs: repeated crashes",
    states: 1_000,
    world: { ...oneHead, faults: { restarts: 1 } },
    wrong: planted({
      on: {
        *Pass(state, pass, context, { original }) {
          if (pass.chain.at(-1) === context.self.node) yield* send(...ackOf(pass, context), { beforeSync: true })
          return yield* original(state, pass)
        },
      },
    }),
  }),
  mutant("a tail acknowledges an update although it lacks earlier ones", {
    source: "van Renesse and Schneider 2004, 3: the Update Propagation Invariant",
    states: 1_000,
    world: { ...oneHead, requests: { a: ["y"] } },
    wrong: planted({
      on: {
        *Pass(state, pass, context, { original }) {
          if (!OrderedLog.continues(state, pass.append)) yield* send(...ackOf(pass, context))
          return yield* original(state, pass)
        },
      },
    }),
  }),
  mutant("a tail acknowledges the update of a head that has been replaced", {
    source: "van Renesse and Schneider 2004, 3: servers are fail-stop",
    states: 2_000,
    world: twoHeads,
    wrong: planted({
      on: {
        *Pass(state, pass, context, { original }) {
          if (pass.append.ballot.round < state.term) yield* send(...ackOf(pass, context))
          return yield* original(state, pass)
        },
      },
    }),
  }),
  mutant("a server that was outside the chain becomes the head", {
    source: "van Renesse and Schneider 2004, 3: failure of the head",
    states: 20_000,
    world: twoHeads,
    wrong: planted({ rules: () => ({ grants: ({ votedFor }, candidate) => (votedFor ?? candidate) === candidate }) }),
  }),
  campaigning("a server that has failed stays in the chain", {
    source: "van Renesse and Schneider 2004, 3: failure of other servers",
    seeds: 40,
    from: 5,
    violation: /within \d+ ms/,
    right: ofProtocol(chain),
    wrong: ofProtocol(trusting),
    witness: { right: onLog(chain, followerGone), wrong: onLog(trusting, followerGone) },
  }),
]
