/**
 * The work of the healthy actors. It is drawn beforehand and begins at fixed times, so it is the same with and without the
 * neighbour.
 *
 * @module
 */
import { Array as Arr, Cause, Clock, Deferred, Effect, Stream, Struct } from "effect"
import { messageOf } from "../../../internal/messageOf.ts"
import { partAt } from "../../../model/storable/Storable.ts"
import { TableValue } from "../../../model/table/value.ts"
import type { ReplicatedClient } from "../../../replicated/client/ReplicatedClient.ts"
import { StateMachine } from "../../../replicated/machine/StateMachine.ts"
import type { Dice } from "../../faults/Dice.ts"
import { type ActorPlace, destinationOf, type Fate, type Ledger, type Place } from "./Ledger.ts"
import { actors, alarms, errandOf, glance, type Step } from "./program.ts"

/** The kinds of work, and how often each needs the leader, one time after the other. */
export const turnsOf = {
  "call": 1,
  "read": 1,
  /** The call, and the rerun. */
  "live answer": 2,
  "message": 2,
  "relayed message": 3,
  "timer": 2,
  "due row": 2,
  /** The call, the offer to a worker, its claim, its check, its report, and the result. */
  "job": 6,
} as const

/** A piece of healthy work. `atMs` counts from the start of all work. */
export interface Piece {
  readonly id: string
  readonly kind: keyof typeof turnsOf
  readonly atMs: number
  readonly from: ActorPlace
  readonly to: string
  /** The wait of a timer, a due row or a job. */
  readonly afterMs: number
}

/** How a piece has ended. One that has not is missing. */
export type Outcome = { readonly _tag: "Done"; readonly tookMs: number } | {
  readonly _tag: "Failed"
  readonly why: string
}

const keys = ["ann", "bob", "cy"] as const

/** Draws so many pieces, evenly over this time. Two in three belong to actors of the neighbour's type. */
export const drawPieces = (dice: Dice, count: number, forMs: number, watched: ActorPlace): ReadonlyArray<Piece> =>
  Arr.makeBy(count, (number) => {
    const kind = dice.oneOf<Piece["kind"]>("call", ...Struct.keys(turnsOf))
    const from: ActorPlace = { _tag: "Actor", type: dice.oneOf("Flat", "Flat", "House"), key: dice.oneOf(...keys) }
    return {
      id: `${kind} ${number}`,
      kind,
      atMs: Math.floor((number * forMs + dice.below(forMs)) / count),
      from: kind === "live answer" ? watched : from,
      to: dice.oneOf(...keys),
      afterMs: dice.spread(10, 1500),
    }
  })

const stepsOf = ({ afterMs, from, kind, to }: Piece): ReadonlyArray<Step> => {
  if (kind === "timer") return [{ _tag: "Timer", afterMs, repeats: false }]
  if (kind === "job") {
    return [{ _tag: "Job", sleepMs: Math.min(afterMs, 100), runMs: 0, resultLength: 1, endsProcess: false }]
  }
  const receivers = kind === "message" ? [to] : [to, from.key]
  return receivers.map((to) => ({ _tag: "Send", to, afterMs: 0 }))
}

/** It looks into the state, since a query would add its own wait. */
const hasTrace = ({ services }: StateMachine, at: Place, id: string): boolean => {
  const { name } = at._tag === "Actor" ? actors[at.type] : alarms[at.name]
  const traces = partAt(services.get(name)?.value, ["traces"])
  return traces instanceof TableValue && traces.has(at._tag === "Actor" ? [at.key, id] : id)
}

/** The healthy actors of one cluster, and their client. */
export class Residents {
  readonly outcomes = new Map<Piece, Outcome>()
  /** The state machine for the nodes. Work has ended when the first of them has its trace. */
  readonly machine: typeof StateMachine
  readonly #ledger: Ledger
  readonly #fateOfJobs: Fate
  readonly #awaited = new Map<string, { readonly at: Place; readonly seen: Deferred.Deferred<void> }>()
  readonly #unshown = new Map<string, Deferred.Deferred<void>>()

  constructor(ledger: Ledger, fateOfJobs: Fate) {
    this.#ledger = ledger
    this.#fateOfJobs = fateOfJobs
    const awaited = this.#awaited
    this.machine = class extends StateMachine {
      override install(...written: Parameters<StateMachine["install"]>): void {
        super.install(...written)
        for (const [id, { at, seen }] of awaited) {
          if (hasTrace(this, at, id) && awaited.delete(id)) Deferred.doneUnsafe(seen, Effect.void)
        }
      }
    }
  }

  /** Opens the live query, and waits until it and the workers of jobs run. */
  readonly moveIn = Effect.fnUntraced({ self: this }, function* (watched: ActorPlace) {
    const first = { id: "the first job", kind: "job", atMs: 0, from: watched, to: watched.key, afterMs: 0 } as const
    yield* Effect.orDie(this.#perform(first))
    const show = ({ id }: { readonly id: string }) => {
      const shown = this.#unshown.get(id)
      if (shown !== undefined && this.#unshown.delete(id)) Deferred.doneUnsafe(shown, Effect.void)
    }
    const answers = actors[watched.type].live(watched.key).Look(glance)
    yield* Effect.forkScoped(Stream.runForEach(answers, ({ traces }) => Effect.sync(() => traces.forEach(show))))
    yield* Effect.orDie(this.#perform({ ...first, id: "the first live answer", kind: "live answer" }))
  })

  /** Begins each piece at its time. Returns once all have ended. */
  work(pieces: ReadonlyArray<Piece>): Effect.Effect<void, never, ReplicatedClient> {
    const timed = Effect.fnUntraced({ self: this }, function* (piece: Piece) {
      const startMs = yield* Effect.delay(Clock.currentTimeMillis, piece.atMs)
      const outcome = yield* Effect.matchCause(Effect.andThen(this.#perform(piece), Clock.currentTimeMillis), {
        onSuccess: (endMs): Outcome => ({ _tag: "Done", tookMs: endMs - startMs }),
        onFailure: (cause): Outcome => ({ _tag: "Failed", why: messageOf(Cause.squash(cause)) }),
      })
      this.outcomes.set(piece, outcome)
    })
    return Effect.forEach(pieces, timed, { concurrency: "unbounded", discard: true })
  }

  #perform(piece: Piece): Effect.Effect<unknown, unknown, ReplicatedClient> {
    const { afterMs, from, id, kind } = piece
    const seen = Deferred.makeUnsafe<void>()
    switch (kind) {
      case "call":
        return this.#ledger.call(from, errandOf(id))
      case "read":
        return Effect.flatMap(actors[from.type].client, (actor) => actor(from.key).Look(glance))
      case "live answer":
        this.#unshown.set(id, seen)
        return Effect.andThen(this.#ledger.call(from, errandOf(id)), Deferred.await(seen))
      case "due row":
        this.#awaited.set(id, { at: { _tag: "Service", name: "Clocks" }, seen })
        return Effect.andThen(this.#ledger.set("Clocks", [errandOf(id)], afterMs, "takes effect"), Deferred.await(seen))
      default: {
        const errand = errandOf(id, { steps: stepsOf(piece) })
        this.#awaited.set(id, { at: destinationOf(from, errand), seen })
        const fate = kind === "job" ? this.#fateOfJobs : "takes effect"
        return Effect.andThen(this.#ledger.begin(from, [errand], fate), Deferred.await(seen))
      }
    }
  }
}
