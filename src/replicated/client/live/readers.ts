/**
 * Lets a caller wait for only some of a client's live queries. Both ends are in the context, so they pass any wrapper of the client.
 *
 * @module
 */
import { Context } from "effect"

/** Who reads the live queries that a fiber opens. */
export const Reader: Context.Reference<object | undefined> = Context.Reference<object | undefined>(
  "@synod/synod/live/Reader",
  { defaultValue: () => undefined },
)

/** Says whose queries `caughtUp` waits for. */
export type IsAwaited = (reader: object | undefined) => boolean

export const IsAwaited: Context.Reference<IsAwaited> = Context.Reference<IsAwaited>("@synod/synod/live/IsAwaited", {
  defaultValue: () => () => true,
})
