/**
 * Any protocol for consensus as the subject of a campaign.
 *
 * @module
 */
import { Effect } from "effect"
import { checkOptions } from "../../../internal/options.ts"
import type { NodeId } from "../../../model/NodeId.ts"
import { majority } from "../../../model/Quorum.ts"
import { nearestSize } from "../../../protocols/Claims.ts"
import { Consensus } from "../../../protocols/Consensus.ts"
import type { ConsensusProtocol } from "../../../protocols/consensus/ConsensusProtocol.ts"
import { ConsensusHistory } from "../../checking/mod.ts"
import { pick, sleepAbout, together, untilDone } from "../chance.ts"
import { type Subject, type Tampering, tamperingForms } from "../Subject.ts"
import { ofPaxos } from "../unjudged.ts"
import type { Judged } from "../Verdict.ts"
import { type Clients, currentInstances, ofRoles, type Scene, type Usage } from "./ofRoles.ts"
import { followsPaxos, PaxosChecker, paxosSituations } from "./PaxosChecker.ts"

/** The situations that a campaign of any consensus protocol should reach. */
const situations = [
  "a proposal with an unknown outcome",
  "a proposal that lost to another",
] as const

/** Clients of a consensus protocol. They record what they propose and learn. */
class ConsensusClients implements Clients, ConsensusHistory.ConsensusHistory {
  readonly proposed = new Map<string, Set<string>>()
  readonly learned: Array<ConsensusHistory.Learned> = []
  #count = 0
  readonly #scene: Scene<Consensus>

  constructor(scene: Scene<Consensus>) {
    this.#scene = scene
  }

  /** Proposes for all current instances at a node until it has learned their values. */
  insist(node: NodeId): Effect.Effect<void> {
    return Effect.flatMap(currentInstances(this.#scene.config), (instances) => this.#settle(node, instances))
  }

  /** Proposes for all instances of the day at a node until it has learned their values. */
  insistOnAll(node: NodeId): Effect.Effect<void> {
    return Effect.suspend(() => this.#settle(node, [...this.proposed.keys()]))
  }

  /** Proposes at a node from time to time, for a random current instance, over all the node's lives. */
  client(node: NodeId): Effect.Effect<never> {
    const instance = Effect.flatMap(currentInstances(this.#scene.config), pick)
    const proposal = Effect.flatMap(instance, (instance) => this.#propose(node, instance))
    return Effect.forever(Effect.andThen(sleepAbout(this.#scene.config.thinkMs), Effect.forkChild(proposal)))
  }

  verdict(): ReadonlyArray<string> {
    return ConsensusHistory.violations(this)
  }

  judged(): Judged {
    const what = this.#scene.liars.length > 0 ? "agreement on an instance" : "agreement and validity of an instance"
    return { [what]: new Set(this.learned.map(({ instance }) => instance)).size }
  }

  /** Proposes a new value. Returns whether the node has learned the chosen value. */
  #propose(node: NodeId, instance: string): Effect.Effect<boolean> {
    return Effect.suspend(() => {
      const value = `${node}${this.#count++}`
      this.proposed.set(instance, (this.proposed.get(instance) ?? new Set()).add(value))
      const proposal = this.#scene.cluster.on(node)(
        Effect.flatMap(Consensus, ({ propose }) => propose(instance, value)),
      )
      return Effect.match(proposal, {
        onSuccess: (chosen) => {
          if (chosen !== value) this.#scene.stage.situations.reached("a proposal that lost to another")
          // A liar may propose any value, so validity cannot be judged.
          if (this.#scene.liars.length > 0) this.proposed.get(instance)?.add(String(chosen))
          return this.learned.push({ learner: node, instance, value: String(chosen) }) > 0
        },
        onFailure: () => {
          this.#scene.stage.situations.reached("a proposal with an unknown outcome")
          return false
        },
      })
    })
  }

  #settle(node: NodeId, instances: ReadonlyArray<string>): Effect.Effect<void> {
    return Effect.forEach(instances, (instance) => untilDone(() => this.#propose(node, instance), 1), together)
  }
}

/** How a protocol for consensus is used and judged. */
export const usageOf = (protocol: ConsensusProtocol): Usage<Consensus> => {
  const size = nearestSize(protocol, 3)
  const isPaxos = followsPaxos(protocol, size, majority(size))
  return {
    layer: protocol.layer,
    situations: [...isPaxos ? paxosSituations : [], ...situations],
    clients: (scene) => new ConsensusClients(scene),
    checks: ({ canLoseDisks, nodes, quorums }, stage, liars) =>
      isPaxos && liars.length === 0 && !canLoseDisks && followsPaxos(protocol, nodes, quorums)
        ? { watchers: [new PaxosChecker(stage, quorums.phase2)], judged: { [ofPaxos]: 1 } }
        : { watchers: [], judged: { [ofPaxos]: 0 } },
  }
}

/**
 * A protocol for consensus as a subject. It is judged by what its clients learn. If its roles follow Paxos, their
 * messages and disks are checked too. `tampering` can plant a bug.
 */
export const ofConsensus = (protocol: ConsensusProtocol, tampering?: Tampering): Subject => {
  checkOptions("ofConsensus", tampering, tamperingForms, "misspellings")
  return ofRoles(protocol, usageOf(protocol), tampering)
}
