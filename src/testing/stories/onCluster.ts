/**
 * Repeats a story on a test cluster, to show that real nodes allow its order.
 *
 * Each message and timer is held back until its step, as a partition or a busy leader would do. The nodes still decide
 * what is due: a message only as the first of its lane, and a timer only at its date. The story's client takes the place of
 * the workers. After each step, the answer, all rows and all waiting work must be as in the story.
 *
 * @module
 */
import { Cause, Clock, Context, Effect, Equal, References, Schedule } from "effect"
import { postponed } from "../../actors/faults.ts"
import { nowOf } from "../../actors/Now.ts"
import type * as Outbox from "../../actors/Outbox.ts"
import { type State, withSystem } from "../../actors/Type.ts"
import { messageOf } from "../../internal/messageOf.ts"
import * as Table from "../../model/Table.ts"
import { ReplicatedClient } from "../../replicated/client/ReplicatedClient.ts"
import { compile } from "../../replicated/machine/service/Procedure.ts"
import { effectOf } from "../../replicated/machine/service/programOf.ts"
import type { Any, Body, Call, Program } from "../../replicated/machine/service/Service.ts"
import { builtIn } from "../../serve/services.ts"
import { bypassed, providing } from "../campaign/services/Suite.ts"
import { TestCluster } from "../cluster/TestCluster.ts"
import * as VirtualClock from "../simulation/VirtualClock.ts"
import { stepInWords } from "./telling/words.ts"
import { Chance, withHandlers } from "./world/Chance.ts"
import { type Contents, contentsIn, contentsOf, textOfRow, type Waiting } from "./world/Contents.ts"
import { isOfActors, isReadOnly } from "./world/requests.ts"
import { finishing, type Rules } from "./world/Rules.ts"
import { pathTo, type Reached, startMs, type World } from "./world/World.ts"

type OnDue = (state: State, entry: Outbox.Entry, call: Call) => Body<readonly [State]>

/** How long an entry is held back at a time. */
const holdMs = 200

/** How long the nodes may take to find an entry due. */
const patience = "10 seconds"

/** What an entry says, without its place and its times on this cluster. */
const textOf = ({ actor, id, kind, lane, payload, procedure, provided }: Outbox.Entry): string =>
  JSON.stringify([actor, kind, lane, procedure, payload, provided, id])

const textsOf = ({ rows, waiting }: Contents) => [...rows.map(textOfRow), ...waiting.map(({ entry }) => textOf(entry))]

/** A state whose entries do not wait for the story's time. */
const dueBy = (state: State, dueMs: number): State => {
  const { outbox } = state.system
  const early = [...outbox].filter((entry) => entry.dueMs !== null && entry.dueMs >= startMs)
  return early.length === 0
    ? state
    : withSystem(state, { outbox: Table.setMany(outbox, early.map((one) => ({ ...one, dueMs }))) })
}

/** Stands between the nodes and the handlers of a program. */
class Director {
  /** The step that is being taken. */
  nowMs = startMs
  readonly chance = new Chance()
  /** The entry that may run next. */
  released: Waiting | undefined
  /** The latest state of each type of actor, as its leader has seen it. */
  readonly states = new Map<string, State>()
  /** The service's time of the run that is under way. It does not follow the date. */
  #serviceMs = 0
  readonly #clock = VirtualClock.make({
    monotonicMs: () => this.nowMs,
    wallMs: () => this.nowMs,
    readyAfter: () => () => {},
  })

  /** The service as the nodes run it. */
  direct(given: Any): Any {
    const service = this.chance.drawnBy(bypassed(given))
    if (!isOfActors(service)) return service
    // It is the service of an actor.
    const { system } = service.onDue as { readonly system: { readonly outbox: OnDue } }
    // Synod's own procedures keep the cluster's time. A read of `_messages` shows the director the state.
    const timed = withHandlers(service, (handle, name) => (state, payload, call) => {
      if (name === "_messages") this.states.set(service.name, state as State)
      if (/^[_~]/.test(name) && !name.startsWith("_resultOf")) return handle(state, payload, call)
      return this.#inStory(call, (then) => handle(state, payload, then) as Body<readonly [State]>)
    })
    const outbox: OnDue = (state, entry, call) => this.#onDue(service.name, system.outbox, state, entry, call)
    return { ...timed, onDue: { system: { ...system, outbox } } }
  }

  *#onDue(type: string, deliver: OnDue, state: State, entry: Outbox.Entry, call: Call): Program<readonly [State]> {
    if (entry.kind === "job") return yield* effectOf(deliver(state, entry, call))
    const { released } = this
    if (released?.from[0] === type && textOf(released.entry) === textOf(entry)) {
      this.released = undefined
      return yield* this.#inStory(call, (then) => deliver(state, entry, then))
    }
    const held = postponed(entry, holdMs, yield* nowOf(call))
    return [withSystem(state, { outbox: Table.set(state.system.outbox, held) })]
  }

  /** Runs a handler at the story's time. What it sends is then due by that time, and must be due by the service's. */
  #inStory(call: Call, handle: (call: Call) => Body<readonly [State]>): Effect.Effect<readonly [State]> {
    return Clock.clockWith((clock) => {
      if (clock !== this.#clock) this.#serviceMs = clock.currentTimeMillisUnsafe()
      const handled = Effect.suspend(() => effectOf(handle({ ...call, dateMs: this.nowMs })))
      const timed = Effect.provideService(handled, Clock.Clock, this.#clock)
      return Effect.map(timed, ([state, ...rest]) => [dueBy(state, this.#serviceMs), ...rest])
    })
  }
}

/** The cluster has done something else than the story. */
class Difference extends Error {}

const until = (isSo: Effect.Effect<boolean, unknown, ReplicatedClient>, otherwise: string) =>
  Effect.repeat(isSo, { until: (is) => is, schedule: Schedule.spaced(holdMs / 4) }).pipe(
    Effect.timeoutOrElse({ duration: patience, orElse: () => Effect.fail(new Difference(otherwise)) }),
  )

/** What the leader holds of a type of actor, after all earlier steps. */
const read = Effect.fnUntraced(function* (director: Director, service: Any) {
  const payload = { limit: 1, onlyFaulty: false }
  yield* (yield* ReplicatedClient).query({ service: service.name, procedure: "_messages", payload }, "linearizable")
  return contentsIn(compile(service), director.states.get(service.name))
})

const take = Effect.fnUntraced(function* (director: Director, { catalog }: Rules, { last: { event, step } }: Reached) {
  const client = yield* ReplicatedClient
  /** The job as the nodes offer it to workers. */
  const offered = Effect.fnUntraced(function* ({ entry: { id, service } }: Waiting) {
    const own = Effect.map(
      Effect.flatMap(Effect.fromNullishOr(catalog.get(service)), (type) => read(director, type)),
      ({ waiting }) => waiting.find(({ entry }) => entry.id === id && entry.progress?.stage._tag === "Ready"),
    )
    yield* until(Effect.map(own, (job) => job !== undefined), "the nodes do not offer that job to a worker")
    return yield* Effect.flatMap(own, Effect.fromNullishOr)
  })
  switch (event._tag) {
    case "Called": {
      const { exit, job, request: { provided, ...request } } = event
      if (job !== undefined && !("isLate" in step)) yield* offered(job)
      const call = providing(request, provided)
      const answer = isReadOnly(catalog, request)
        ? (yield* client.query(call, "linearizable")).exit
        : yield* client.call(call)
      const isSame = exit._tag === "Died" ? answer._tag === "Died" : Equal.equals(answer, exit)
      return isSame ? undefined : yield* Effect.fail(new Difference(`it answers ${JSON.stringify(answer)}`))
    }
    case "Delivered":
      director.released = event.waiting
      return yield* until(Effect.sync(() => director.released === undefined), "it is not due")
    case "Restarted":
      return yield* offered(event.job)
    case "Ended":
      return yield* client.call(finishing(yield* offered(event.job), event.ending))
  }
})

const compare = Effect.fnUntraced(function* (director: Director, { catalog }: Rules, { last, versions }: Reached) {
  for (const [index, version] of versions.entries()) {
    const service = catalog.get(version.service.name)
    if (service === undefined || !isOfActors(service) || version === last.before.versions[index]) continue
    const expected = textsOf(contentsOf(version))
    const found = textsOf(yield* read(director, service))
    if (Equal.equals(expected.toSorted(), found.toSorted())) continue
    const only = (one: ReadonlyArray<string>, other: ReadonlyArray<string>) =>
      one.filter((text) => !other.includes(text))
    return yield* Effect.fail(
      new Difference(`it holds [${only(found, expected)}] in place of [${only(expected, found)}]`),
    )
  }
})

/** How the cluster departs from the story of a world; `undefined` if it does the same. */
export const differenceOnCluster = (rules: Rules, world: World): Effect.Effect<string | undefined> => {
  const director = new Director()
  const own = [...rules.catalog.values()].filter((service) => !builtIn.includes(service))
  const services = own.map((service) => director.direct(service))
  let at: Reached | undefined
  return Effect.gen(function* () {
    let skippedMs = 0
    for (at of pathTo(world)) {
      if (at.nowMs > skippedMs) yield* TestCluster.skip(at.nowMs - skippedMs)
      skippedMs = director.nowMs = at.nowMs
      director.chance.reset(at.last.seed)
      yield* take(director, rules, at)
      yield* compare(director, rules, at)
    }
    return undefined
  }).pipe(
    Effect.provide(TestCluster.layer({ services })),
    Effect.provideContext(Context.make(References.CurrentLoggers, new Set<never>())),
    Effect.catchCause((cause) =>
      Effect.succeed(`${at ? `in step ${at.depth} (${stepInWords(at)}), ` : ""}${messageOf(Cause.squash(cause))}`)
    ),
  )
}
