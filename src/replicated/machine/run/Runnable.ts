/**
 * Describes a run of a handler before it begins: whose work it is, and how long it may take.
 *
 * @module
 */
import type { Schema } from "effect"
import type { ActorKey } from "../../../model/ActorKey.ts"
import { ofText } from "../../../model/hash.ts"
import { partAt } from "../../../model/storable/Storable.ts"
import type { Call } from "../Batch.ts"
import type { Obstacle } from "../Obstacle.ts"
import type { Procedure } from "../service/Procedure.ts"
import type { Allowance } from "../service/Service.ts"
import { CodedDefect } from "./CodedDefect.ts"

/** A call, a read or a due row, as the scheduler sees it. */
export interface Runnable {
  /** As in "Room.Post". */
  readonly procedure: string
  /** The actor whose handler runs. A service has none, so there it stands for the client, the query or the row. */
  readonly actor: string
  /** The actor that has sent the message, if it is one. */
  readonly sender?: string | undefined
  /** Names the work that has come with it: the requests of its client, or the rows that were due at the same time. */
  readonly cohort?: string | number | undefined
  /** Whoever has caused its row, if its service knows. */
  readonly origin?: string | undefined
  /** Whether it has come with the runs of many other actors. Its backlog sets this. */
  isInCrowd?: (() => boolean) | undefined
  /** Whether it is a due row, and whether an earlier try of that was stopped. */
  readonly isDue?: boolean
  readonly isRetry?: boolean | undefined
  /** Whether it is a read, and whether that renews the answer of a live query. */
  readonly isRead?: boolean
  readonly isRerun?: boolean
  /** The id of its transaction. */
  readonly transaction?: string | undefined
  /** The payload of a call of a service. An overrun counts against it, because one client may call for many users. */
  readonly payload?: Schema.Json | undefined
  readonly limitMs: number
  /** Whether its procedure has the annotation `Bounded`. */
  readonly isBounded?: boolean | undefined
  readonly allowance?: Allowance | undefined
}

/** Begins the name of a queue, so that a crowd waits apart from the other runs of its procedure. */
export const crowdOf = ({ isInCrowd }: Runnable): string => isInCrowd?.() === true ? "crowd " : ""

export const maxNameLength = 128

/** A node remembers thousands of names, and users choose how long they are. */
export const shortened = (name: string): string => name.length > maxNameLength ? `#${ofText(name)}` : name

/** The name of an actor, given its key as JSON. */
export const nameOfActor = (type: string, key: string): string => `${type}/${key}`

interface Request {
  readonly service: string
  readonly payload: Schema.Json
}

const actorOf = ({ actorKeys, fullName, ownerOf }: Procedure, { payload, service }: Request): string | undefined => {
  if (ownerOf !== undefined) return shortened(`${fullName} ${ownerOf(payload)}`)
  // The Schema of the procedure has accepted the payload.
  return actorKeys && shortened(nameOfActor(service, actorKeys.textOf(partAt(payload, ["key"]) as ActorKey)))
}

/** Like a `Request` of the leader's queue, it must not be a literal. */
class OfCall implements Runnable {
  readonly procedure: string
  readonly actor: string
  readonly cohort: string
  readonly transaction: string | undefined
  readonly payload: Schema.Json | undefined
  readonly limitMs: number
  readonly isBounded: boolean | undefined
  isInCrowd: Runnable["isInCrowd"] = undefined

  constructor(procedure: Procedure, call: Call) {
    const actor = actorOf(procedure, call)
    this.procedure = procedure.fullName
    this.actor = actor ?? call.session
    this.cohort = call.session
    this.transaction = call.transaction?.id
    this.payload = actor === undefined ? call.payload : undefined
    this.limitMs = procedure.timeLimitMs
    this.isBounded = procedure.isBounded
  }
}

/** A call. Those of one session to one service have the same actor, so they keep their order. */
export const ofCall = (procedure: Procedure, call: Call): Runnable => new OfCall(procedure, call)

/** A read. Reads have no order, so a costly one holds up only those of the same procedure. */
export const ofRead = (procedure: Procedure, query: Request, cohort?: number): Runnable => ({
  cohort,
  isRead: true,
  procedure: procedure.fullName,
  actor: `${procedure.fullName} ${actorOf(procedure, query) ?? shortened(JSON.stringify(query.payload))}`,
  limitMs: procedure.timeLimitMs,
  isBounded: procedure.isBounded,
})

/** An entry that runs no handler, such as the opening of a session. */
export const bookkeeping: Runnable = { procedure: "", actor: "", limitMs: Infinity }

/** The defect of a run that its leader has stopped, or whose result it could not store. The next run dies with it at once. */
export class Overrun extends CodedDefect {
  /** Whether the run has had the whole time limit of its procedure. */
  readonly hadFullLimit: boolean
  /** Whether `onOverrun` has been tried, and has failed in the same way. */
  isUnhandled = false

  constructor(message: string, hadFullLimit: boolean, options?: ErrorOptions) {
    super("Overrun", message, options)
    this.hadFullLimit = hadFullLimit
    // The stack would show only the scheduler.
    this.stack = String(this)
  }
}

/** The run was stopped early because others have overrun. It may have no fault of its own, so a call or a read is only refused. */
export class CutShort extends Overrun {
  get obstacle(): Obstacle {
    return { why: this.message, isLasting: true, code: "NoTime" }
  }
}
