/**
 * An event for the operator.
 *
 * @module
 */
import { Schema } from "effect"
import * as Message from "../../role/Message.ts"

/** A replica tells the operator who leads, and with whom. A node with views logs it, and shows the latest in its status. */
export interface Notice {
  readonly _tag: "Notice"
  readonly text: string
  /** A risk that lasts until the next notice, with its cure. */
  readonly warning?: string
}
export const Notice: Message.Message<Notice> = Message.make("Notice", {
  text: Schema.String,
  warning: Schema.optionalKey(Schema.String),
})
