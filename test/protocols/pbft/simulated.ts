/** Too many liars, and PBFT with a mistake that others have made: a simulated day has to find every one. */
import { Effect } from "effect"
import * as Log from "../../../src/model/Log.ts"
import type { NodeId } from "../../../src/model/NodeId.ts"
import { maxLiars } from "../../../src/protocols/Claims.ts"
import { ReadAt } from "../../../src/protocols/log/messages.ts"
import { multiPaxos } from "../../../src/protocols/multipaxos/layer.ts"
import { leads, role } from "../../../src/protocols/pbft/Action.ts"
import { type Changes, pbft } from "../../../src/protocols/pbft/layer.ts"
import { NewView } from "../../../src/protocols/pbft/messages.ts"
import { decide } from "../../../src/protocols/pbft/ordering.ts"
import { at, isActive } from "../../../src/protocols/pbft/state.ts"
import { broadcastToPeers, Role, send, sign } from "../../../src/role/mod.ts"
import { ofProtocol, ofTwins, type Subject, withLiars, withNodeCount } from "../../../src/testing/campaign/mod.ts"
import type { Fault, Schedule } from "../../../src/testing/faults/mod.ts"
import type { Bug } from "../../catalogue/Bug.ts"
import { campaigning, type Mistake } from "../../catalogue/campaigning.ts"
import { type LogScript, onLog, twins, twoProposals } from "../../catalogue/witnesses/logs.ts"
import { a, b, c, d, e, f } from "../../catalogue/witnesses/Witness.ts"
import * as Scripts from "./witnesses.ts"

/** These short days never make timeouts grow, so progress must come sooner than the subject claims. */
const boundMs = 4000

const sized = (subject: Subject, nodes: number, liars: number): Subject => {
  const hurried = { ...subject, draw: Effect.map(subject.draw, (setup) => ({ ...setup, boundMs })) }
  return Effect.runSync(Effect.flatMap(withNodeCount(hurried, nodes), (fixed) => withLiars(fixed, liars)))
}

const disagreement = /decides .+ for slot \d+, but others decided/
const noProgress = /no new operation completed/

type Told = Pick<Mistake, "from" | "source" | "violation"> & {
  readonly script: LogScript
  /** The faults, in place of a scenario of Twins. */
  readonly schedule?: Schedule.Schedule
  /** How many members may lie. Default: 1. */
  readonly liars?: number
}

/** A variant of PBFT, from a day on that is known to show its bug. */
const planted = (name: string, changes: Omit<Changes, "name">, { liars = 1, schedule, script, ...told }: Told): Bug => {
  const [nodes, variant] = [3 * liars + 1, pbft.variant({ name: pbft.name, ...changes })]
  const hurried = { boundMs, settings: { nodes }, ...script }
  return campaigning(name, {
    ...told,
    // With given faults, the bug may also need a request at the right moment.
    seeds: schedule === undefined ? 1 : 100,
    right: sized(ofTwins(pbft), nodes, liars),
    wrong: sized(ofTwins(variant), nodes, liars),
    ...schedule && { faults: { right: schedule, wrong: schedule } },
    witness: { right: onLog(pbft, hurried), wrong: onLog(variant, hurried) },
  })
}

const during = (atMs: number, forMs: number, ...faults: ReadonlyArray<Fault.Fault>): ReadonlyArray<Schedule.Strike> =>
  faults.map((fault) => ({ atMs, forMs, fault }))

const only = (...nodes: ReadonlyArray<NodeId>): Fault.Fault => ({ _tag: "Partition", groups: [nodes] })

const cuts = (from: ReadonlyArray<NodeId>, to: ReadonlyArray<NodeId>): ReadonlyArray<Fault.Fault> =>
  from.flatMap((from) => to.map((to): Fault.Fault => ({ _tag: "Cut", from, to })))

/** Only d prepares a batch, which c has not even seen. Then the view changes without d. */
const preparedByOne: Schedule.Schedule = {
  faulty: [],
  strikes: [
    ...during(500, 400, ...cuts([a], [c]), ...cuts([d], [a, b, c])),
    ...during(900, 1200, only()),
    ...during(2100, 700, only(a, b, c)),
  ],
}

/** A batch is decided, but b hears nothing of it. Then b begins the next view with c, and with the liar a. */
const missedByNextPrimary: Schedule.Schedule = {
  faulty: [a],
  liars: [a],
  strikes: [
    ...during(500, 400, ...cuts([a, c, d], [b]), ...cuts([d], [a])),
    ...during(900, 1200, only()),
    ...during(2100, 1500, only(a, b, c), { _tag: "Equivocate", node: a, likelihood: 0.5 }),
  ],
}

/** Only the liar can tell d what it has missed. */
const fetchingFromLiar: Schedule.Schedule = {
  faulty: [a],
  liars: [a],
  strikes: [
    ...during(0, 1500, only(a, b, c)),
    ...during(1500, 2000, only(a, d), { _tag: "Equivocate", node: a, likelihood: 0.7 }),
  ],
}

/** For a while, d hears nobody. */
const deafBackup: Schedule.Schedule = { faulty: [], strikes: during(500, 1500, ...cuts([a, b, c], [d])) }

/** From some time on, nobody hears the primary. */
const mutePrimary: Schedule.Schedule = {
  faulty: [a],
  strikes: [{ atMs: 500, fault: { _tag: "OmitSends", node: a, likelihood: 1 } }],
}

/** The first primary pursues the goal with this selection. */
const forging = (selection: number): Schedule.Schedule => ({
  faulty: [a],
  liars: [a],
  strikes: during(0, 1500, { _tag: "Forge", node: a, likelihood: 1, selection }),
})

/** Planted bugs that a day among liars finds. */
export const simulated: ReadonlyArray<Bug> = [
  campaigning("PBFT with two liars among four nodes", {
    source: "Pease, Shostak and Lamport 1980",
    from: 6,
    seeds: 1,
    violation: disagreement,
    right: ofTwins(pbft),
    wrong: sized(ofTwins(pbft), 4, 2),
    witness: { right: onLog(pbft, twins([a], [c, b], [d])), wrong: onLog(pbft, twins([a, b], [c], [d])) },
  }),
  campaigning("Multi-Paxos with a twin", {
    source: "Bano et al., OPODIS 2021",
    from: 2,
    seeds: 1,
    violation: disagreement,
    right: sized(ofTwins(multiPaxos), 3, 0),
    wrong: sized(ofTwins(multiPaxos), 3, 1),
    witness: { right: onLog(multiPaxos, twins([], [b, a], [c])), wrong: onLog(multiPaxos, twins([a], [b], [c])) },
  }),
  campaigning("Multi-Paxos with one liar among four nodes", {
    source: "Winter et al., OOPSLA 2023",
    from: 71,
    seeds: 20,
    violation: disagreement,
    right: sized(ofProtocol(multiPaxos), 4, 0),
    wrong: sized(ofProtocol(multiPaxos), 4, 1),
    witness: { right: onLog(multiPaxos, twoProposals([])), wrong: onLog(multiPaxos, twoProposals([a])) },
  }),
  planted("PBFT with quorums of 2f, among twins", { rules: () => ({ quorum: (members) => 2 * maxLiars(members) }) }, {
    source: "Castro and Liskov 1999, 4.2",
    from: 2,
    script: twins([a], [b], [c, d]),
    violation: disagreement,
  }),
  planted("a quorum that is right for four nodes only, where f + 1 is 2f", {
    rules: () => ({ quorum: (members) => maxLiars(members) + 2 }),
  }, {
    source: "hyperledger-archives/sawtooth-pbft#98",
    liars: 2,
    from: 14,
    script: twins([a, b], [c, d], [e, f], 7),
    violation: disagreement,
  }),
  planted("a primary that begins its view again for a late view change", {
    on: {
      *ViewChange(state, message, { members, self }, { original, rules }) {
        const context = { self: self.node, from: message.change.signer, members, rules }
        const { newView, view } = state
        const isLate = newView !== null && leads(state, context) && message.change.statement.view === view
        if (!isLate) return yield* original(state, message)
        const changes = [...newView.changes.filter(({ signer }) => signer !== context.from), message.change]
        const plan = yield* sign(yield* rules.plan(view, changes.map(({ statement }) => statement), context))
        yield* broadcastToPeers(role, NewView({ plan, changes }))
        return state
      },
    },
  }, {
    source: "hyperledger-archives/sawtooth-pbft#98",
    from: 2,
    script: Scripts.lateViewChange,
    violation: /begins view \d+ in two ways/,
    schedule: preparedByOne,
  }),
  planted("a view change that takes accepted batches for prepared ones", {
    rules: ({ brings }) => ({
      brings: (state) => [
        ...brings(state),
        ...Array.from(state.votes).flatMap((vote) => vote?.prepared ? [[vote.prepared[0]] as const] : []),
      ],
    }),
  }, {
    source: "hyperledger-archives/fabric#1111",
    script: Scripts.mutePrimary,
    violation: noProgress,
    schedule: mutePrimary,
  }),
  planted("a view change that drops its prepared certificates, among twins", { rules: () => ({ brings: () => [] }) }, {
    source: "johnhenry/raijin#8",
    from: 27_138,
    script: Scripts.preparedByAll,
    violation: /but another was committed/,
  }),
  planted("an invalid certificate that hides the valid ones", {
    rules: ({ isSound, plan }) => ({
      isSound: (change, context) => isSound({ ...change, prepared: [] }, context),
      *plan(view, changes, context) {
        for (const change of changes) {
          if (yield* isSound(change, context)) continue
          return yield* plan(view, changes.map((one) => ({ ...one, prepared: [] })), context)
        }
        return yield* plan(view, changes, context)
      },
    }),
  }, {
    source: "vmware/concord-bft#50",
    from: 52,
    script: Scripts.invalidCertificate,
    violation: /but another was committed/,
    schedule: missedByNextPrimary,
  }),
  planted("a state transfer that counts answers, equal or not", {
    rules: () => ({ certifies: (votes, { members, rules }) => votes.length >= rules.quorum(members.length) }),
  }, {
    source: "bft-smart/library#62",
    from: 45,
    script: Scripts.mixedCertificate,
    violation: disagreement,
    schedule: fetchingFromLiar,
  }),
  planted("a forged certificate that passes with one signer three times", {
    rules: () => ({ certifies: (votes, { members, rules }) => votes.length >= rules.quorum(members.length) }),
  }, {
    source: "Castro and Liskov 1999, 4.2",
    script: Scripts.oneSignerThrice,
    violation: /without the commits of a quorum/,
    schedule: forging(8),
  }),
  planted("a forged certificate that passes with one prepare too few", {
    rules: ({ certifies, quorum }) => ({
      certifies: (votes, context) =>
        certifies(votes, { ...context, rules: { ...context.rules, quorum: (members) => quorum(members) - 1 } }),
    }),
  }, {
    source: "Castro and Liskov 1999, 4.4",
    from: 9,
    script: Scripts.twoVotes,
    violation: /that has no valid certificate/,
    schedule: forging(4),
  }),
  planted("a forged status that takes all replicas to another view", { rules: () => ({ joinAt: maxLiars }) }, {
    source: "Castro and Liskov 1999, 4.5.2",
    script: Scripts.farWish,
    violation: /which only a liar has asked for/,
    schedule: forging(22),
  }),
  planted("a view change that leaves out the decided slots", {
    rules: ({ brings }) => ({ brings: (state) => brings(state).filter(([one]) => one.statement.slot >= state.chosen) }),
  }, {
    source: "Castro and Liskov 1999, 4.4",
    script: Scripts.missedByNextPrimary,
    violation: /out of a view change/,
    schedule: missedByNextPrimary,
  }),
  planted("a commit rule that decides a batch once it is prepared", {
    on: {
      *Prepare(state, message, _, { original }) {
        const next = yield* original(state, message)
        const own = next.commits.find(({ statement }) => statement.slot === next.chosen)
        if (own === undefined || !Log.get(next.votes, next.chosen)?.prepared) return next
        return yield* decide(next, { batch: at(next.log, next.chosen), commits: [own] })
      },
    },
  }, {
    source: "relab/hotstuff#249",
    from: 4,
    script: Scripts.preparedByOne,
    violation: disagreement,
    schedule: preparedByOne,
  }),
  planted("a read that does not go through the log", {
    on: {
      *ReadIndex(state, { client, request }) {
        yield* send(client, ReadAt({ slot: state.chosen, requests: [request] }))
        return state
      },
    },
  }, {
    source: "Castro and Liskov 1999, 5.1",
    script: Scripts.readAtDeafBackup,
    violation: /a read at d returned slot/,
    schedule: deafBackup,
  }),
  planted("a replica that the primary leaves out, and that fetches no decisions", {
    on: { Slots: Role.ignore, Manifest: Role.ignore },
  }, {
    source: "Berger, Reiser and Bessani, arXiv 2107.11144",
    script: Scripts.backupLeftOut,
    violation: noProgress,
    schedule: { faulty: [a], liars: [a], strikes: during(0, 1000, { _tag: "Twin", node: a, seenBy: [d] }) },
  }),
  planted("a replica that suspects alone, leaves its view, and takes no more decisions", {
    rules: () => ({ joinAt: () => 1, leaveAt: () => 1 }),
    on: {
      // The others never hear of its suspicion.
      Status: (state, status, _, { original }) => original(state, { ...status, wish: 0, suspects: 0 }),
      Slots: (state, slots, _, { original }) => isActive(state) ? original(state, slots) : Role.ignore(state),
    },
  }, {
    source: "hyperledger-labs/SmartBFT#622",
    script: Scripts.backupSuspectsAlone,
    violation: noProgress,
    schedule: deafBackup,
  }),
  planted("a view change that waits for a node that is cut off", { rules: () => ({ leaveAt: (members) => members }) }, {
    source: "bft-smart/library#19",
    script: Scripts.mutePrimary,
    violation: noProgress,
    schedule: mutePrimary,
  }),
]
