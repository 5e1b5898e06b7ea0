/**
 * The evaluator of a leader, which does one thing at a time and can go back to any earlier state. The work of actors is
 * never due by itself here.
 *
 * @module
 */
import * as Outbox from "../../../actors/Outbox.ts"
import { violated } from "../../../internal/invariant.ts"
import type { Call } from "../../../replicated/machine/Batch.ts"
import { DueRow } from "../../../replicated/machine/due/DueRows.ts"
import type { Pace, Run } from "../../../replicated/machine/Evaluator.ts"
import { LeaderEvaluator } from "../../../replicated/machine/LeaderEvaluator.ts"
import { latest } from "../../../replicated/machine/log/ClusterVersion.ts"
import type { Frame } from "../../../replicated/machine/run/Frame.ts"
import { keysOfService } from "../../../replicated/machine/service/annotations.ts"
import { compile, type Compiled } from "../../../replicated/machine/service/Procedure.ts"
import type { ServiceInstance } from "../../../replicated/machine/ServiceInstance.ts"
import { StateMachine } from "../../../replicated/machine/StateMachine.ts"
import type { State } from "../../../replicated/machine/stored/State.ts"
import type { Exit } from "../../../replicated/wire/messages.ts"
import type { Services } from "../../../serve/services.ts"

/** A call as the log would hold it. */
export type Request = Pick<Call, "service" | "procedure" | "payload" | "provided">

/** One version of a service. */
export interface Version {
  readonly service: Compiled
  readonly state: State
  readonly nextIndex: number
}

/** A bug of a handler, and the handler's name. */
export type Defect = readonly [where: string, defect: unknown]

/** The rest of a pace is about locks and slices, which do not occur here. */
const unhurried: Omit<Pace, "hasRows" | "nextRow"> = {
  order: (services) => services,
  maxRows: () => Infinity,
  takes: () => true,
  begin: () => {},
  resumesRow: () => true,
  freeRows: () => false,
  sweepsAgain: () => false,
  finish: () => {},
  resumes: () => true,
  left: () => {},
  beganMsOf: () => undefined,
  isForSlowRow: () => false,
}

export class Machine extends LeaderEvaluator {
  readonly #defects: Array<Defect>
  readonly #instances: ReadonlyArray<ServiceInstance>
  /** The entry that is to run next, and the type of its sender. */
  #chosen: readonly [ServiceInstance, DueRow] | undefined

  readonly #pace: Pace = {
    ...unhurried,
    hasRows: (service) => this.#chosen?.[0] === service,
    nextRow: (service) => {
      if (!service.dueWork.isSuspended) return service.dueWork.rows.firstAt(this)
      const [owner, row] = this.#chosen ?? []
      if (owner !== service) return undefined
      this.#chosen = undefined
      return row
    },
  }

  constructor(services: Services) {
    const defects: Array<Defect> = []
    const onDefect = (...defect: Defect) => void defects.push(defect)
    const empty = new StateMachine(services.map((one) => compile(one)), onDefect, () => {}, onDefect)
    super(empty, new Map(), { overrunOf: () => undefined, isDeploying: () => false })
    this.#defects = defects
    this.#instances = [...this.services.values()]
    for (const service of services) {
      const instance = this.inner.named(service.name)
      instance.use()
      instance.dueWork.isSuspended = keysOfService(service) !== undefined
    }
  }

  /** The present version of each service. Those that are as in `known` are the same objects. */
  versions(known: ReadonlyArray<Version> = []): ReadonlyArray<Version> {
    return this.#instances.map(({ nextIndex, service, state }, index) => {
      const last = known[index]
      return last?.state === state && last.nextIndex === nextIndex ? last : { service, state, nextIndex }
    })
  }

  /** Goes to these versions, and then lets time pass until `nowMs`. */
  restore(versions: ReadonlyArray<Version>, nowMs: number): void {
    for (const { nextIndex, service: { name }, state } of versions) {
      const instance = this.inner.named(name)
      instance.become(state)
      instance.nextIndex = nextIndex
    }
    this.nowMs = nowMs
    this.#tick()
  }

  /** Returns `undefined` if the call is refused before its handler, or for lack of room. */
  call(request: Request): Exit | undefined {
    const kept = this.schedule({ _tag: "Call", session: "", request: 0, settled: 0, ...request }, 1)
    return "_tag" in kept ? undefined : kept.exit
  }

  /** Runs an entry in the outbox of a type of actor. */
  deliver(type: string, entry: Outbox.Entry): void {
    const service = this.inner.named(type)
    const table = service.dueWork.rows.tables.find(({ path }) => path.at(-1) === "outbox")
    const position = [this.nowMs, Outbox.keyOf(entry)] as const
    this.#chosen = [service, new DueRow(table ?? violated(`${type} has no outbox`), "due", position)]
    this.active.add(service)
    this.#tick()
  }

  /** The first defect since the last look. */
  takeDefect(): Defect | undefined {
    const [first] = this.#defects.splice(0)
    // A row that has died would be skipped in other states too.
    if (first !== undefined) { for (const { dueWork } of this.#instances) dueWork.resume() }
    return first
  }

  // No log follows this evaluator, so it keeps no account of its runs.

  protected override begin(_: Run, frame: Frame<ServiceInstance>): Frame<ServiceInstance> {
    return frame
  }

  protected override takeWrites(): ReadonlyArray<never> {
    return []
  }

  #tick(): void {
    const { batches, nowMs } = this
    const head = { origin: "search", number: batches, seen: batches, nowMs, seed: 1, rules: latest, length: 0 }
    this.evaluate({ ...head, entries: [] }, this.#pace)
  }
}
