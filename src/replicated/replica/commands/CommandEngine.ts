/**
 * The engine that puts batches of calls into the log: where all members propose, and for as long as some member runs a version
 * without write sets.
 *
 * @module
 */
import { InFlight } from "../../../internal/InFlight.ts"
import type { Batch, Call } from "../../machine/Batch.ts"
import { withCommands, withWriteSets } from "../../machine/log/ClusterVersion.ts"
import { CommandMachine, uniqueIndexesOf } from "../../machine/commands/CommandMachine.ts"
import { unconvertibleIn } from "../../machine/commands/conversion.ts"
import { toBatch, toCommand } from "../../machine/commands/packing.ts"
import type { Evaluation } from "../../machine/Evaluator.ts"
import type { Core } from "../core.ts"
import type { Engine, EngineEvents, Refusal } from "../Engine.ts"
import { type Draft, outcomeOf, type Request, type RequestQueue, type Unanswered, unknown } from "../RequestQueue.ts"
import type { CommonRules, CommonServices } from "../peers/versions.ts"
import { CommonCalls } from "./CommonCalls.ts"
import { runCommands, type RunnerParts } from "./runCommands.ts"

export interface CommandParts extends RunnerParts, Pick<Core, "nowMs" | "origin" | "submit">, EngineEvents {
  readonly queue: RequestQueue
  readonly rules: CommonRules
  readonly commonServices: CommonServices
}

const heldBack =
  "the cluster has not adopted rules 3, so a restart runs old calls again: do not change your services " +
  "before every member has run this version of Synod (docs/upgrading.md)"

const keptFor = (service: string): string =>
  `the cluster has not adopted rules 3, since service "${service}" has, or is writing, a value that its union would ` +
  "misread, such as a Date beside a string: replace such values by calls, and the cluster goes on by itself"

/** The search for such values visits a whole state, so it is repeated only after this long. */
const searchEveryMs = 30_000

/** If a batch is ignored because another replica has proposed one meanwhile, its requests go back into the queue. */
export class CommandEngine implements Engine {
  readonly apply: Engine["apply"]
  /** The requests under way, by the numbers of their batches. */
  private readonly proposed = new InFlight<number, ReadonlyArray<Request>>()
  /** The service for which the log must keep its commands, and when to look again. */
  private kept: { readonly service: string; readonly untilMs: number } | undefined
  private readonly commonCalls: CommonCalls
  private readonly with: CommandParts

  constructor(parts: CommandParts) {
    this.with = parts
    this.commonCalls = new CommonCalls(parts.commonServices)
    this.apply = runCommands(parts, toBatch, (batch, evaluation) => this.applied(batch, evaluation))
  }

  /** `undefined` once the log holds write sets. */
  get machine(): CommandMachine | undefined {
    return CommandMachine.of(this.with.machine)
  }

  /** Once all members know write sets, it proposes only the empty batch that ends the commands. */
  propose(): void {
    const { machine, nowMs, queue, rules: { latest } } = this.with
    if (latest < withWriteSets || (this.kept !== undefined && nowMs() < this.kept.untilMs)) {
      while (!queue.isEmpty) this.submit(queue.take(latest, machine))
    } else if (this.proposed.size === 0 && this.machine?.hasEnded !== true) this.proposeEnd()
  }

  /** Proposes a batch without requests. */
  proposeTick(): void {
    const { machine, queue, rules } = this.with
    this.submit(queue.take(rules.latest, machine, 0))
  }

  forget(): void {
    for (const number of this.proposed.keys()) this.fail(number, unknown)
  }

  refusalOf(call: Call): Refusal | undefined {
    const { machine, rules } = this.with
    if (rules.latest >= withWriteSets && this.kept === undefined) return undefined
    const migrated = machine.reachOf(call.service).find(({ service }) => service.migrations.names.length > 0)
    if (migrated === undefined) return this.commonCalls.refusalOf(call)
    const { name } = migrated.service
    return {
      why: `service "${name}" has migrations, which need this version of Synod on every member (docs/upgrading.md)`,
    }
  }

  /** The log must hear of a change to the unique indexes. */
  needsTick(): boolean {
    return this.with.machine.batches > 0 && this.machine?.evaluator.unique.areInLog === false
  }

  warnings(): ReadonlyArray<string> {
    const { machine, rules } = this.with
    if (this.kept !== undefined && this.machine !== undefined) return [keptFor(this.kept.service)]
    return rules.canAdopt && !rules.keepsCommands && machine.batches > 0 && rules.latest < withWriteSets
      ? [heldBack]
      : []
  }

  /** Ends the commands, unless that would change a value. */
  private proposeEnd(): void {
    const { machine, with: { nowMs } } = this
    const service = machine && unconvertibleIn(machine.evaluator)
    this.kept = service === undefined ? undefined : { service, untilMs: nowMs() + searchEveryMs }
    return this.kept === undefined ? this.proposeTick() : this.propose()
  }

  private submit({ batch, requests }: Draft): void {
    const { log, machine, rules, submit } = this.with
    this.proposed.set(batch.number, requests)
    const concurrent = log.allPropose && { seenMs: machine.nowMs }
    const sealed = !rules.canAdopt && { isSealed: true }
    // All members know the later rules, so the batch may still name a restoration.
    const kept = this.kept && { rules: Math.min(rules.latest, withCommands) }
    const command = toCommand({ ...batch, ...concurrent, ...sealed, ...kept, unique: uniqueIndexesOf(machine) })
    submit(command, (cause) => this.fail(batch.number, outcomeOf(cause)))
  }

  private applied({ number, origin }: Batch, evaluation: Evaluation | undefined): void {
    const { onAnswered, onInstalled, queue } = this.with
    if (evaluation !== undefined) onInstalled(evaluation.writeSet, evaluation)
    const requests = origin === this.with.origin ? this.take(number) : undefined
    if (evaluation === undefined) return requests && queue.retry(requests)
    if (requests !== undefined) queue.answer(requests, evaluation.answers)
    onAnswered(evaluation.late)
  }

  private fail(number: number, outcome: Unanswered): void {
    const requests = this.take(number)
    if (requests !== undefined) this.with.queue.fail(requests, outcome)
  }

  private take(number: number): ReadonlyArray<Request> | undefined {
    const requests = this.proposed.get(number)
    this.proposed.delete(number)
    return requests
  }
}
