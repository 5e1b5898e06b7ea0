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
  /** The latest rules that an entry of this replica has needed. */
  private needed = Rules.first
  private readonly given: number | undefined
  private awaitsOthers: boolean
  private readonly host: Host | undefined
  private readonly machine: StateMachine

  /**
   * Without a host, nobody keeps older replicas out. So the replica adopts rules only if an entry needs them, or if its log
   * is new, or if its options name them.
   */
  constructor(
    host: Host | undefined,
    machine: StateMachine,
    { others, rules }: { readonly others?: unknown; readonly rules?: number },
  ) {
    this.given = rules
    this.awaitsOthers = others !== undefined
    this.host = host
    this.machine = machine
  }

  /** The rules for new batches. */
  get latest(): number {
    const { adoptedRules = Rules.first } = this.machine
    if (adoptedRules === Rules.latest || this.machine.commands === undefined) return Rules.latest
    const alone = this.given ?? (this.machine.batches === 0 && !this.awaitsOthers ? Rules.latest : Rules.assumed)
    const common = Math.min(this.given ?? Rules.latest, this.host?.commonRules() ?? alone, ...this.known.values())
    return Math.max(common, adoptedRules, this.needed)
  }

  /** Whether some node has said that it does not know these rules. */
  areUnknown(rules: number): boolean {
    return this.latest < rules && this.known.values().some((known) => known < rules)
  }

  /** Why no entry can depend on these rules yet; `undefined` if one can. */
  obstacleTo(rules: number): string | undefined {
    if (this.latest >= rules || (this.host === undefined && !this.areUnknown(rules))) return undefined
    const why = "some member runs an older version of Synod, or has never been up; start this version on every member"
    const mayBeBehind = this.machine.batches === 0 && !this.areUnknown(rules)
    return mayBeBehind ? `this node has no data yet, so try again or ask another one. If that lasts, ${why}` : why
  }

  /** Makes new batches follow these rules, unless there is an obstacle. Returns that. */
  need(rules: number): string | undefined {
    const obstacle = this.obstacleTo(rules)
    if (obstacle === undefined) this.needed = Math.max(this.needed, rules)
    return obstacle
  }

  /** Whether later rules than `Rules.assumed` can ever be adopted. */
  get canAdopt(): boolean {
    return this.host !== undefined
  }

  /** Notes which rules other replicas know. Those that do not answer keep their last ones, while they are listed. */
  hear(others: ReadonlyArray<Known>, isListed: (node: NodeId) => boolean): void {
    this.awaitsOthers = false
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
