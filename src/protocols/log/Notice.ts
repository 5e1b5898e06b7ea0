/**
 * An event for the operator.
 *
 * @module
 */
import { Schema } from "effect"
import * as Message from "../../role/Message.ts"

/** A replica has something to say to the operator. A node with views logs it. */
export interface Notice {
  readonly _tag: "Notice"
  readonly text: string
}
export const Notice: Message.Message<Notice> = Message.make("Notice", { text: Schema.String })
