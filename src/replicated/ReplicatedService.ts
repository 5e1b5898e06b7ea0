/**
 * The definition of a replicated service: an RpcGroup, a state, and a handler for each procedure.
 *
 * @module
 */
import { type Effect, type Layer, Schema, type Scope } from "effect"
import type * as Rpc from "effect/rpc/Rpc"
import { checkOptions } from "../internal/options.ts"
import type { ReplicatedClient } from "./client/ReplicatedClient.ts"
import * as TypedClient from "./client/TypedClient.ts"
import * as Local from "./machine/service/Local.ts"
import { programOf } from "./machine/service/programOf.ts"
import type {
  Any,
  Body,
  Call,
  Deadlines,
  Definition,
  DueOutcome,
  Program,
  Programs,
  SingletonRun,
  Using,
  WhenFull,
} from "./machine/service/Service.ts"
import { watch, watched } from "./machine/service/unrun.ts"

export { ReadOnly } from "./machine/service/annotations.ts"
export { inTurns } from "./machine/due/DueRows.ts"
export { dispatch, type Local, reenter } from "./machine/service/Local.ts"
export type * from "./machine/service/Service.ts"
export { unavailable } from "./machine/service/Service.ts"

/** Work that runs on one node at a time, as the option `singletons` of `main` describes it. */
export interface Singletons {
  readonly [name: string]: (
    run: SingletonRun,
  ) => Effect.Effect<unknown, unknown, ReplicatedClient | Scope.Scope>
}

/** The options of a service besides its `Definition`. */
export interface Background {
  /** Work that comes with the service, on every node that has it. Each name must be unique in the program. Default: none. */
  readonly singletons?: Singletons
}

/** The options that the callers of a service need. */
export type Shared = "rpcs" | "changes" | "topics" | "watchMiddleware"

/** What the callers of a service know of it. A web page that imports only this bundles no handler. */
export interface Contract<Rpcs extends Rpc.Any, Change = never, Name extends string = string>
  extends TypedClient.Definition<Rpcs, Change>, TypedClient.Clients<Rpcs, Change> {
  readonly name: Name
  /** Calls the procedures from a handler of a service that lists this in `contracts`. */
  readonly local: Local.Local<Rpcs, Name>
}

/** A replicated service. A `Replica` runs it, and its clients call it. */
export interface ReplicatedService<
  Rpcs extends Rpc.Any,
  State,
  Change = never,
  Name extends string = string,
  Used extends string = never,
> extends
  Required<Pick<Definition<Rpcs, State, Change>, "changes" | "initial" | "rpcs" | "state">>,
  Pick<
    Definition<Rpcs, State, Change, Used>,
    | "migrations"
    | "onDue"
    | "stamp"
    | "gauges"
    | "preflight"
    | "guardRow"
    | "version"
    | "provided"
    | "watchMiddleware"
    | "mayWatch"
    | "open"
    | "contracts"
    | "reentrant"
    | "onlyFlags"
  >,
  Background,
  TypedClient.Clients<Rpcs, Change> {
  /** The name, unique among the services of a log. */
  readonly name: Name
  readonly uses: ReadonlyArray<Any & { readonly name: Used }>
  /** Calls the procedures from a handler of another service, which must list this one in `uses`. */
  readonly local: Local.Local<Rpcs, Name>
  readonly handlers: Programs<Rpcs, State, Change, Used>
  readonly topics: ((change: Change) => ReadonlyArray<string>) | undefined
  readonly deadlines:
    | (Omit<Deadlines<State, Change>, "onDue"> & {
      readonly onDue: (state: State, call: Call) => Program<DueOutcome<State, Change>, never, Using<Used>>
    })
    | undefined
  readonly whenFull: WhenFull<Rpcs>
  /**
   * Adds the implementation of the service's middleware, for a node to run. Each node builds the Layer when it starts.
   * On a deployed node, the middleware may call the cluster through its `ReplicatedClient`.
   */
  readonly provide: (
    middleware: Layer.Layer<Rpc.Middleware<Rpcs>, unknown, ReplicatedClient>,
  ) => ReplicatedService<Rpcs, State, Change, Name, Used>
}

const programsOf = <Rpcs extends Rpc.Any, State, Change, Used extends string>(
  name: string,
  handlers: object,
  rpcs: Any["rpcs"],
): Programs<Rpcs, State, Change, Used> => {
  // Each handler keeps its own types. A missing one is refused when a node starts.
  const byTag = handlers as {
    readonly [tag: string]:
      | ((state: State, payload: unknown, call: Call) => Body<unknown, unknown, unknown>)
      | undefined
  }
  const programs = Array.from(rpcs.requests.keys(), (tag) => {
    const handle = byTag[tag]
    if (handle === undefined) return [tag, undefined]
    const run = (state: State, payload: unknown, call: Call) =>
      watch.users === 0
        ? programOf(handle(state, payload, call))
        : watched(`${name}.${tag}`, () => programOf(handle(state, payload, call)))
    return [tag, run]
  })
  return Object.fromEntries(programs)
}

const hasMiddleware = (rpc: object): boolean =>
  "middlewares" in rpc && rpc.middlewares instanceof Set && rpc.middlewares.size > 0

const forms = {
  rpcs: "object",
  version: "string",
  state: "object",
  initial: "any",
  migrations: "any",
  changes: "object",
  topics: "function",
  uses: "array",
  contracts: "array",
  reentrant: "boolean",
  onlyFlags: "boolean",
  singletons: "object",
  handlers: "any",
  onDue: "any",
  deadlines: "any",
  whenFull: "any",
  stamp: "any",
  gauges: "object",
  preflight: "function",
  guardRow: "function",
  provided: "any",
  watchMiddleware: "array",
  mayWatch: "function",
  open: "boolean",
} as const

/** The forms within those options whose types depend on the service. */
const nestedForms = ({ requests }: Any["rpcs"]) => {
  const perProcedure = Object.fromEntries(Array.from(requests.keys(), (tag) => [tag, "function" as const]))
  return {
    deadlines: { next: "function", onDue: "function", isReplaced: "boolean" },
    stamp: { rows: "object", change: "function", isProvisional: perProcedure },
    whenFull: perProcedure,
  } as const
}

/**
 * Defines a service. It does not compile if a handler fails with an error that its procedure does not declare, calls a
 * service that is not in `uses`, or requires an Effect service that no middleware of its procedure provides.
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
export const make = <
  Rpcs extends Rpc.Any,
  State,
  Change = never,
  Name extends string = string,
  Used extends string = never,
>(
  name: Name,
  definition: Definition<Rpcs, State, Change, Used> & Background,
): ReplicatedService<Rpcs, State, Change, Name, Used> => {
  checkOptions(`the service "${name}"`, definition, forms, ["topics", "watchMiddleware", "mayWatch"])
  const { deadlines, rpcs, stamp, whenFull } = definition
  if ("middleware" in definition && !rpcs.requests.values().some(hasMiddleware)) {
    throw new TypeError(
      `the service "${name}" has no option "middleware": add it to its rpcs, as in rpcs.middleware(Auth)`,
    )
  }
  checkOptions<object>(`the service "${name}"`, { deadlines, stamp, whenFull }, nestedForms(rpcs))
  const whole = { changes: Schema.Never, topics: undefined, uses: [], whenFull: {}, ...definition, name }
  const service: ReplicatedService<Rpcs, State, Change, Name, Used> = {
    ...whole,
    provide: (middleware) => ({ ...service, middleware }),
    ...TypedClient.make(whole),
    local: Local.make<Rpcs, Name>(name, rpcs),
    handlers: programsOf<Rpcs, State, Change, Used>(name, definition.handlers, rpcs),
    deadlines: deadlines && {
      ...deadlines,
      next: (state) => deadlines.next(state),
      onDue: (state, call) => programOf(deadlines.onDue(state, call)),
    },
  }
  return service
}

/** Defines the contract of a service, apart from its handlers. `implement` adds those. */
export const contract = <Rpcs extends Rpc.Any, Change = never, Name extends string = string>(
  name: Name,
  definition: Pick<Definition<Rpcs, unknown, Change>, Shared>,
): Contract<Rpcs, Change, Name> => {
  const { changes, rpcs, topics, watchMiddleware } = forms
  checkOptions(`the contract "${name}"`, definition, { rpcs, changes, topics, watchMiddleware }, "all")
  const whole = { changes: Schema.Never, ...definition, name }
  return { ...whole, ...TypedClient.make(whole), local: Local.make<Rpcs, Name>(name, definition.rpcs) }
}

/** Defines the service behind a contract. It takes all other options of `make`. */
export const implement = <Rpcs extends Rpc.Any, State, Change, Name extends string, Used extends string = never>(
  { changes, name, rpcs, topics, watchMiddleware }: Contract<Rpcs, Change, Name>,
  definition: Omit<Definition<Rpcs, State, NoInfer<Change>, Used>, Shared> & Background,
): ReplicatedService<Rpcs, State, Change, Name, Used> => {
  // The type of `contract` ensures that they are middleware of these procedures.
  const guards = watchMiddleware as Definition<Rpcs, State, Change>["watchMiddleware"]
  return make(name, { ...definition, rpcs, changes, ...topics && { topics }, ...guards && { watchMiddleware: guards } })
}
