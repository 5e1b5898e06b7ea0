/**
 * Wherever a protocol counts answers, one member counts once. Each test has five members and needs two answers or more: it
 * repeats one member's answer, sees that nothing happens, and then sees that the answers of others suffice.
 */
import { describe, expect, it } from "vitest"
import { majority } from "../../src/model/Quorum.ts"
import * as Commit from "../../src/protocols/commit/mod.ts"
import {
  type Common,
  type LogState,
  ReadIndex,
  type Replaceable,
  type ReplicaOptions,
} from "../../src/protocols/log/mod.ts"
import * as PaxosCommit from "../../src/protocols/paxos-commit/mod.ts"
import * as Paxos from "../../src/protocols/paxos/mod.ts"
import { NewView, Ping } from "../../src/protocols/primary-backup/messages.ts"
import * as Roster from "../../src/protocols/primary-backup/Roster.ts"
import { makeServer } from "../../src/protocols/primary-backup/Server.ts"
import { makeSite } from "../../src/protocols/three-phase-commit/mod.ts"
import { makeCoordinator } from "../../src/protocols/two-phase-commit/mod.ts"
import type { Message, Role } from "../../src/role/mod.ts"
import { builtIn } from "../../src/serve/protocols.ts"
import { Actor } from "./Actor.ts"
import { ballot, clientOf, id, Replicas, slot, to } from "./log/Replicas.ts"

const five = ["a", "b", "c", "d", "e"]

/**
 * Lets the others answer `b`, and gives it each member's answers of these kinds four times. Returns how many members it took
 * until `isDone`.
 */
const membersNeeded = <State extends LogState, Own extends Message.Any>(
  cluster: Replicas<State, Own>,
  tags: ReadonlyArray<string>,
  isDone: () => boolean,
): number => {
  cluster.deliver((flight) => !to("b")(flight))
  const answers = cluster.flying.filter((flight) => to("b")(flight) && tags.includes(flight.message._tag))
  return 1 + ["a", "c", "d", "e"].findIndex((member) => {
    for (const { from, message } of answers.filter(({ from }) => from === member)) {
      cluster.receive("b", from, message, message, message, message)
    }
    return isDone()
  })
}

for (const { makeReplica, name } of builtIn) {
  describe(`${name} counts a member once`, () => {
    const start = (settings: Partial<ReplicaOptions> = {}) =>
      new Replicas(makeReplica as (options: ReplicaOptions) => Role.Role<Replaceable, Common>, five, settings)
    const led = (settings: Partial<ReplicaOptions> = {}) => {
      const cluster = start(settings)
      cluster.elect("b")
      return cluster
    }
    const read = (askedMs: number) => ReadIndex({ client: clientOf("b"), request: askedMs, askedMs })

    it("among the pre-votes", () => {
      const cluster = start()
      cluster.fire("b", "Election")
      expect(membersNeeded(cluster, ["PreVoted"], () => cluster.state("b").mode._tag !== "PreCandidate")).toBe(2)
    })

    it("in an election", () => {
      const cluster = start()
      cluster.stand("b")
      const leads = () => cluster.state("b").mode._tag === "Leader"
      expect(membersNeeded(cluster, ["Promise", "Vote", "DoViewChange"], leads)).toBe(2)
    })

    it("among the copies of a slot", () => {
      const cluster = led()
      cluster.propose("b", "x")
      expect(membersNeeded(cluster, ["Accepted", "Appended"], () => cluster.state("b").chosen > 0)).toBe(2)
    })

    it("among the confirmations of a read", () => {
      const cluster = led()
      cluster.ask("b", read(0))
      expect(membersNeeded(cluster, ["Confirmed"], () => cluster.answers.length > 0)).toBe(2)
    })

    it("among the confirmations that give a lease", () => {
      const leased = start({ lease: { durationMs: 100, maxClockDrift: 0 } })
      for (const member of leased.members) leased.fire(member, "Lease")
      leased.elect("b")
      leased.ask("b", read(1))
      const holdsLease = () => {
        leased.forget()
        leased.ask("b", read(2))
        return leased.answers.length > 0
      }
      expect(membersNeeded(leased, ["Confirmed"], holdsLease)).toBe(2)
    })

    it("among the answers that keep a leader in office", () => {
      const cluster = led()
      cluster.fire("b", "Heartbeat")
      const isHeard = () => {
        const { mode } = cluster.state("b")
        return "unanswered" in mode && mode.unanswered === 0
      }
      expect(membersNeeded(cluster, ["Confirmed"], isHeard)).toBe(2)
    })

    it("among the answers that show a slot to be lost", () => {
      const cluster = led()
      cluster.propose("b", "x")
      cluster.lose(() => true)
      cluster.fire("b", "Heartbeat")
      const sendsAgain = () => {
        cluster.fire("b", "Heartbeat")
        return cluster.flying.some(({ message }) => ["Accept", "Append"].includes(message._tag))
      }
      expect(membersNeeded(cluster, ["Confirmed"], sendsAgain)).toBe(2)
    })

    it("among the answers to a member that has lost its disk", () => {
      const cluster = led()
      cluster.wipe("b")
      expect(membersNeeded(cluster, ["Rejoined"], () => cluster.state("b").whole)).toBe(4)
    })

    it("among the members that found a cluster", () => {
      const cluster = start({ founds: true })
      cluster.lose(({ from }) => from !== "b")
      expect(membersNeeded(cluster, ["Blank"], () => cluster.state("b").whole)).toBe(4)
    })
  })
}

/** Gives a role the message four times from each of these nodes in turn. Returns how many nodes it took until `isDone`. */
const nodesNeeded = <State extends object, Receives extends Message.Any>(
  actor: Actor<State, Receives>,
  messageOf: (node: string) => NoInfer<Receives>,
  isDone: (state: State) => boolean,
): number =>
  1 + five.findIndex((node) => {
    for (let times = 0; times < 4; times++) actor.hears(`Peer@${node}`, messageOf(node))
    return isDone(actor.state)
  })

describe("Paxos counts an acceptor once", () => {
  it("among the promises", () => {
    const proposer = new Actor(Paxos.makeProposer(majority(5), { timeout: 100, backoff: 10 }), "a", five)
    proposer.hears("Client@a", Paxos.Propose({ value: "x" }))
    const promise = Paxos.Promise({ ballot: ballot(1, "a"), accepted: null })
    expect(nodesNeeded(proposer, () => promise, ({ mode }) => mode._tag === "Waiting")).toBe(3)
  })

  it("among the acceptances", () => {
    const learner = new Actor(Paxos.makeLearner(majority(5), 100), "a", five)
    const accepted = Paxos.Accepted({ proposal: { ballot: ballot(1, "a"), value: "x" } })
    expect(nodesNeeded(learner, () => accepted, ({ mode }) => mode._tag === "Decided")).toBe(3)
  })
})

describe("Paxos Commit counts a node once", () => {
  const participants = five.map(id)
  const proposal = { ballot: ballot(1, "a"), values: {} }

  it("in both phases of a ballot", () => {
    const leader = new Actor(PaxosCommit.makeLeader(participants, 100), "a", five)
    leader.hears("Participant@a", PaxosCommit.Inquire({ participants }))
    const promise = PaxosCommit.Phase1b({ ballot: proposal.ballot, accepted: proposal })
    expect(nodesNeeded(leader, () => promise, ({ mode }) => mode._tag === "Phase2")).toBe(3)
    expect(nodesNeeded(leader, () => PaxosCommit.Phase2b({ proposal }), ({ mode }) => mode._tag === "Done")).toBe(3)
  })

  it("among the votes of the participants", () => {
    const acceptor = new Actor(PaxosCommit.makeAcceptor(participants), "a", five)
    const vote = (node: string) => PaxosCommit.Voted({ participant: id(node), participants })
    expect(nodesNeeded(acceptor, vote, ({ accepted }) => Object.keys(accepted.values).length > 0)).toBe(5)
  })
})

describe("Two-phase and three-phase commit count a participant once", () => {
  const parts = five.map((node) => ({ node: id(node), work: null }))

  it("at the coordinator of two-phase commit", () => {
    const coordinator = new Actor(makeCoordinator(100), "a", five)
    coordinator.hears("Participant@a", Commit.BeginCommit({ parts }))
    expect(nodesNeeded(coordinator, () => Commit.Prepared({}), ({ decision }) => decision !== null)).toBe(5)
    expect(nodesNeeded(coordinator, () => Commit.Ack({}), ({ mode }) => mode._tag !== "Committing")).toBe(5)
  })

  it("at the first site of three-phase commit", () => {
    const site = new Actor(makeSite(100), "a", five)
    site.hears("Client@a", Commit.BeginCommit({ parts }))
    site.hears("Resource@a", Commit.Vote({ vote: "yes" }))
    expect(nodesNeeded(site, () => Commit.Prepared({}), ({ mode }) => mode._tag === "Moving")).toBe(5)
    expect(nodesNeeded(site, () => Commit.Ack({}), ({ status }) => status === "committed")).toBe(5)
  })
})

describe("Primary/backup counts a server once", () => {
  const server = (node: string) => ({ node: id(node), disk: 1 })
  const led = () => {
    const cluster = new Replicas(
      (options) => makeServer({ ...options, pingMs: 100, missedPings: 5, ackEarly: false }),
      five,
    )
    const view = { number: 1, primary: server("b"), backups: ["a", "c", "d", "e"].map(server) }
    cluster.receive("b", "b", NewView({ view }))
    cluster.deliver()
    cluster.forget()
    return cluster
  }

  it("among the copies of a slot", () => {
    const cluster = led()
    cluster.propose("b", "x")
    expect(membersNeeded(cluster, ["Appended"], () => cluster.state("b").chosen > 0)).toBe(4)
  })

  it("among the confirmations of a read", () => {
    const cluster = led()
    cluster.ask("b", ReadIndex({ client: clientOf("b"), request: 0, askedMs: 0 }))
    expect(membersNeeded(cluster, ["Confirmed"], () => cluster.answers.length > 0)).toBe(4)
  })

  it("among the servers that are alive", () => {
    const ping = Ping({ server: server("a"), view: 0, viewstamp: { view: 0, slot: slot(0) }, serves: false })
    expect([ping, ping, ping].reduce<Roster.Roster>((roster, ping) => Roster.count(roster, ping, 5), [])).toHaveLength(
      1,
    )
  })
})
