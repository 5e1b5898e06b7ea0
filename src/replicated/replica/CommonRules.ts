/**
 * Finds the rules for new batches while a cluster is upgraded node by node.
 *
 * @module
 */
import type { NodeId } from "../../model/NodeId.ts"
import * as Rules from "../machine/Rules.ts"
import type { StateMachine } from "../machine/StateMachine.ts"
import type { Host } from "./Host.ts"

/** The latest rules that another replica knows. */
interface Known {
  readonly node: NodeId
  readonly rules: number
}

/**
 * The latest rules that all replicas know. A replica stops at a batch whose rules it does not know, so later rules than
 * `Rules.assumed` must be adopted: a leader names them once every member and learner has said that it knows them. From
 * then on the log remembers them, and the nodes refuse peers that do not know them.
 */
export class CommonRules {
  private readonly known = new Map<NodeId, number>()
  private adopted: number | undefined
  private readonly host: Host | undefined
  private readonly machine: StateMachine

  /** Without a host, nobody keeps older replicas out. So the replica adopts no rules. */
  constructor(host: Host | undefined, machine: StateMachine) {
    this.host = host
    this.machine = machine
  }

  /** The rules for new batches. */
  get latest(): number {
    const { adoptedRules = Rules.first } = this.machine
    if (adoptedRules === Rules.latest) return adoptedRules
    const common = Math.min(Rules.latest, this.host?.commonRules() ?? Rules.assumed, ...this.known.values())
    return Math.max(common, adoptedRules)
  }

  /** Whether later rules than `Rules.assumed` can ever be adopted. */
  get canAdopt(): boolean {
    return this.host !== undefined
  }

  /** Notes which rules other replicas know. Those that do not answer keep their last ones, while they are listed. */
  hear(others: ReadonlyArray<Known>, isListed: (node: NodeId) => boolean): void {
    for (const { node, rules } of others) this.known.set(node, rules)
    for (const node of this.known.keys()) if (!isListed(node)) this.known.delete(node)
  }

  /** Call it after the state machine has changed. */
  observe(): void {
    const { adoptedRules } = this.machine
    if (adoptedRules === undefined || adoptedRules === this.adopted) return
    this.adopted = adoptedRules
    this.host?.adopted(adoptedRules)
  }
}
