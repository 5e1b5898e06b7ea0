/**
 * The annotations of procedures: Synod's own, and those of Effect's `Rpc`.
 *
 * @module
 */
import { Context, type Duration, Schema, type SchemaAST } from "effect"
import type * as Rpc from "effect/rpc/Rpc"
import { ParseOptions, TracingEnabled } from "../../../internal/private/effect.ts"
import { type ActorKeys, OfActor } from "../../../model/ActorKey.ts"

/** A procedure with its Schemas and its middleware. Every procedure of an RpcGroup has these properties. */
export const propsOf = (rpc: Rpc.Any): Rpc.AnyWithProps => rpc as Rpc.AnyWithProps

/** The option `defect`, unless it has its default. Its Schema needs no services. */
export const defectSchemaOf = (rpc: Rpc.Any): Schema.Codec<unknown, unknown> | undefined => {
  const { defectSchema } = propsOf(rpc)
  return defectSchema === Schema.Defect() ? undefined : defectSchema as Schema.Codec<unknown, unknown>
}

export const parseOptionsOf = ({ annotations }: Rpc.Any): SchemaAST.ParseOptions | undefined =>
  Context.getOrUndefined(annotations, ParseOptions)

/** Whether the annotation `Rpc.TracingEnabled` asks for a span on this side. Without it there is none. */
export const isTraced = ({ annotations }: Rpc.Any, side: "client" | "server"): boolean => {
  const sides = Context.getOrUndefined(annotations, TracingEnabled)
  return sides === side || sides === "both"
}

/** The attributes of such a span, as Effect names them. */
export const attributesOf = (method: string): Record<string, unknown> => ({
  "rpc.system.name": "effect_rpc",
  "rpc.method": method,
})

/** Marks a procedure that never changes the state. Replicas answer it without an entry in the log. Default: false. */
export const ReadOnly: Context.Reference<boolean> = Context.Reference("@synod/synod/replicated/ReadOnly", {
  defaultValue: () => false,
})

/**
 * Marks a procedure that clients call at once even within `Transaction.run`, and that no rollback undoes. Use it where the
 * caller acts on the answer outside the cluster, or waits for others to react, as with leases. Default: false.
 */
export const NonTransactional: Context.Reference<boolean> = Context.Reference(
  "@synod/synod/replicated/NonTransactional",
  { defaultValue: () => false },
)

/**
 * Marks a procedure that no client can call, with or without a token. Only handlers reach it, and the messages, timers and
 * jobs of actors. Default: false.
 */
export const Internal: Context.Reference<boolean> = Context.Reference("@synod/synod/replicated/Internal", {
  defaultValue: () => false,
})

/** Marks a procedure that only callers with the node's token can call, even if its service is open. Default: false. */
export const NeedsToken: Context.Reference<boolean> = Context.Reference("@synod/synod/replicated/NeedsToken", {
  defaultValue: () => false,
})

/**
 * Marks a procedure that only operators and other nodes can call, and never within a transaction. They can call it even if it is
 * `Internal`.
 */
export const ForOperators: Context.Reference<boolean> = Context.Reference("@synod/synod/replicated/ForOperators", {
  defaultValue: () => false,
})

/** Who may call a procedure: whoever may use its service, only callers with the token, or only handlers. */
export const accessOf = ({ annotations }: Rpc.Any): "clients" | "token" | "handlers" =>
  Context.get(annotations, Internal) ? "handlers" : Context.get(annotations, NeedsToken) ? "token" : "clients"

/** The keys of the actors that have this procedure. Synod's own procedures belong to a whole type, and have none. */
export const keysOf = ({ annotations }: Rpc.Any): ActorKeys | undefined => Context.get(annotations, OfActor)

/** The keys of a service's actors; `undefined` if it is no type of actor. */
export const keysOfService = (
  { rpcs }: { readonly rpcs: { readonly requests: ReadonlyMap<string, Rpc.Any> } },
): ActorKeys | undefined => rpcs.requests.values().map(keysOf).find((keys) => keys !== undefined)

/** Names the owner of a call, given its valid payload as JSON. */
export type OwnerOf = (payload: Schema.Json) => string

/** For calls that one client makes for many owners, and that need no order. Their owners take turns, in place of their clients. */
export const OwnerOf: Context.Reference<OwnerOf | undefined> = Context.Reference<OwnerOf | undefined>(
  "@synod/synod/replicated/OwnerOf",
  { defaultValue: () => undefined },
)

/**
 * Marks a procedure whose requests fail at once while no member can serve its service. Others wait. It is for callers that work
 * for several services, and try again by themselves.
 */
export const FailsFast: Context.Reference<boolean> = Context.Reference("@synod/synod/replicated/FailsFast", {
  defaultValue: () => false,
})

/**
 * Marks a procedure for operators that does a bounded amount of work in each run. If one overruns, the machine was too busy. So the
 * next run gets the whole time limit again, and the defect says to try again.
 */
export const Bounded: Context.Reference<boolean> = Context.Reference("@synod/synod/replicated/Bounded", {
  defaultValue: () => false,
})

/** The limit of due work, and of a procedure without the annotation. */
export const defaultTimeLimitMs = 5000

/**
 * How long the handler of a procedure may run on a deployed node. After that it is stopped, and its call dies. All other
 * calls wait meanwhile. Default: 5 seconds.
 *
 * Watching the time costs some microseconds per batch. `"Infinity"` saves those, for a handler that is sure to be quick.
 */
export const TimeLimit: Context.Reference<Duration.Input> = Context.Reference<Duration.Input>(
  "@synod/synod/replicated/TimeLimit",
  { defaultValue: () => defaultTimeLimitMs },
)
