/**
 * The definition of a replicated service: an RpcGroup, a state, and a handler for each procedure.
 *
 * @module
 */
import { Schema } from "effect"
import type * as Rpc from "effect/rpc/Rpc"
import * as TypedClient from "./client/TypedClient.ts"
import type { Deadlines, Definition, WhenFull } from "./machine/Service.ts"

export { ReadOnly } from "./machine/ReadOnly.ts"
export type * from "./machine/Service.ts"

/** A replicated service. A `Replica` runs it, and its clients call it. */
export interface ReplicatedService<Rpcs extends Rpc.Any, State, Change = never>
  extends
    Required<Omit<Definition<Rpcs, State, Change>, "deadlines" | "onDue" | "topics" | "version" | "whenFull">>,
    Pick<Definition<Rpcs, State, Change>, "onDue" | "version">,
    TypedClient.Clients<Rpcs, Change> {
  /** The name, unique among the services of a log. */
  readonly name: string
  readonly topics: ((change: Change) => ReadonlyArray<string>) | undefined
  readonly deadlines: Deadlines<State, Change> | undefined
  readonly whenFull: WhenFull<Rpcs>
}

/**
 * Defines a service. It does not compile if a handler fails with an error that its procedure does not declare, or
 * requires a service.
 *
 * @example
 * ```ts
 * import { ReplicatedService } from "@synod/synod"
 * import { Schema } from "effect"
 * import { Rpc, RpcGroup } from "effect/rpc"
 *
 * const Tickets = ReplicatedService.make("Tickets", {
 *   rpcs: RpcGroup.make(Rpc.make("Draw", { success: Schema.Int })),
 *   state: Schema.Struct({ next: Schema.Int }),
 *   initial: { next: 1 },
 *   handlers: {
 *     *Draw({ next }) {
 *       return [{ next: next + 1 }, next]
 *     },
 *   },
 * })
 * ```
 */
export const make = <Rpcs extends Rpc.Any, State, Change = never>(
  name: string,
  definition: Definition<Rpcs, State, Change>,
): ReplicatedService<Rpcs, State, Change> => {
  const whole = { changes: Schema.Never, topics: undefined, deadlines: undefined, whenFull: {}, ...definition, name }
  return { ...whole, ...TypedClient.make(whole) }
}
