import { Schema } from "effect"
import * as Message from "../../role/Message.ts"

/** A replica tells the operator who leads, and with whom. A node with views logs it, and shows the latest in its status. */
export const Notice = Message.make("Notice", {
  text: Schema.String,
  /** A risk that lasts until the next notice, with its cure. */
  warning: Schema.optionalKey(Schema.String),
})
export type Notice = typeof Notice.Type
