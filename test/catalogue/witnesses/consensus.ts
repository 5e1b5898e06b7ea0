/** Witnesses on the protocols without a log: consensus, registers, generic broadcast and two-phase commit. */
import assert from "node:assert"
import { Effect } from "effect"
import type { NodeId } from "../../../src/model/NodeId.ts"
import { majority } from "../../../src/model/Quorum.ts"
import * as Messages from "../../../src/protocols/commit/messages.ts"
import type { RegisterProtocol } from "../../../src/protocols/mod.ts"
import { paxos } from "../../../src/protocols/paxos/layer.ts"
import type { AnyProtocol } from "../../../src/protocols/Protocol.ts"
import * as Commit from "../../../src/testing/campaign/commit.ts"
import { type Clients, type RolesConfig, setupOf, type Usage } from "../../../src/testing/campaign/consensus/ofRoles.ts"
import * as Registers from "../../../src/testing/campaign/consensus/register.ts"
import { usageOf } from "../../../src/testing/campaign/consensus/subject.ts"
import { CommitProtocols, type Tampering, type Trial } from "../../../src/testing/campaign/mod.ts"
import type { Cluster } from "../../../src/testing/simulation/mod.ts"
import { ScriptedNetwork } from "./ScriptedNetwork.ts"
import { a, attempt, b, c, neverMs, partition, scripted, type Steps, type Witness } from "./Witness.ts"

/** `insist` proposes at a node until that has learned the value, or commits with all nodes that it was called for. */
export type Script = (trial: Trial, network: ScriptedNetwork) => Steps

const quiet = {
  nodes: 3,
  minority: "recovers too",
  syncMs: 1,
  defects: 0,
  thinkMs: neverMs,
  maxDown: 1,
  maxDrift: 0,
} as const

const oneInstance: RolesConfig = { ...quiet, quorums: majority(3), instances: 1, turnMs: neverMs, canLoseDisks: false }

/** A script on three nodes of a protocol, which is used and judged in this way. */
export const onRoles = <R>(
  protocol: AnyProtocol,
  usage: Usage<R>,
  script: (
    trial: Trial & { cluster: Cluster.Cluster<R, unknown>; clients: Clients },
    network: ScriptedNetwork,
  ) => Steps,
  tampering?: Tampering,
): Witness =>
() => {
  const network = new ScriptedNetwork()
  const setup = setupOf(protocol, usage, oneInstance, network.under(tampering))
  return scripted(setup, (trial) => Effect.map(script(trial, network), () => network.heal()))
}

/** A script on one instance of Paxos. */
export const onPaxos = (script: Script, tampering?: Tampering): Witness =>
  onRoles(paxos, usageOf(paxos), script, tampering)

/** Makes a call of the register x at a node, and says whether it has completed. With a value it writes; otherwise it reads. */
type RegisterCall = (node: NodeId, value?: string) => Effect.Effect<boolean>

export type RegisterScript = (
  call: RegisterCall,
  cluster: Trial["cluster"] & Pick<Cluster.Cluster<never, unknown>, "hardware">,
  network: ScriptedNetwork,
) => Steps

/** A script on a protocol for registers. Each call has a client of its own. */
export const onRegister = (protocol: RegisterProtocol.RegisterProtocol, script: RegisterScript): Witness =>
  onRoles(protocol, Registers.usageOf(protocol), ({ clients, cluster }, network) => {
    assert(clients instanceof Registers.RegisterClients)
    let calls = 0
    const call: RegisterCall = (node, value) =>
      Effect.suspend(() =>
        clients.call(
          `${node}${calls++}`,
          node,
          value === undefined ? { _tag: "Get", name: "x" } : { _tag: "Put", name: "x", value },
        )
      )
    return script(call, cluster, network)
  })

/** A script on two-phase commit, with three nodes. */
export const onTwoPhaseCommit = (script: Script, tampering?: Tampering): Witness => () => {
  const network = new ScriptedNetwork()
  const config = { ...quiet, faults: 0, resourceMs: 1, thinkMs: neverMs }
  const setup = Commit.setupOf(CommitProtocols.twoPhase, config, network.under(tampering))
  return scripted(setup, (trial) => Effect.map(script(trial, network), () => network.heal()))
}

/** A value is chosen, and then all nodes restart, as at the end of every day. */
export const oneChoice: Script = ({ insist }) => insist(a)

/** A proposer that nobody hears goes through several ballots, restarts, and proposes again. */
export const proposerRestarts: Script = Effect.fnUntraced(function* ({ cluster, insist }, network) {
  network.lose({ from: [a] })
  yield* attempt(insist(a), "1 second")
  yield* cluster.restart(a)
  yield* attempt(insist(a), "1 second")
})

/** Nodes a and b choose a value. Then b restarts, and c, which knows nothing, proposes with b alone. */
export const secondProposer = (disk: "kept" | "lost"): Script =>
  Effect.fnUntraced(function* ({ cluster, insist }, network) {
    // Learners would tell c the value before it proposes.
    network.lose({ kind: "Accepted", to: [b] }, { kind: "Ask" })
    const heal = partition(cluster, [a, b], [c])
    yield* insist(a)
    yield* cluster.crash(a)
    if (disk === "lost") yield* cluster.loseDisk(b)
    yield* cluster.restart(b)
    heal()
    yield* insist(c)
  })

/** A participant has voted yes, and restarts before it hears that the transaction has committed. */
export const restartInDoubt: Script = Effect.fnUntraced(function* ({ cluster, insist }, network) {
  yield* insist(b)
  const committed = network.expect(Messages.Commit, { to: [b] })
  network.lose({ kind: "Commit", to: [b] })
  yield* Effect.raceFirst(committed, Effect.andThen(insist(c), Effect.never))
  yield* cluster.restart(b)
})
