/**
 * Gives errands to a cluster, and keeps those that it has accepted. Each must take effect once, or be listed with a reason.
 *
 * @module
 */
import { Effect, Option, Schedule, Stream } from "effect"
import * as Admin from "../../../actors/admin.ts"
import type { CallError } from "../../../replicated/client/errors.ts"
import type { ReplicatedClient } from "../../../replicated/client/ReplicatedClient.ts"
import { actors, alarms, type Errand, glance, type Trace } from "./program.ts"

/** An actor, or a plain service. */
export type Place =
  | { readonly _tag: "Actor"; readonly type: keyof typeof actors; readonly key: string }
  | { readonly _tag: "Service"; readonly name: keyof typeof alarms }

export type ActorPlace = Extract<Place, { readonly _tag: "Actor" }>

export const flat = (key: string): ActorPlace => ({ _tag: "Actor", type: "Flat", key })

/** Where an errand that begins at this actor leaves its trace. */
export const destinationOf = (from: ActorPlace, { steps }: Errand): ActorPlace => ({
  ...from,
  key: steps.findLast((step) => step._tag === "Send")?.to ?? from.key,
})

/** What must become of an errand, once it is accepted. */
export type Fate = "takes effect" | "takes effect, or is listed" | "may wait"

interface Given {
  readonly errand: Errand
  readonly at: Place
  readonly fate: Fate
}

/** How the accepted errands stand. */
export interface Balance {
  /** Those that have not ended yet. */
  readonly open: ReadonlyArray<string>
  /** Those that have ended in a wrong way. */
  readonly wrong: ReadonlyArray<string>
  readonly listed: number
}

const tracesAt = (at: Place): Effect.Effect<ReadonlyArray<Trace>, CallError, ReplicatedClient> => {
  const look = at._tag === "Actor"
    ? Effect.flatMap(actors[at.type].client, (actor) => actor(at.key).Look(glance))
    : Effect.flatMap(alarms[at.name].client, ({ Look }) => Look(glance))
  return Effect.map(look, ({ traces }) => traces)
}

const entriesIn = Effect.fnUntraced(function* (service: string) {
  const { _messages } = yield* Admin.contractOf(service).client
  return yield* Stream.runCollect(
    Stream.paginate(
      {},
      (paging) =>
        Effect.map(_messages({ ...paging, limit: 250, onlyFaulty: false }), ({ next, rows }) => [
          rows,
          Option.map(next, (after) => ({ after })),
        ]),
    ),
  )
})

/** The reasons that an operator sees, by the ids of errands. One that waits behind a faulty entry has that entry's reason. */
const reasonsIn = Effect.fnUntraced(function* (service: string) {
  const lanes = Map.groupBy(yield* entriesIn(service), ({ actor, kind, lane }) => JSON.stringify([actor, kind, lane]))
  return Array.from(lanes.values()).flatMap((lane) => {
    const reason = lane[0]?.fault?.error
    return reason === undefined ? [] : lane.map(({ payload }) => [/"id":"([^"]+)"/.exec(payload)?.[1], reason] as const)
  })
})

const repeats = ({ steps }: Errand): boolean => steps.some((step) => step._tag === "Timer" && step.repeats)

/** To a node, repeated crashes during one run look as if that run had caused them. */
const blamesCrashes = (reason: string): boolean => /the job was lost \d+ times|its node had ended during/.test(reason)

/** Such a run puts its actor on probation, and the other work of that actor may have to wait for the end of that. */
export const isOnProbation = ({ open }: Balance): boolean => open.some((what) => what.includes("or had ended its node"))

/** The errands of one cluster. */
export class Ledger {
  readonly #accepted: Array<Given> = []
  readonly #hasFaults: boolean

  constructor({ hasFaults } = { hasFaults: false }) {
    this.#hasFaults = hasFaults
  }

  get size(): number {
    return this.#accepted.length
  }

  /** Runs an errand in a call. */
  call(at: ActorPlace, errand: Errand): Effect.Effect<void, CallError, ReplicatedClient> {
    const call = Effect.flatMap(actors[at.type].client, (actor) => actor(at.key)[errand.procedure](errand))
    return Effect.map(call, () => void this.#accepted.push({ errand, at, fate: "takes effect" }))
  }

  /** Has an actor take the first step of each errand, in one call. */
  begin(
    from: ActorPlace,
    errands: ReadonlyArray<Errand>,
    fate: Fate,
  ): Effect.Effect<void, CallError, ReplicatedClient> {
    const call = Effect.flatMap(actors[from.type].client, (actor) => actor(from.key).Begin({ errands }))
    const given = errands.map((errand) => ({ errand, at: destinationOf(from, errand), fate }))
    return Effect.map(call, () => void this.#accepted.push(...given))
  }

  /** Has a plain service run errands as due rows. */
  set(
    name: keyof typeof alarms,
    errands: ReadonlyArray<Errand>,
    afterMs: number,
    fate: Fate,
  ): Effect.Effect<void, CallError, ReplicatedClient> {
    const call = Effect.flatMap(alarms[name].client, ({ Set }) => Set({ errands, afterMs }))
    const given = errands.map((errand): Given => ({ errand, at: { _tag: "Service", name }, fate }))
    return Effect.map(call, () => void this.#accepted.push(...given))
  }

  /** Asks the cluster until no errand is open, or this time is over. */
  drain(withinMs: number): Effect.Effect<Balance, never, ReplicatedClient> {
    const pauses = Schedule.min([Schedule.exponential("1 second", 1.5), Schedule.spaced("10 seconds")])
    const schedule = Schedule.upTo(pauses, { duration: withinMs })
    const balance = Effect.eventually(Effect.delay(this.#balance(), 100))
    return Effect.repeat(balance, { while: ({ open }) => open.length > 0, schedule })
  }

  readonly #balance = Effect.fnUntraced({ self: this }, function* () {
    const given = this.#accepted.filter(({ fate }) => fate !== "may wait")
    const places = new Map(given.map(({ at }) => [JSON.stringify(at), at]))
    const found = yield* Effect.forEach(places.values(), tracesAt, { concurrency: "unbounded" })
    const traces = new Map(found.flat().map((trace) => [trace.id, trace]))
    const reasons = new Map((yield* Effect.forEach(Object.values(actors), ({ name }) => reasonsIn(name))).flat())
    const open: Array<string> = []
    const wrong: Array<string> = []
    let listed = 0
    for (const { errand, errand: { id }, fate } of given) {
      const trace = traces.get(id)
      const reason = trace === undefined ? reasons.get(id) : trace.failure ?? undefined
      if (trace !== undefined && trace.times > 1 && !repeats(errand)) {
        wrong.push(`${id} took effect ${trace.times} times`)
      }
      const isExcused = fate !== "takes effect" || (this.#hasFaults && reason !== undefined && blamesCrashes(reason))
      if (reason !== undefined && !isExcused) open.push(`${id} has not taken effect: ${reason}`)
      else if (reason !== undefined) listed++
      else if (trace === undefined) open.push(`${id} has not taken effect, and is not listed with a reason`)
    }
    return { open, wrong, listed }
  })
}
