/**
 * The queries that read and change the members of a cluster. Replicas answer them without the state machine. They are
 * safe to repeat, so they need no session.
 *
 * @module
 */
import { Change, ChangeRefused, Progress, Roster } from "../../model/Reconfiguration.ts"
import * as SchemaCodec from "../../runtime/SchemaCodec.ts"

/** The name that these queries give as their service. */
export const service = "Synod.Members"

/** The procedures: `List` returns a roster, and `Advance` takes a change and returns its progress or a refusal. */
export type Procedure = "List" | "Advance"

export const roster: SchemaCodec.JsonCodec<Roster> = SchemaCodec.make(Roster)
export const change: SchemaCodec.JsonCodec<Change> = SchemaCodec.make(Change)
export const progress: SchemaCodec.JsonCodec<Progress> = SchemaCodec.make(Progress)
export const refusal: SchemaCodec.JsonCodec<ChangeRefused> = SchemaCodec.make(ChangeRefused)
