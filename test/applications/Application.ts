/** An ordinary program with bugs that can be switched on, one at a time. */
import { Effect, Schema } from "effect"
import type { Invariant, Job, ReplicatedClient, ReplicatedService } from "@synod/synod"

/** What its author passes to `main`. */
export interface Program {
  readonly services: ReadonlyArray<ReplicatedService.Any>
  readonly invariants: ReadonlyArray<Invariant.Invariant>
  readonly standIns: ReadonlyArray<Job.StandIn>
}

/** A script that leads to the harm of a bug. It returns whether the users of the program have seen that harm. */
export type Witness = (program: Program) => Effect.Effect<boolean, unknown>

export interface Application<Bug extends string = string> {
  readonly name: string
  /** The correct program, or the one with this bug. */
  program(bug?: Bug): Program
  readonly witnesses: Readonly<Record<Bug, Witness>>
}

/** A procedure cannot run in this state. */
export class Refused extends Schema.TaggedError<Refused>()("Refused", { reason: Schema.String }) {}

export const refuse = (reason: string): Effect.Effect<never, Refused> => Effect.fail(new Refused({ reason }))

/** Only workers know it. So random clients cannot call the actors that stand for other companies. */
export const apiKey = "only-for-workers"

export const checkKey = (given: string): Effect.Effect<void, Refused> =>
  given === apiKey ? Effect.void : refuse("wrong key")

/** The `run` of a job that would act on the outside. */
export const outside = (): Effect.Effect<never, never, ReplicatedClient> => Effect.die("a real worker has run")
