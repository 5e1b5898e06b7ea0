/**
 * What a node and `synod backup --follow` say to each other.
 *
 * @module
 */
import { Schema } from "effect"
import { Identity } from "../../model/Identity.ts"
import { Slot } from "../../model/Slot.ts"
import { extend } from "../../protocols/log/Image.ts"
import { Commands } from "./format.ts"

/** `GET` takes a `Position` in its query, and answers with a `Page`. `POST` takes a `Progress`, and answers with `Noted`. */
export const logPath = "/v1/backup/log"

/** The id of an archive, and the first slot that it lacks. */
export const Position = Schema.Struct({ archive: Schema.String.check(Schema.isPattern(/^[\w-]{1,64}$/)), from: Slot })
export type Position = typeof Position.Type

/** Asks a node to keep the slots that an archive lacks. `untilMs` is the latest moment that it can restore. */
export const Progress = Schema.Struct({ ...Position.fields, untilMs: Schema.Natural, gaps: Schema.Natural })
export type Progress = typeof Progress.Type

/** The node keeps at least the slots from `decided` on. */
export const Noted = Schema.Struct({ decided: Slot })

/** A quorum has confirmed that all that was acknowledged before `timeMs` is in the slots below `end`. */
export const Confirmation = Schema.Struct({ end: Slot, timeMs: Schema.Natural })
export type Confirmation = typeof Confirmation.Type

export const Page = Schema.Struct({
  cluster: Identity,
  /** `null` if the node is cut off, or lags. */
  confirmed: Schema.NullOr(Confirmation),
  sentMs: Schema.Natural,
  /** The checksum of the slot before these, if the node has it. */
  before: Schema.NullOr(Schema.Int),
  /** The next decided slots; `null` if a snapshot has replaced them. */
  slots: Schema.NullOr(Schema.Array(Commands)),
})
export type Page = typeof Page.Type

export const checksumOf = (commands: Commands): number => extend(0, JSON.stringify(commands))
