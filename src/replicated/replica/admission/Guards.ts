/**
 * Builds the middleware of a replica's services, and refuses a service that would run without it.
 *
 * @module
 */
import { Context, Effect, Layer, References, Schedule, SchemaAST, Scope, Tracer } from "effect"
import type * as Rpc from "effect/rpc/Rpc"
import type * as RpcMiddleware from "effect/rpc/RpcMiddleware"
import { messageOf } from "../../../internal/messageOf.ts"
import { isKeyOfEffect } from "../../../internal/private/effect.ts"
import * as ThrottledLog from "../../../internal/time/ThrottledLog.ts"
import {
  accessOf,
  Internal,
  isTraced,
  NeedsToken,
  NonTransactional,
  propsOf,
  ReadOnly,
  TimeLimit,
} from "../../machine/service/annotations.ts"
import { ValidUntil } from "../../machine/service/admitting.ts"
import { watchOf } from "../../machine/service/Middleware.ts"
import type * as Service from "../../machine/service/Service.ts"
import { InvalidReplica, type Options } from "../options.ts"

/** Compares the contexts outside and inside middleware. Throws if it has added a service that `provided` lacks. */
type ProvidedCheck = (outside: Context.Context<never>, inside: Context.Context<never>) => void

/** Combinators such as `Effect.fn`, `scoped` and `retry` provide these without being asked. The last is for the node. */
const incidental: ReadonlySet<string> = new Set(
  [Layer.CurrentMemoMap, References.CurrentStackFrame, Schedule.CurrentMetadata, Scope.Scope, Tracer.ParentSpan]
    .map(({ key }) => key).concat(ValidUntil.key),
)

/** Makes the check for a service. Middleware may set Effect's references for its own use, so they only cause a warning. */
const makeProvidedCheck: (service: Service.Any) => Effect.Effect<ProvidedCheck> = Effect.fnUntraced(
  function* ({ name, provided = {} }) {
    const log = yield* ThrottledLog.make
    return (outside, inside) => {
      for (const [key, value] of inside.mapUnsafe) {
        if (Object.is(outside.mapUnsafe.get(key), value) || Object.hasOwn(provided, key) || incidental.has(key)) {
          continue
        }
        if (!isKeyOfEffect(key)) {
          throw new Error(
            `it provides "${key}", which would not reach the handler; list that key in "provided" of service ` +
              `"${name}", with a Schema, or with null if no handler needs it`,
          )
        }
        const warning = `service "${name}": its middleware sets ${key}, which does not reach handlers; set it in the ` +
          `handler, from a service in "provided"`
        log(key, Effect.logWarning(warning), Infinity)
      }
    }
  },
)

/** What runs around a procedure, or around the watches of a service. */
export interface Guard {
  readonly rpc: Rpc.AnyWithProps
  /** The innermost first. */
  readonly middleware: ReadonlyArray<RpcMiddleware.Any>
  /** The services that the middleware runs with. */
  readonly context: Context.Context<never>
  /** Checks what the middleware provides. A watch without `mayWatch` has no handler, so it needs no check. */
  readonly check: ProvidedCheck | undefined
}

/** The guards of a service. A procedure that needs none has none. */
export interface Guards {
  readonly isOpen: boolean
  readonly procedures: ReadonlyMap<string, Guard>
  readonly watch: Guard | undefined
  /** What the service's Layer has built. */
  readonly context: Context.Context<never>
}

const unguarded = (rpc: Rpc.AnyWithProps, isWatch: boolean): string =>
  `it is open to callers without the node's token, but ${
    isWatch ? "its watches have" : `procedure "${rpc._tag}" has`
  } no middleware; add one, which may let everybody in. A group's middleware covers only the procedures added before it`

const unimplemented = (name: string, key: string): string =>
  `its middleware "${key}" has no implementation; give the node ${name}.provide(layer) in place of ${name}, ` +
  `with a Layer such as Layer.succeed(${key}, (effect, { headers }) => …)`

/** Why no node with this context could start, if the service has middleware but no Layer. It builds nothing. */
export const lackOfLayer = (service: Service.Any, context: Context.Context<never>): string | undefined => {
  if (service.middleware !== undefined) return undefined
  const rpcs = [...service.rpcs.requests.values().map(propsOf), watchOf(service)]
  const lacking = rpcs.flatMap(({ middlewares }) => [...middlewares]).find(({ key }) => !context.mapUnsafe.has(key))
  return lacking && `service "${service.name}": ${unimplemented(service.name, lacking.key)}`
}

const guardsOf = Effect.fnUntraced(function* (service: Service.Any, memo: Layer.MemoMap) {
  const { middleware: layer = Layer.empty, name, open: isOpen = false, rpcs } = service
  if (typeof isOpen !== "boolean") return yield* Effect.fail('its option "open" must be true or false')
  // The type of `provide` ensures a Layer. If the node lacks a service that it requires, the build dies.
  const built = Layer.buildWithMemoMap(layer as Layer.Layer<never, unknown>, memo, yield* Effect.scope)
  const context = yield* Effect.mapError(
    Effect.catchDefect(built, Effect.fail),
    (error) => `the Layer of its middleware failed: ${messageOf(error)}`,
  )
  const all = Context.merge(yield* Effect.context<never>(), context)
  const watch = watchOf(service)
  const namesake = rpcs.requests.get(watch._tag)
  if (namesake !== undefined && [...propsOf(namesake).middlewares].some((one) => watch.middlewares.has(one))) {
    return yield* Effect.fail(`its middleware would take procedure "${watch._tag}" for a watch; rename the procedure`)
  }
  const providedCheck = yield* makeProvidedCheck(service)
  const guardOf = Effect.fnUntraced(function* (rpc: Rpc.AnyWithProps) {
    const isExposed = isOpen && accessOf(rpc) === "clients"
    if (isExposed && rpc.middlewares.size === 0) return yield* Effect.fail(unguarded(rpc, rpc === watch))
    const middleware: Array<RpcMiddleware.Any> = []
    for (const { key } of rpc.middlewares) {
      const found = Context.getOrUndefined(all, Context.Service<RpcMiddleware.Any>(key))
      if (typeof found !== "function") return yield* Effect.fail(unimplemented(name, key))
      middleware.push(found)
    }
    const check = rpc === watch && service.mayWatch === undefined ? undefined : providedCheck
    return middleware.length > 0 || isTraced(rpc, "server") ? { rpc, middleware, context, check } : undefined
  })
  const procedures = new Map<string, Guard>()
  for (const [tag, rpc] of rpcs.requests) {
    const guard = yield* guardOf(propsOf(rpc))
    if (guard !== undefined) procedures.set(tag, guard)
  }
  return { isOpen, procedures, watch: yield* guardOf(watch), context }
})

/** Builds the guards of all services, by name. Services with the same Layer share what it builds. */
export const make: (
  options: Pick<Options, "id" | "services">,
) => Effect.Effect<ReadonlyMap<string, Guards>, InvalidReplica, Scope.Scope> = Effect.fnUntraced(
  function* ({ id: node, services }) {
    const memo = yield* Layer.makeMemoMap
    const guards = new Map<string, Guards>()
    for (const service of services) {
      const refuse = (problem: string) => new InvalidReplica({ node, problem: `service "${service.name}": ${problem}` })
      guards.set(service.name, yield* Effect.mapError(guardsOf(service, memo), refuse))
    }
    return guards
  },
)

const ofProcedures = { Internal, NeedsToken, NonTransactional, ReadOnly, TimeLimit }

const misplacedIn = ({ name, rpcs: { annotations = Context.empty() } }: Service.Any): ReadonlyArray<string> =>
  Object.entries(ofProcedures).filter(([, { key }]) => annotations.mapUnsafe.has(key)).map(([annotation]) =>
    `service "${name}": ${annotation} annotates its group, and so none of its procedures; use annotateRpcs in place of ` +
    "annotate"
  )

/** Warns of a procedure's annotation on a whole group, where it has no effect. Released programs may have one there. */
export const warnOfGroups = (services: ReadonlyArray<Service.Any>): Effect.Effect<void> =>
  Effect.forEach(services.flatMap(misplacedIn), (warning) => Effect.logWarning(warning), { discard: true })

/** Warns of open services whose watches pass only the middleware of their procedures, which rarely looks at topics. */
export const warnOfWatches = (services: ReadonlyArray<Service.Any>): Effect.Effect<void> =>
  Effect.forEach(
    services.filter(({ changes, mayWatch, open, watchMiddleware }) =>
      open === true && !SchemaAST.isNever(changes.ast) && (mayWatch ?? watchMiddleware) === undefined
    ),
    ({ name }) =>
      Effect.logWarning(
        `service "${name}": a guest who passes its middleware can watch every topic, since the checks of handlers do not ` +
          'apply to watches. Give the service "topics", and a "mayWatch" or a "watchMiddleware" that checks them. If all ' +
          'changes are public, let "mayWatch" return true',
      ),
    { discard: true },
  )
