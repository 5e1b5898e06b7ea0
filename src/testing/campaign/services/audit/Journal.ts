/**
 * What the state machines of a day have done: the batches that they applied, their answers, and the defects of
 * services.
 *
 * @module
 */
import type { Clock } from "effect"
import { messageOf } from "../../../../internal/messageOf.ts"
import type { Answer, Batch } from "../../../../replicated/machine/Batch.ts"
import type { Compiled } from "../../../../replicated/machine/service/Procedure.ts"
import { StateMachine } from "../../../../replicated/machine/StateMachine.ts"
import type { Exit } from "../../../../replicated/wire/messages.ts"
import type { Choices } from "../../../cluster/choices.ts"
import { type Evaluated, observed } from "../../../cluster/observed.ts"
import { isPlanted, plantedFailure } from "../../../simulation/FaultyRows.ts"
import { RealWorld } from "../../../simulation/SimulationError.ts"
import type { Stage } from "../../Subject.ts"
import { harm } from "./Failure.ts"

const ownFolder = new URL("../../../../", import.meta.url).pathname

const isAuthors = (place: string): boolean =>
  !place.includes(ownFolder) && !/^(node|ext):|[\\/](node_modules|effect[\\/]\d[^\\/]*)[\\/]/.test(place)

/** Synod wraps some errors, so the innermost cause counts. */
const placeOf = (thrown: unknown, depth = 0): string | undefined => {
  if (!(thrown instanceof Error) || depth > 8) return undefined
  const frames = (thrown.stack ?? "").matchAll(/^ +at (?:.*? \()?(.+:\d+:\d+)\)?$/gm)
  return placeOf(thrown.cause, depth + 1) ?? Array.from(frames, ([, place = ""]) => place).find(isAuthors)
}

/** Adds the author's file and line to the words about an error, unless they are unknown or already there. */
export const withPlace = (words: string, thrown: unknown): string => {
  const place = placeOf(thrown)
  return place === undefined || words.includes(place) ? words : `${words}\nIt was thrown at ${place}`
}

/** A batch of the log. */
export interface Applied {
  readonly batch: Batch
  readonly choices: Choices | undefined
  /** When a replica first applied it. */
  readonly atMs: number
  /** The answers of each replica that applied it: to its entries, and then to the calls that had waited for locks. */
  readonly answers: Array<ReadonlyArray<Answer>>
}

/** A read that a replica has answered. */
export interface Read {
  readonly atMs: number
  /** The arguments of `StateMachine.query`, which hold its time and its seed. */
  readonly asked: Parameters<StateMachine["query"]>
  readonly exit: Exit
}

/** The answers to a batch, as the journal keeps them. */
export const withLate = ({ answers, late }: Pick<Evaluated, "answers" | "late">): ReadonlyArray<Answer> =>
  late.length === 0 ? answers : [...answers, ...late.map(([, answer]) => answer)]

export const defectInWords = (where: string, defect: unknown): string =>
  withPlace(`a defect in ${where}: ${messageOf(defect)}${defect instanceof RealWorld ? `. ${harm}` : ""}`, defect)

/** The journal of a day. A position is a number of valid batches. */
export class Journal {
  readonly log: Array<Applied> = []
  /** By the position of the replica that answered. */
  readonly reads = new Map<number, Array<Read>>()
  /** What the nodes run. */
  services: ReadonlyArray<Compiled> = []
  readonly #stage: Stage
  readonly #clock: Clock.Clock
  readonly #faulty = new Set<string>()
  /** How many answers the sessions keep, by position. */
  readonly #kept = new Map<number, number>()
  readonly #explain: (where: string) => boolean
  /** The defects of the read that is running. */
  #pending: Array<readonly [where: string, defect: unknown]> | undefined

  /** `explain` tries to report a defect with the calls that cause it, and returns whether it has. */
  constructor(stage: Stage, clock: Clock.Clock, explain: (where: string) => boolean) {
    this.#explain = explain
    this.#stage = stage
    this.#clock = clock
  }

  /** The highest position that any replica has reached. */
  get position(): number {
    return this.log.length
  }

  /** The time on the day's clock. Those of nodes may be wrong. */
  get nowMs(): number {
    return this.#clock.currentTimeMillisUnsafe()
  }

  /** Fails the day, once for each place. */
  defect(where: string, defect: unknown): void {
    if (this.#faulty.has(where) || isPlanted(defect)) return
    if (this.#pending !== undefined) return void this.#pending.push([where, defect])
    this.#faulty.add(where)
    if (!this.#explain(where)) this.#stage.violated(defectInWords(where, defect), "defect")
  }

  /** Holds back the defects of a read until the journal has it. */
  writing<A>(write: () => A): A {
    const pending: Array<readonly [where: string, defect: unknown]> = []
    this.#pending = pending
    try {
      return write()
    } finally {
      this.#pending = undefined
      for (const [where, defect] of pending) this.defect(where, defect)
    }
  }

  applied(position: number, batch: Batch, answers: ReadonlyArray<Answer>, choices?: Choices): void {
    const first = this.log[position - 1] ??= { batch, choices, atMs: this.nowMs, answers: [] }
    if (first.batch.origin === batch.origin && first.batch.number === batch.number) first.answers.push(answers)
    else this.#stage.violated(`a replica applied another batch than the others, as number ${position} of the log`)
  }

  /** A follower runs no call. So an answer that it has lost would show only if it led when that call is repeated. */
  keeps(position: number, answers: number): void {
    const first = this.#kept.get(position)
    if (first === undefined) this.#kept.set(position, answers)
    else if (first !== answers) {
      this.#stage.violated(
        `applied state: after batch ${position}, two replicas keep ${first} and ${answers} answers for their sessions`,
      )
    }
  }

  answered(position: number, asked: Read["asked"], exit: Exit): void {
    if (!this.reads.has(position)) this.reads.set(position, [])
    this.reads.get(position)?.push({ atMs: this.nowMs, asked, exit })
  }
}

export const writingTo = (journal: Journal): typeof StateMachine =>
  class extends observed(StateMachine, {
    defect: (where, defect) => journal.defect(where, defect),
    installing: (machine, evaluated, install) => {
      install()
      journal.applied(machine.batches, evaluated.batch, withLate(evaluated), evaluated.choices)
      journal.keeps(machine.batches, machine.sessions.image.reduce((sum, { answers }) => sum + answers.length, 0))
      for (const [where, defect] of evaluated.defects) journal.defect(where, defect)
    },
  }) {
    constructor(...parts: ConstructorParameters<typeof StateMachine>) {
      super(...parts)
      journal.services = parts[0]
    }

    override query(...asked: Read["asked"]): Exit {
      return journal.writing(() => {
        const exit = super.query(...asked)
        // Such an answer reaches no client.
        if (this.obstacle?.why.includes(plantedFailure)) return exit
        journal.answered(this.batches, asked, exit)
        return exit
      })
    }
  }
