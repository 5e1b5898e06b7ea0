/**
 * The JSON of the requests about members (`control.ts`), and of their answers.
 *
 * @module
 */
import { Change, ChangeRefused, Progress, Roster } from "../../model/Reconfiguration.ts"
import * as SchemaCodec from "../../runtime/SchemaCodec.ts"

export const roster: SchemaCodec.JsonCodec<Roster> = SchemaCodec.make(Roster)
export const change: SchemaCodec.JsonCodec<Change> = SchemaCodec.make(Change)
export const progress: SchemaCodec.JsonCodec<Progress> = SchemaCodec.make(Progress)
export const refusal: SchemaCodec.JsonCodec<ChangeRefused> = SchemaCodec.make(ChangeRefused)
