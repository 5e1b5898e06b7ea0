/**
 * Makes the service behind a type of actor.
 *
 * @module
 */
import { Context, Effect, Exit, Record, SchemaAST } from "effect"
import * as Rpc from "effect/rpc/Rpc"
import { checkOptions } from "../internal/options.ts"
import type { ActorKey } from "../model/ActorKey.ts"
import * as Table from "../model/Table.ts"
import { Internal, propsOf, ReadOnly } from "../replicated/machine/service/annotations.ts"
import { Placement } from "../replicated/machine/service/Placement.ts"
import { effectOf } from "../replicated/machine/service/programOf.ts"
import type { ProvidedByKey } from "../replicated/machine/service/Service.ts"
import { watch } from "../replicated/machine/service/unrun.ts"
import * as ReplicatedService from "../replicated/ReplicatedService.ts"
import { queueOf } from "../services/stores/queue/ofActors.ts"
import * as Admin from "./admin.ts"
import { addressed, type Contract, contractOf } from "./contract.ts"
import { Current } from "./Current.ts"
import { afterPurges } from "./deletion/finish.ts"
import { guardRow } from "./deletion/guards.ts"
import type { AnyJob } from "./Job.ts"
import { asReplayed, type Ended } from "./jobs/declared.ts"
import * as Queues from "./jobs/queues.ts"
import { noteUser } from "./jobs/Work.ts"
import { guarded, type Handler, type MayReach } from "./mayReach.ts"
import type { Entry } from "./Outbox.ts"
import { onDueOf } from "./onDue.ts"
import { placementOf } from "./placement.ts"
import { isReplayed } from "./replayed.ts"
import * as System from "./system.ts"
import { Turn } from "./Turn.ts"
import { type State, type Storage, Type } from "./Type.ts"
import type { Usable } from "./types.ts"
import * as Unreadable from "./unreadable.ts"
import { watchedSelf } from "./watchedSelf.ts"

type Call = ReplicatedService.Call
type Handle = (payload: unknown, self: unknown) => ReplicatedService.Body<unknown, unknown>
type ByName<A> = { readonly [name: string]: A | undefined }

/** A definition without its types. */
export interface Definition extends Storage, Pick<ReplicatedService.Any, "open" | "version"> {
  readonly uses?: ReadonlyArray<Usable>
  readonly handlers: ByName<Handle>
  readonly onResult?: ByName<Handle>
  readonly mayReach?: MayReach
  readonly whenFull?: ByName<(payload: unknown, full: ReplicatedService.Fullness) => unknown>
}

interface Addressed {
  readonly key: ActorKey
  readonly payload: unknown
}

const forms = {
  state: "any",
  initial: "any",
  tables: "object",
  indexes: "object",
  uses: "array",
  handlers: "object",
  onResult: "object",
  migrations: "array",
  provided: "object",
  whenFull: "object",
  open: "boolean",
  mayReach: "function",
  version: "string",
} as const

const notRun = "it returned an Effect, which has not run; write yield* before it"

/** Runs the handler of an actor as one of its service. */
const handlerOf = (type: Type, handle: Handle, rpc: Rpc.Any, job: AnyJob | undefined): Handler => {
  const isReadOnly = Context.get(rpc.annotations, ReadOnly)
  // Any other Schema refuses an Effect by itself, or means it, as that of an Exit does.
  const takesAnything = SchemaAST.isVoid(propsOf(rpc).successSchema.ast)
  const reread = job?.error && asReplayed(job.error)
  return (state: State, { key, payload }: Addressed, call: Call) =>
    Effect.withFiber((fiber) => {
      const turn = new Turn(type, state, key, call, isReadOnly, fiber.getRef(Current))
      // The procedure for a job's result has this payload.
      const given = reread !== undefined && isReplayed(call) ? reread(payload as Ended) : payload
      const body = Effect.suspend(() =>
        effectOf(handle(given, watch.users === 0 ? turn.self : watchedSelf(turn.self, type.tables)))
      )
      return Effect.map(Effect.provideService(body, Current, turn), (result) => {
        if (takesAnything && Effect.isEffect(result) && !Exit.isExit(result)) throw new Error(notRun)
        return [turn.end(), result]
      })
    })
}

const gaugesOf = (actor: string): ReplicatedService.Gauges<State> => {
  const gauge = (description: string, read: (state: State) => number) => ({
    description,
    read: (state: State) => [[{ actor }, read(state)] as const],
  })
  return {
    ...Queues.gaugesOf(actor),
    synod_actors: gauge("Actors that exist.", ({ actors }) => Table.size(actors)),
    synod_actor_messages: gauge("Messages, timers and jobs that wait.", ({ system }) => Table.size(system.outbox)),
    synod_actor_outgoing_messages: gauge(
      "Messages that wait for other partitions.",
      ({ system }) => Table.size(system.letters),
    ),
    synod_actor_faulty_messages: gauge(
      "Messages, timers and jobs that have failed or are stuck.",
      ({ system }) => Table.count(system.outbox, { index: "faulty" }),
    ),
  }
}

const isJob = (used: Usable): used is AnyJob => used?._tag === "Job"

const resultProcedureOf = ({ keys }: Contract, { name, payload, result }: AnyJob) =>
  addressed(keys, Rpc.make(Admin.resultProcedureOf(name), { payload: { payload, result } }).annotate(Internal, true))

const hasMiddleware = ({ rpcs }: Contract): boolean =>
  rpcs.requests.values().some((rpc) => propsOf(rpc).middlewares.size > 0)

const checkHandlers = (
  { name, rpcs }: Contract,
  { handlers, onResult = {} }: Definition,
  jobs: ReadonlyArray<AnyJob>,
) => {
  const missing = rpcs.requests.keys().find((tag) => typeof handlers?.[tag] !== "function")
  if (missing !== undefined) throw new TypeError(`the actor "${name}" has no handler for "${missing}"; give it one`)
  const namesake = jobs.find((job) =>
    jobs.some(({ name, worker }) => name === job.name && worker.offer !== job.worker.offer)
  )
  if (namesake !== undefined) {
    throw new TypeError(`the actor "${name}" uses two jobs that are named "${namesake.name}"; rename one`)
  }
  const stray = Object.keys(onResult).find((job) => !jobs.some(({ name }) => name === job))
  if (stray === undefined) return
  throw new TypeError(
    `the actor "${name}" takes the results of "${stray}"; check its spelling, or add that job to its option "uses"`,
  )
}

/** Throws if the definition is invalid. */
export const implement = (actor: Usable, definition: Definition): ReplicatedService.Any => {
  const contract = contractOf(actor, "the first argument of Actor.implement")
  const { name } = contract
  if ("unique" in definition) {
    throw new TypeError(
      `the actor "${name}" has the option "unique", but such an index would cross partitions; make the value the key of ` +
        "another actor, and change both in a transaction",
    )
  }
  checkOptions(`the actor "${name}"`, definition, forms, "all")
  const { handlers, migrations = [], onResult = {}, open = false, provided = {}, uses = [], version } = definition
  const jobs = uses.filter(isJob)
  const others = uses.filter((used) => !isJob(used)).map((used) => contractOf(used, `an item in "uses" of "${name}"`))
  checkHandlers(contract, definition, jobs)
  const workers = new Map(jobs.map(({ name, worker }) => [name, worker]))
  const type = new Type(contract, definition, others, workers, Object.keys(onResult))
  for (const worker of workers.values()) noteUser(worker, contract)
  const answered = jobs.filter(({ name }) => type.awaited.has(name))
  const own = contract.rpcs.add(...answered.map((job) => resultProcedureOf(contract, job)))
  const all = { ...handlers, ...Record.mapKeys(onResult, Admin.resultProcedureOf) }
  const wrapped = Array.from(own.requests, ([tag, rpc]) => {
    const handle = all[tag]
    const job = answered.find(({ name }) => Admin.resultProcedureOf(name) === tag)
    const handler = handle && handlerOf(type, handle, rpc, job)
    return [tag, handler && definition.mayReach ? guarded(type, rpc, definition.mayReach, handler) : handler]
  })
  const receivers = {
    actors: new Map([...others, { name, rpcs: own }].map(({ name, rpcs }) => [name, rpcs.requests])),
    jobs: workers,
    migrationsOf: (entry: Entry) => type.migrationsOf(entry),
    mayNeed: (key: string) => hasMiddleware(contract) && !Object.hasOwn(provided, key),
  }
  const service: object = {
    rpcs: own.merge(System.proceduresOf(contract)).annotate(Placement, placementOf(contract, type.receivers)),
    state: type.schema,
    initial: type.empty,
    reentrant: true,
    onlyFlags: true,
    contracts: [contract, ...others],
    uses: jobs.flatMap(({ worker }) => worker.uses),
    singletons: Object.fromEntries(jobs.map(({ name, worker }) => [queueOf(name), worker.run])),
    handlers: { ...Object.fromEntries(wrapped), ...System.handlersOf(type, receivers) },
    onDue: { system: onDueOf(type) },
    whenFull: {
      ...Record.map(
        { ...definition.whenFull },
        (decide) => ({ payload }: Addressed, full: ReplicatedService.Fullness) => decide?.(payload, full),
      ),
      ...System.whenFull,
    },
    mayWatch: () => Effect.succeed(false),
    gauges: gaugesOf(name),
    *preflight(state: State, schemas: ProvidedByKey) {
      yield* Unreadable.describeAll(receivers, schemas, state.system)
      yield* Unreadable.describeHalfSent(state.system)
      yield* Unreadable.describeSteps(receivers, state.system)
      yield* Unreadable.describeCallerless(schemas, state.system)
      yield* Unreadable.describeLacking(schemas, state.system)
      yield* Unreadable.describeAside(receivers, state.system)
    },
    guardRow: (state: State, table: string, key: Table.Key) => guardRow(type, state, table, key),
    migrations: afterPurges(migrations, contract.keys),
    ...{ open, provided, version },
  }
  // The types of `Actor.implement` ensure handlers that match the procedures.
  return ReplicatedService.make(name, service as ReplicatedService.Definition<never, State, never>)
}
