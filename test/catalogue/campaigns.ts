/** Bugs for a campaign to find: in disks, networks, clocks and logs, and in the messages of a protocol. */
import { multiPaxos as protocol } from "../../src/protocols/multipaxos/layer.ts"
import {
  keyValue,
  multiPaxos,
  ofService,
  paxos,
  type ServiceOptions,
  type Tampering,
} from "../../src/testing/campaign/mod.ts"
import { Counter } from "../replicated/services.ts"
import { hasty, losing, losingCell, saying } from "../support/tampering.ts"
import type { Bug } from "./Bug.ts"
import { impatient, patient } from "./clients.ts"
import { campaigning, type Mistake } from "./campaigning.ts"
import { overtaken, torn } from "./disks.ts"
import { forgetful, unasked, undistinguished } from "./logs.ts"
import { amongConnected, unconfirmed } from "./networks.ts"
import { drifting, isolating, wiping } from "./schedules.ts"
import * as Consensus from "./witnesses/consensus.ts"
import * as Logs from "./witnesses/logs.ts"
import * as Services from "./witnesses/services.ts"

type Told<Script> = Omit<Mistake, "right" | "wrong" | "witness"> & { readonly script: Script }

const ofPaxos = (name: string, tampering: Tampering, { script, ...told }: Told<Consensus.Script>): Bug =>
  campaigning(name, {
    ...told,
    right: paxos(),
    wrong: paxos(tampering),
    witness: { right: Consensus.onPaxos(script), wrong: Consensus.onPaxos(script, tampering) },
  })

const ofMultiPaxos = (name: string, tampering: Tampering, { script, ...told }: Told<Logs.LogScript>): Bug =>
  campaigning(name, {
    ...told,
    right: multiPaxos(),
    wrong: multiPaxos(tampering),
    witness: { right: Logs.onLog(protocol, script), wrong: Logs.onLog(protocol, script, tampering) },
  })

const ofKeyValue = (name: string, log: Services.LogBug, { script, ...told }: Told<Services.Script>): Bug =>
  campaigning(name, {
    ...told,
    right: keyValue(),
    wrong: keyValue({ log }),
    witness: { right: Services.onKeyValue(script), wrong: Services.onKeyValue(script, log) },
  })

const ofCounter = (name: string, bug: ServiceOptions, { script, ...told }: Told<Services.Script>): Bug =>
  campaigning(name, {
    ...told,
    right: ofService(Counter),
    wrong: ofService(Counter, bug),
    witness: {
      right: Services.onService(Counter, patient, script),
      wrong: Services.onService(Counter, bug.workload ?? patient, script, bug.log),
    },
  })

const readUnderLease = (rate: number) => Logs.onLog(protocol, Logs.readAtOldLeader(rate, { leaseMs: 500 }))

/** Matches violations by a node that has acknowledged what its disk lacks. */
const missing = /its disk does not have it|but its disk has|is not on the disk/

export const campaigns: ReadonlyArray<Bug> = [
  ofMultiPaxos("an acknowledgement before the sync", hasty, {
    source: "PMS 2.5; etcd-io/etcd#14143",
    seeds: 10,
    script: Logs.crashAfterAccepting,
    violation: missing,
  }),
  ofPaxos("a promise that is not on disk", losingCell("Acceptor.promised"), {
    source: "PMS 2.5",
    seeds: 10,
    script: Consensus.oneChoice,
    violation: /the promise .+ is not on the disk/,
  }),
  ofPaxos("an acceptance that is not on disk", losingCell("Acceptor.accepted"), {
    source: "PMS 2.5",
    seeds: 10,
    script: Consensus.oneChoice,
    violation: /the acceptance .+ is not on the disk/,
  }),
  ofPaxos("a ballot that is used twice", losingCell("Proposer.round"), {
    source: "PMS 2.5",
    seeds: 10,
    script: Consensus.proposerRestarts,
    violation: /Proposer.+ prepares .+ after/,
  }),
  ofPaxos("a proposer that never hears what was accepted", saying("Promise", "accepted", null), {
    source: "PMS 2.2, P2c",
    seeds: 10,
    script: Consensus.secondProposer("kept"),
    violation: /are chosen for/,
  }),
  ofMultiPaxos("a promise for many slots that is not on disk", losingCell("Replica.promised"), {
    source: "PMS 2.5 and 3",
    seeds: 10,
    script: Logs.oneWrite,
    violation: /promised .+, but its disk has/,
  }),
  ofMultiPaxos("an append that is not on disk", losing(({ _tag }) => _tag === "ChangeLog"), {
    source: "PMS 2.5",
    seeds: 10,
    script: Logs.oneWrite,
    violation: /accepted slot \d+ in .+, but its disk does not have it/,
  }),
  ofMultiPaxos("a torn append", torn, {
    source: "Pillai et al., OSDI 2014",
    seeds: 10,
    script: Logs.oneWrite,
    violation: /agreement|decides/,
  }),
  ofMultiPaxos("an append that reaches the disk after later writes", overtaken, {
    source: "etcd-io/etcd#8455",
    seeds: 10,
    script: Logs.crashAfterAccepting,
    violation: /accepted slot \d+ in .+, but its disk does not have it/,
  }),
  ofMultiPaxos("a quorum counted only among connected nodes", amongConnected, {
    source: "elastic/elasticsearch#10935",
    seeds: 30,
    script: Logs.writeOnBothSides,
    violation: /agreement|decides/,
  }),
  ofMultiPaxos("a compacted log whose snapshot is not on disk", losingCell("Replica.snapshot"), {
    source: "hashicorp/raft#85",
    seeds: 10,
    script: Logs.compaction,
    violation: /has a log from slot \d+ on, but a snapshot/,
  }),
  ofMultiPaxos("a new leader that never hears what was accepted", saying("Promise", "entries", []), {
    source: "PMS 2.2, P2c",
    seeds: 60,
    from: 8,
    script: Logs.decidedBehindTheNextLeader,
    violation: /agreement|decides/,
  }),
  ofMultiPaxos("a read served by a deposed leader", unconfirmed, {
    source: "hashicorp/consul#54",
    seeds: 20,
    script: Logs.readAtOldLeader(1),
    violation: /a read at . returned slot/,
    faults: isolating,
  }),
  campaigning("a read under a lease whose clock drifts more than assumed", {
    source: "Ongaro 2014, 6.4.1; tikv/tikv#964",
    seeds: 40,
    from: 14,
    violation: /a read at . returned slot/,
    right: multiPaxos(),
    wrong: multiPaxos(),
    faults: drifting,
    witness: { right: readUnderLease(1), wrong: readUnderLease(0.1) },
  }),
  campaigning("a wiped acceptor that votes again", {
    source: "cockroachdb/cockroach#756",
    seeds: 20,
    violation: /are chosen for/,
    right: paxos(),
    wrong: paxos(),
    faults: wiping,
    witness: {
      right: Consensus.onPaxos(Consensus.secondProposer("kept")),
      wrong: Consensus.onPaxos(Consensus.secondProposer("lost")),
    },
  }),
  ofKeyValue("a snapshot that loses the answers of sessions", forgetful, {
    source: "Ongaro 2014, 6.3",
    seeds: 100,
    from: 69,
    script: Services.restartFromSnapshot,
    violation: /applied state|not linearizable|differs? (from the majority .* )?in service/,
  }),
  ofCounter("a repeated call that the next leader runs again", { log: undistinguished }, {
    source: "Ongaro 2014, 6.3",
    seeds: 30,
    script: Services.repeatAtNextLeader,
    violation: /a replica answered Counter.+ run alone on the same log.+ The cause is not known/,
  }),
  ofCounter("a client that repeats a call as a new one", { workload: impatient }, {
    source: "Ongaro 2014, 6.3",
    seeds: 10,
    script: Services.lateAnswer,
    violation: /not linearizable/,
  }),
  ofKeyValue("a read of whatever a replica has applied", unasked, {
    source: "Ongaro 2014, 6.4",
    seeds: 50,
    script: Services.readAtLaggingNode,
    violation: /not linearizable/,
  }),
]
