/**
 * A program's actors at one moment, and the way by which they came there. A world never changes.
 *
 * @module
 */
import { memoize } from "effect/Function"
import type { Ending } from "../../../actors/jobs/Progress.ts"
import type { Exit } from "../../../replicated/wire/messages.ts"
import type { Call, Step, Story } from "../Step.ts"
import type { Reply } from "./alone.ts"
import { type Contents, contentsOf, type Row, textOfRow, type Waiting } from "./Contents.ts"
import type { Version } from "./Machine.ts"
import type { Admitted } from "./requests.ts"

/** Stories begin in 2030, since a date of 0 could pass for none. */
export const startMs = Date.UTC(2030, 0, 1)

/** No story goes on for longer than two centuries. An outbox could not number its entries much beyond that. */
export const endMs = Date.UTC(2230, 0, 1)

/** How far the latest attempt at a job has come. */
export interface Attempt {
  readonly job: string
  /** Counts from 1. */
  readonly number: number
  /** Set with its first call. */
  readonly beganMs?: number
  /** The answers to its calls so far. */
  readonly answers: ReadonlyArray<Answer>
  /** If its job was cancelled: the date, and how many answers it had by then. */
  readonly cancellation?: { readonly dateMs: number; readonly answers: number }
  /** Whether a recorded call has had another answer than the recorded one. */
  readonly hasDiverged?: boolean
}

/** The answer to a call of a job, and its date. */
export interface Answer extends Reply {
  readonly dateMs: number
}

/** A job that was cancelled while this attempt ran. Its calls and those of its finalizers may still arrive. */
export interface Cancelled {
  readonly job: Waiting
  readonly attempt: Attempt
}

/** The answer to a call with a primary key. */
export interface Remembered {
  readonly exit: Exit
  readonly untilMs: number
}

/** What a step has done. */
export type Event =
  | {
    readonly _tag: "Called"
    readonly request: Admitted
    /** The request in the author's terms. */
    readonly call: Call
    readonly exit: Exit
    /** Whether its key was known, so that no handler ran. */
    readonly isRepeat: boolean
    /** The job that has made the call, if no client has. */
    readonly job?: Waiting
  }
  | { readonly _tag: "Lost"; readonly request: Admitted; readonly call: Call; readonly job: Waiting }
  | { readonly _tag: "Delivered"; readonly waiting: Waiting }
  | { readonly _tag: "Waited" }
  | { readonly _tag: "Restarted"; readonly job: Waiting; readonly attempt: number; readonly hasFailed: boolean }
  | {
    readonly _tag: "Ended"
    readonly job: Waiting
    readonly ending: Ending
    /** Whether it has an answer that its code has not given. */
    readonly isDrawn: boolean
  }

/** What is wrong with a program. */
export interface Problem {
  /** A broken invariant, one that is broken at rest, a handler that dies, or work that never ends. */
  readonly kind: "invariant" | "rest" | "defect" | "endless"
  /** The name of the invariant, or the handler at fault. Problems that agree in this are the same. */
  readonly name: string
  readonly what: string
}

/** The step from one world to the next. */
export interface Move {
  readonly before: World
  readonly step: Step
  readonly event: Event
  /** The seed of the random numbers of its handlers. */
  readonly seed: number
  readonly hasUsedRandom: boolean
}

export interface World {
  readonly seed: number
  readonly versions: ReadonlyArray<Version>
  readonly nowMs: number
  /** How many steps have drawn random numbers, by their actor. So steps at other actors do not change what it draws next. */
  readonly draws: ReadonlyMap<string, number>
  /** By the id of the job. */
  readonly attempts: ReadonlyMap<string, Attempt>
  readonly cancelled: ReadonlyArray<Cancelled>
  readonly remembered: ReadonlyMap<string, Remembered>
  /** How many steps have led here, and the last of them. */
  readonly depth: number
  readonly last?: Move | undefined
  readonly problem?: Problem | undefined
  /** An invariant at rest that it breaks, and why it has not come to rest. */
  readonly doubt?: string | undefined
}

/** A world that a step has led to. */
export type Reached = World & { readonly last: Move }

const isReached = (world: World): world is Reached => world.last !== undefined

/** The world after each step so far, or after each beyond some depth. */
export const pathTo = (world: World, depth = 0): ReadonlyArray<Reached> => {
  const path: Array<Reached> = []
  for (let at = world; isReached(at) && at.depth > depth; at = at.last.before) path.push(at)
  return path.reverse()
}

export const storyOf = (world: World): Story => ({
  seed: world.seed,
  steps: pathTo(world).map(({ last }) => last.step),
})

/** The contents of all services together. */
export const contents: (world: World) => Contents = memoize(({ versions }: World) => {
  const all = versions.map(contentsOf)
  return { rows: all.flatMap(({ rows }) => rows), waiting: all.flatMap(({ waiting }) => waiting) }
})

/** A row before a step, and after it. */
export type Change = readonly [before: Row | undefined, after: Row] | readonly [before: Row, after: undefined]

/** The rows that the last step has added, changed or removed. */
export const changesOf: (world: Reached) => ReadonlyArray<Change> = memoize((world: Reached) => {
  const earlier = new Map(contents(world.last.before).rows.map((row) => [row.id, row]))
  const changes: Array<Change> = []
  for (const row of contents(world).rows) {
    const old = earlier.get(row.id)
    if (old === undefined || (old !== row && textOfRow(old) !== textOfRow(row))) changes.push([old, row])
    earlier.delete(row.id)
  }
  return [...changes, ...earlier.values().map((row): Change => [row, undefined])]
})
