/**
 * Judges the logs of all partitions as one, in the order in which their batches were first installed. Nothing leaves a partition
 * before it is installed, so each position of that order is a consistent state, unless a transaction is open.
 *
 * @module
 */
import type { Clock } from "effect"
import { violated } from "../../../internal/invariant.ts"
import { buckets, contains, type Range } from "../../../model/Partition.ts"
import { partitionOf } from "../../../partitions/machine/PartitionState.ts"
import { keysOf, propsOf } from "../../../replicated/machine/service/annotations.ts"
import type { Batch, Call } from "../../../replicated/machine/Batch.ts"
import { idOf } from "../../../replicated/machine/log/Chain.ts"
import { isRefusal } from "../../../replicated/machine/sessions/keptRefusals.ts"
import { storedStateOf } from "../../../replicated/machine/deploy/Upkeep.ts"
import { LeaderEvaluator, type Policy } from "../../../replicated/machine/LeaderEvaluator.ts"
import { placementOf } from "../../../replicated/machine/service/Placement.ts"
import { StateMachine } from "../../../replicated/machine/StateMachine.ts"
import type { WriteSet } from "../../../replicated/machine/WriteSet.ts"
import { Partitions } from "../../../partitions/contract.ts"
import { Calls, type HandlerAnswer, keyOf, mismatchesOf } from "../services/audit/Calls.ts"
import { Journal, type Read } from "../services/audit/Journal.ts"
import { LiveAnswers, liveChecksOf } from "../services/audit/LiveAnswers.ts"
import { checkOf, problemWith, requestOf } from "../services/audit/Replay.ts"
import type { Suite } from "../services/Suite.ts"
import type { Stage } from "../Subject.ts"
import { History } from "./History.ts"
import { Whole, type Write, writesOf } from "./Whole.ts"

/** What the handlers of a batch have written, each with the range that their partition owned then. */
type Writes = Array<readonly [Write, Range]>

const rangeOf = ({ ownership }: StateMachine | LeaderEvaluator): Range => ownership?.own ?? { from: 0, to: buckets }

/** A write set lacks a message that was sent and handled in one batch, and mixes the rows of handlers with those of a split. */
const noting = (note: (batch: Batch, writes: Writes) => void): typeof LeaderEvaluator =>
  class extends LeaderEvaluator {
    readonly #writes: Writes = []
    #isSplitting = false

    override evaluate(...given: Parameters<LeaderEvaluator["evaluate"]>) {
      const evaluation = super.evaluate(...given)
      note(given[0], this.#writes.splice(0))
      return evaluation
    }

    protected override execute(...given: Parameters<LeaderEvaluator["execute"]>) {
      this.#isSplitting = given[0].service === Partitions.name
      const answer = super.execute(...given)
      this.#isSplitting = false
      return answer
    }

    protected override commit(...[results]: Parameters<LeaderEvaluator["commit"]>): void {
      const before = new Map(results.map(({ service }) => [service, storedStateOf(service).stored]))
      super.commit(results)
      for (const [instance, stored] of this.#isSplitting ? [] : before) {
        const writes = writesOf(instance.service, storedStateOf(instance).stored, stored)
        for (const write of writes) this.#writes.push([write, rangeOf(this)])
      }
    }
  }

const answerOf = (actor: string): string => `that an answer of ${actor} is linearizable`
const messageOf = (actor: string): string => `that a message of ${actor} to another partition arrives once and in order`

/** What a day on partitions should judge of a type of actor. */
export const checksOf = (actor: string): ReadonlyArray<string> => [answerOf(actor), messageOf(actor)]

export class Judge {
  readonly calls: Calls
  readonly journal: Journal
  readonly liveAnswers: LiveAnswers = new LiveAnswers()
  readonly whole: Whole = new Whole()
  readonly judged: Record<string, number> = {}
  /** For each partition, a machine that has installed its latest batch. */
  readonly #latest = new Map<number, StateMachine>()
  readonly #answers = { toCalls: new Array<HandlerAnswer>(), toReads: new Array<HandlerAnswer>() }
  readonly #history = new History()
  readonly #suite: Suite
  readonly #stage: Stage

  constructor(suite: Suite, stage: Stage, clock: Clock.Clock) {
    this.#suite = suite
    this.#stage = stage
    this.journal = new Journal(stage, clock, () => false)
    this.calls = new Calls(this.journal)
    const ofActors = suite.services.filter(placementOf).flatMap(({ name }) => checksOf(name))
    for (const what of [...ofActors, ...suite.invariants.map(checkOf), ...suite.omitted]) this.judged[what] = 0
  }

  /** The numbers of the partitions that own buckets. */
  get serving(): ReadonlyArray<number> {
    return [...this.#latest].flatMap(([number, { ownership }]) => ownership?.own?.mode === "spare" ? [] : [number])
  }

  /** The state machine of a partition's nodes. `onStep` hears of each call about a split, and of that split's target. */
  machineOf(number: number, onStep: (procedure: string, target: number) => void): typeof StateMachine {
    const [written, entries, positions] = [new Map<string, Writes>(), new Map<string, Call>(), new Array<number>()]
    const journal = this.journal
    const Evaluator = noting((batch, writes) => {
      written.set(idOf(batch), writes)
      for (const entry of batch.entries) if (entry._tag === "Call") entries.set(requestOf(entry), entry)
    })
    const installed = (machine: StateMachine, writeSet: WriteSet) => {
      if (machine.batches <= positions.length) return
      positions.push(journal.position)
      journal.applied(journal.position + 1, { ...writeSet.head, entries: [] }, [])
      // A hold has no batch.
      this.#take(number, machine, writeSet, written.get(idOf(writeSet.head)) ?? [])
      const target = partitionOf(machine)?.state.split?.target.number ?? number
      for (const { exit, ...kept } of writeSet.clients.filter((write) => write._tag === "Kept")) {
        const call = entries.get(requestOf(kept))
        if (call === undefined || call.transaction !== undefined || isRefusal(exit)) continue
        this.#answers.toCalls.push({ key: keyOf(machine, call), position: journal.position, exit })
        if (call.service === Partitions.name && exit._tag === "Success") onStep(call.procedure, target)
      }
      if (writeSet.services.some(({ service }) => service === Partitions.name)) this.#checkSplit(number, machine)
    }
    const answered = (machine: StateMachine, asked: Read["asked"], exit: Read["exit"]) => {
      const [located, procedure, decoded] = asked
      const [service, payload] = [located.service.service.name, located.procedure.payload.encode(decoded)]
      const bucket = located.procedure.bucketOf?.(payload)
      if (bucket === undefined || !contains(rangeOf(machine), bucket)) return
      // The state of a replica is current until its partition's next batch.
      const position = positions[machine.batches] ?? journal.position
      const key = keyOf(machine, { service, procedure, payload })
      this.#answers.toReads.push({ key, position, exit })
      this.#history.ran(key, { asked, atMs: journal.nowMs, exit, ordinal: machine.ordinal })
    }
    return class extends StateMachine {
      constructor(...[services, , ...rest]: ConstructorParameters<typeof StateMachine>) {
        super(services, (where, defect) => journal.defect(where, defect), ...rest)
      }

      override fork(policy: Policy): LeaderEvaluator {
        return new Evaluator(this, this.isStored ? this.records : new Map(), policy)
      }

      override install(...given: Parameters<StateMachine["install"]>): void {
        super.install(...given)
        installed(this, given[0])
      }

      override query(...asked: Read["asked"]): Read["exit"] {
        const exit = super.query(...asked)
        answered(this, asked, exit)
        return exit
      }
    }
  }

  /** Matches what the clients of actors have heard with the logs. Middleware that runs may change an answer. */
  verdict(): ReadonlyArray<string> {
    const { services, workload } = this.#suite
    const asked = this.calls.all.filter(({ procedure: { procedure, service, transaction } }) => {
      const rpc = services.filter(placementOf).find(({ name }) => name === service)?.rpcs.requests.get(procedure)
      return !transaction && rpc && keysOf(rpc) && (!workload || propsOf(rpc).middlewares.size === 0)
    })
    for (const { procedure } of asked.filter(({ outcome }) => typeof outcome !== "string")) {
      this.#count(answerOf(procedure.service))
    }
    for (const sender of this.whole.crossings) this.#count(messageOf(sender))
    const machine = this.#latest.get(0) ?? violated("the first partition has no batch")
    const reads = this.#answers.toReads.sort((a, b) => a.position - b.position)
    const live = this.#history.judge(this.liveAnswers, machine)
    Object.assign(this.judged, liveChecksOf(this.#suite.followed, live.counts))
    return [...mismatchesOf(machine, asked, this.#answers.toCalls, reads), ...live.wrong].map(({ what }) => what)
  }

  #take(number: number, machine: StateMachine, { services }: WriteSet, writes: Writes): void {
    const { whole } = this
    this.#latest.set(number, machine)
    for (const [write, own] of writes) this.#report(`partition ${number}`, whole.write(write, own, machine))
    const compiled = (name: string) => machine.services.get(name)?.service ?? violated(`the nodes lack "${name}"`)
    for (const { patch, service } of number === 0 ? services : []) {
      if (patch !== undefined && !compiled(service).placement) whole.change(compiled(service), { service, patch })
    }
    const followed = this.#suite.followed.map(({ name }) => [name, whole.stateOf(compiled(name))] as const)
    this.#history.reached(this.journal.position, new Map(followed))
    if (this.#latest.values().some(({ transactions }) => transactions.open.size > 0)) return
    for (const invariant of this.#suite.invariants) {
      const states = invariant.services.map(({ name }) => whole.stateOf(compiled(name)).value)
      this.#report("over all partitions,", problemWith(invariant, states))
      this.#count(checkOf(invariant))
    }
  }

  /** Buckets may lack an owner only from a cut until its source has told the target. */
  #checkSplit(number: number, machine: StateMachine): void {
    const { heldFor = null, split } = { ...partitionOf(machine)?.state }
    if (heldFor !== null && split?.phase === "frozen") {
      this.#stage.violated(`partition ${number} may be cut during a backup`)
    }
    const all = [...this.#latest.values()]
    const cuts = all.flatMap((machine) => partitionOf(machine)?.state.split ?? []).filter(({ phase }) =>
      phase === "sweeping"
    )
    for (let bucket = 0; bucket < buckets; bucket++) {
      const owners = all.filter((one) => contains(rangeOf(one), bucket)).length
      if (owners === 1 || (owners === 0 && cuts.some(({ target, to }) => target.from <= bucket && bucket < to))) {
        continue
      }
      return this.#stage.violated(`bucket ${bucket} has ${owners} owners`)
    }
    const { isSweeping = false, mode } = { ...machine.ownership?.own }
    if (mode === "spare") return
    const rows = machine.services.values().flatMap((one) => writesOf(one.service, storedStateOf(one).stored))
    this.#report(`partition ${number}`, this.whole.compare([...rows], rangeOf(machine), isSweeping))
    this.#count("that each bucket has one owner, and that a split loses and changes no row")
  }

  #report(subject: string, problem: string | undefined): void {
    if (problem !== undefined) this.#stage.violated(`${subject} ${problem}`)
  }

  #count(what: string): void {
    this.judged[what] = (this.judged[what] ?? 0) + 1
  }
}
