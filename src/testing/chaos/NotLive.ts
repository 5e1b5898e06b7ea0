/**
 * Faults that cannot be injected into the processes of a live cluster from outside.
 *
 * @module
 */
import { Effect, Schema } from "effect"
import { Fault, type Schedule } from "../faults/mod.ts"

/** A live cluster cannot have this fault. `why` also says what to do instead. */
export class NotLive extends Schema.TaggedError<NotLive>()("NotLive", { fault: Fault.Fault, why: Schema.String }) {
  override get message(): string {
    return `a live cluster cannot have "${Fault.format(this.fault)}": ${this.why}`
  }
}

const clocks = "all processes share this computer's clocks; simulate it instead"
const aimed = "the steps of a process cannot be seen from outside; simulate it instead"

/** Faults that a live cluster can never have, and why. */
const never: { readonly [Tag in Fault.Fault["_tag"]]?: string } = {
  Drift: clocks,
  Jump: clocks,
  SlowDisk: "slowing a disk down takes a special device; simulate it instead, or pause the node",
  TearWrite: "the middle of a sync cannot be hit from outside; crash the node at any moment, or simulate it instead",
  SkipWrites:
    "a real disk does not skip single writes; simulate it instead, or give the node a twin, which forgets too",
  Replay: aimed,
  CrashOnCue: aimed,
  PartitionOnCue: aimed,
  PauseOnCue: aimed,
  Collide: aimed,
}

/** Whether a live cluster can never have faults of this kind. */
export const isNeverLive = (tag: Fault.Fault["_tag"]): boolean => Object.hasOwn(never, tag)

const whyNot = (fault: Fault.Fault): string | undefined => {
  switch (fault._tag) {
    case "OmitSends":
    case "OmitReceives":
      return fault.likelihood === 1
        ? undefined
        : "TCP delivers either everything or nothing; use likelihood 1, or simulate it instead"
    case "Disturb":
      return fault.loss === 0 && fault.duplication === 0 && fault.reordering === 0
        ? undefined
        : "TCP does not lose, duplicate or reorder data; use only delays, or simulate it instead"
    case "Twin":
      return fault.seenBy === "all"
        ? "a node keeps one connection to each peer; name the peers that see the twin, or simulate it instead"
        : undefined
    default:
      return never[fault._tag]
  }
}

/** Why a live cluster cannot have this fault; `undefined` if it can. */
export const refusal = (fault: Fault.Fault): NotLive | undefined => {
  const why = whyNot(fault)
  return why === undefined ? undefined : new NotLive({ fault, why })
}

/** Fails if a live cluster cannot have one of the schedule's faults. */
export const check = ({ strikes }: Schedule.Schedule): Effect.Effect<void, NotLive> =>
  Effect.forEach(strikes, ({ fault }) => refusal(fault) ?? Effect.void, { discard: true })
