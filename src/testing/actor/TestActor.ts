/**
 * Actors on one state machine, without a cluster. Nothing runs in the background: whenever the test looks or calls, the
 * machine first goes through the time that has passed, from one due moment to the next.
 *
 * @module
 */
import { Clock, Context, Effect, Layer, Result, Schema, Stream } from "effect"
import * as Rpc from "effect/rpc/Rpc"
import * as RpcGroup from "effect/rpc/RpcGroup"
import { TestClock } from "effect/testing"
import { Current } from "../../actors/Current.ts"
import * as Outbox from "../../actors/Outbox.ts"
import type { State } from "../../actors/Type.ts"
import type { Actor, JobTypes } from "../../actors/types.ts"
import { messageOf } from "../../internal/messageOf.ts"
import { checkOptions } from "../../internal/options.ts"
import { isChangeInPlace } from "../../model/storable/freeze.ts"
import * as Table from "../../model/Table.ts"
import type { Procedure } from "../../replicated/client/calls.ts"
import { refused, type Unavailable } from "../../replicated/client/errors.ts"
import { ReplicatedClient } from "../../replicated/client/ReplicatedClient.ts"
import type { ReplicatedClientService } from "../../replicated/client/ReplicatedClientService.ts"
import { keysOfService, propsOf } from "../../replicated/machine/service/annotations.ts"
import { rememberedMs } from "../../replicated/machine/limits.ts"
import { latest } from "../../replicated/machine/log/ClusterVersion.ts"
import { LeaderEvaluator } from "../../replicated/machine/LeaderEvaluator.ts"
import { compile } from "../../replicated/machine/service/Procedure.ts"
import { watchHandlers } from "../../replicated/machine/service/unrun.ts"
import type { ServiceInstance } from "../../replicated/machine/ServiceInstance.ts"
import { StateMachine } from "../../replicated/machine/StateMachine.ts"
import * as ReplicatedService from "../../replicated/ReplicatedService.ts"
import type * as Wire from "../../replicated/wire/messages.ts"
import { service as transactions } from "../../replicated/wire/transactions.ts"
import type { Services } from "../../serve/services.ts"
import { checkIsNext, enqueued, type EnqueuedJob, type Finish } from "./EnqueuedJob.ts"
import { keysOfRequest } from "./keys.ts"

/** A message that has gone to the actor with this key. */
export type SentMessage<Key, Rpcs extends Rpc.Any> = Rpcs extends Rpc.Any
  ? { readonly key: Key; readonly procedure: Rpcs["_tag"]; readonly payload: Rpc.Payload<Rpcs> }
  : never

/** What a test sees of its actors, besides their answers. */
export interface TestActorService {
  /** All messages so far to actors of a type that is not under test. A dated message counts from its date. */
  readonly sent: <Key, Rpcs extends Rpc.Any>(
    to: Actor<string, Key, Rpcs>,
  ) => Effect.Effect<ReadonlyArray<SentMessage<Key, Rpcs>>>
  /** The jobs that have not ended, the oldest first. Those of one call keep their order only under one `orderBy`. */
  readonly jobs: <Payload, Success, Failure>(
    job: JobTypes<string, Payload, Success, Failure>,
  ) => Effect.Effect<ReadonlyArray<EnqueuedJob<Payload, Success, Failure>>>
  /**
   * Takes the reports of the messages, timers and jobs that have failed or died. Those are not tried again. While a report
   * is not taken, every other step of the test dies, and so does its end.
   */
  readonly failures: Effect.Effect<ReadonlyArray<string>>
}

type Addressed = { readonly key: unknown; readonly payload: unknown }
type Mailbox = Array<Addressed & { readonly procedure: string }>

/** Takes the place of a type of actor, and keeps its messages. */
const standIn = ({ name, rpcs }: ReplicatedService.AnyContract, mailbox: Mailbox): ReplicatedService.Any => {
  const keep = (procedure: string) =>
    function* (state: null, { key, payload }: Addressed) {
      const isMessage = (yield* Current)?._tag === "Delivery"
      if (!isMessage) throw new Error(`a direct call needs its implementation; ${cureOfLack(name)}`)
      mailbox.push({ key, procedure, payload })
      return [state, undefined]
    }
  const answerless = Array.from(
    rpcs.requests.values(),
    (rpc) => Rpc.make(rpc._tag, { payload: propsOf(rpc).payloadSchema }).annotateMerge(rpc.annotations),
  )
  const handlers = Object.fromEntries(answerless.map(({ _tag }) => [_tag, keep(_tag)]))
  const definition: object = { rpcs: RpcGroup.make(...answerless), state: Schema.Null, initial: null, handlers }
  // Each procedure has a handler that fits it.
  return ReplicatedService.make(name, definition as ReplicatedService.Definition<never, null, never>)
}

const cureOfLack = (name: string): string => `add ${name} to the services of TestActor.layer`

const origin = "test"

/** Work that is due this soon gets its moment without a search of the outbox. */
const restMs = 100

/** The services under test, those that they use, and stand-ins for the other actors. */
class Machine extends LeaderEvaluator {
  readonly #actors: ReadonlyArray<string>
  readonly #failures: Array<string>
  /** The ids of all jobs so far, each with its place. */
  readonly #places = new Map<string, number>()
  /** The answers to calls with a key, by that key. */
  readonly #remembered = new Map<string, { readonly exit: Wire.Exit; readonly untilMs: number }>()
  readonly mailboxes: ReadonlyMap<string, Mailbox>

  constructor(tested: Services, run: (effect: Effect.Effect<unknown>) => void) {
    const [all, mailboxes] = [new Map(tested.map((one) => [one.name, one])), new Map<string, Mailbox>()]
    for (const { uses = [] } of all.values()) for (const one of uses) all.set(one.name, all.get(one.name) ?? one)
    for (const contract of [...all.values()].flatMap(({ contracts = [] }) => contracts)) {
      if (all.has(contract.name)) continue
      const mailbox: Mailbox = []
      mailboxes.set(contract.name, mailbox)
      all.set(contract.name, standIn(contract, mailbox))
    }
    const failures: Array<string> = []
    // Any other defect reaches its caller, or stays with its message.
    const onDefect = (where: string, defect: unknown) => {
      if (where.includes(".onDue")) failures.push(`${where} died: ${messageOf(defect)}`)
    }
    const onCopy = (where: string, why: Error) => {
      if (isChangeInPlace(why.cause)) run(Effect.logWarning(`${where} would die in a test cluster: ${why.message}`))
      onDefect(where, why)
    }
    const services = Array.from(all.values(), (one) => compile(one))
    const empty = new StateMachine(services, onDefect, () => {}, onCopy, () => {}, { origin, run })
    super(empty, new Map(), { overrunOf: () => undefined, isDeploying: () => false })
    this.mailboxes = mailboxes
    this.#failures = failures
    this.#actors = tested.filter((one) => keysOfService(one) !== undefined).map(({ name }) => name)
  }

  /** Runs all that is due until a time, each at its own moment. */
  advance(untilMs: number): void {
    const workDue = () => Math.min(...this.services.values().map((service) => this.#workDueOf(service)))
    const dueMs = () => Math.max(this.nowMs, Math.ceil(Math.min(workDue(), this.dateDue)))
    const nowMs = Math.max(this.nowMs, Math.floor(untilMs))
    while (dueMs() <= nowMs) this.#tick(dueMs())
    this.#tick(nowMs)
    this.findJobs()
  }

  /** Runs a procedure. `context` has what its middleware would provide. */
  perform(asked: Procedure, context: Context.Context<never>): Result.Result<Wire.Exit, Unavailable> {
    const { payload, procedure, service } = asked
    const found = this.mailboxes.has(service) ? undefined : this.services.get(service)
    if (found === undefined) throw new Error(`the test has called ${service}.${procedure}; ${cureOfLack(service)}`)
    const provided = found.service.provided.encode(context)
    const keys = keysOfRequest(found.service, { ...asked, provided })
    const known = keys.flatMap((key) => this.#remembered.get(key) ?? []).find(({ untilMs }) => this.nowMs < untilMs)
    if (known !== undefined) return Result.succeed(known.exit)
    const call = { _tag: "Call", session: "", request: 0, settled: 0, service, procedure, payload, provided } as const
    const kept = this.schedule(call, 1)
    if (!("_tag" in kept)) return Result.succeed(this.#remember(keys, kept.exit))
    if (kept._tag === "Unavailable" && kept.code !== undefined) return Result.fail(refused(kept))
    throw new Error(`${service}.${procedure} was refused: ${JSON.stringify(kept)}`)
  }

  takeFailures(): ReadonlyArray<string> {
    return this.#failures.splice(0)
  }

  /** The jobs that have not ended, the oldest first. The outbox keeps no such order, so call this after each call. */
  findJobs(): ReadonlyArray<Outbox.Job> {
    const jobs = this.#actors.flatMap((name) => [...this.outboxOf(name)]).filter(Outbox.isJob)
    const placeOf = ({ id }: Outbox.Job) => this.#places.get(id) ?? this.#places.size
    jobs.sort((a, b) => placeOf(a) - placeOf(b) || a.number - b.number || (a.payload < b.payload ? -1 : 1))
    for (const job of jobs) this.#places.set(job.id, placeOf(job))
    return jobs
  }

  outboxOf(actor: string): Outbox.Outbox {
    // It is the service of an actor.
    return (this.inner.named(actor).value as State).system.outbox
  }

  /** A defect is not remembered. */
  #remember(keys: ReadonlyArray<string>, exit: Wire.Exit): Wire.Exit {
    const untilMs = this.nowMs + rememberedMs
    if (exit._tag !== "Died") { for (const key of keys) this.#remembered.set(key, { exit, untilMs }) }
    return exit
  }

  /** When a service next has work. Its look at a job that waits for a worker is none, and would come every minute. */
  #workDueOf({ dueWork: { due }, service: { name } }: ServiceInstance): number {
    if (due <= this.nowMs + restMs || due === Infinity || !this.#actors.includes(name)) return due
    const entries = [...this.outboxOf(name)]
    const waits = ({ progress }: Outbox.Entry) => progress?.stage._tag === "Ready"
    if (!entries.some((entry) => waits(entry) && entry.dueMs === due)) return due
    return entries.filter((entry) => !waits(entry)).reduce((next, { dueMs }) => Math.min(next, dueMs ?? next), Infinity)
  }

  #tick(nowMs: number): void {
    const { batches } = this
    this.evaluate({ origin, number: batches, seen: batches, nowMs, seed: 1, rules: latest, length: 0, entries: [] })
    if (this.spoiled !== undefined) throw this.spoiled.defect
    for (const service of this.#actors) {
      for (const entry of Table.range(this.outboxOf(service), { index: "faulty" })) {
        this.#failures.push(`${entry.service}.${entry.procedure} from ${service} ${entry.actor}: ${entry.fault?.error}`)
        this.perform({ service, procedure: "_discard", payload: { entry: Outbox.keyOf(entry) } }, Context.empty())
      }
    }
  }
}

/** Runs a step of the test at the present time. Dies if a failure has gone unnoticed. */
const step = <A>(machine: Machine, use: (context: Context.Context<never>) => A): Effect.Effect<A> =>
  Effect.zipWith(failuresOf(machine), Effect.context<never>(), (failures, context) => {
    if (failures.length === 0) return use(context)
    const cure = 'if the test expects that, take it with "failures" of TestActor'
    throw new Error(`a message, a timer or a job has failed; ${cure}\n${failures.join("\n")}`)
  })

const failuresOf = (machine: Machine): Effect.Effect<ReadonlyArray<string>> =>
  Effect.map(Clock.currentTimeMillis, (nowMs) => {
    machine.advance(nowMs)
    return machine.takeFailures()
  })

const clientOf = (machine: Machine): ReplicatedClientService => {
  const lacking = (what: string) => Effect.die(new Error(`TestActor has no ${what}; use a TestCluster`))
  const call = (asked: Procedure) =>
    asked.service === transactions
      ? lacking("transactions")
      : Effect.flatMap(step(machine, (given) => machine.perform(asked, given)), Effect.fromResult)
  return {
    call,
    query: (procedure) => Effect.map(call(procedure), (exit) => ({ _tag: "Answered", id: 0, exit, ageMs: 0 })),
    live: () => Stream.fromEffect(lacking("live queries")),
    watch: () => Stream.fromEffect(lacking("watches")),
    status: Effect.succeed([]),
    outage: Stream.make(undefined),
  }
}

const finishing = (machine: Machine, job: Outbox.Job) => (request: Finish) =>
  step(machine, (context) => {
    checkIsNext(job, machine.findJobs())
    machine.perform({ service: job.service, procedure: "_finish", payload: { ...request } }, context)
  })

const serviceOf = (machine: Machine): TestActorService => ({
  sent: <Key, Rpcs extends Rpc.Any>({ name }: Actor<string, Key, Rpcs>) =>
    step(machine, () => {
      const mailbox: ReadonlyArray<unknown> | undefined = machine.mailboxes.get(name)
      // The Schemas of the contract have decoded them.
      if (mailbox !== undefined) return [...mailbox] as ReadonlyArray<SentMessage<Key, Rpcs>>
      throw new Error(`"${name}" is under test, or in no option "uses"; "sent" is for the other actors that they use`)
    }),
  jobs: (job) =>
    step(
      machine,
      () =>
        machine.findJobs().filter(({ procedure }) => procedure === job.name).map((one) =>
          enqueued(job, one, JSON.parse(one.payload), finishing(machine, one))
        ),
    ),
  failures: failuresOf(machine),
})

const make = Effect.fnUntraced(function* (options: { readonly services: Services }) {
  checkOptions("TestActor.layer", options, { services: "array" }, "all")
  yield* watchHandlers
  const run = Effect.runForkWith(yield* Effect.context<never>())
  const machine = new Machine(options.services, (effect) => void run(effect))
  yield* Effect.addFinalizer(() => step(machine, () => {}))
  return Context.add(Context.make(ReplicatedClient, clientOf(machine)), TestActor, serviceOf(machine))
})

/** Actors without a cluster. */
export class TestActor extends Context.Service<TestActor, TestActorService>()("@synod/synod/testing/TestActor") {
  /**
   * Runs these implementations, and provides their client and a `TestClock`. The client also reaches internal procedures.
   * Neither middleware nor the workers of jobs run: provide to a call what its middleware would.
   */
  static readonly layer = (options: { readonly services: Services }): Layer.Layer<TestActor | ReplicatedClient> =>
    Layer.provideMerge(Layer.effectContext(make(options)), TestClock.layer())
}
