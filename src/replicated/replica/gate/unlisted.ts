/**
 * Finds services that middleware provides, and that would not reach the handler.
 *
 * @module
 */
import { type Context, Effect, Layer, References, Schedule, Scope, Tracer } from "effect"
import * as ThrottledLog from "../../../internal/time/ThrottledLog.ts"
import type * as Service from "../../machine/Service.ts"

/** Compares the contexts outside and inside middleware. Throws if it has added a service that `provided` lacks. */
export type Check = (outside: Context.Context<never>, inside: Context.Context<never>) => void

/** Combinators such as `Effect.fn`, `scoped` and `retry` provide these without being asked. */
const incidental: ReadonlySet<string> = new Set(
  [Layer.CurrentMemoMap, References.CurrentStackFrame, Schedule.CurrentMetadata, Scope.Scope, Tracer.ParentSpan]
    .map(({ key }) => key),
)

const isOfEffect = (key: string): boolean => /^[~@]?effect\//.test(key)

/** Makes the check for a service. Middleware may set Effect's references for its own use, so they only cause a warning. */
export const make: (service: Service.Any) => Effect.Effect<Check> = Effect.fnUntraced(
  function* ({ name, provided = {} }) {
    const log = yield* ThrottledLog.make
    return (outside, inside) => {
      for (const [key, value] of inside.mapUnsafe) {
        if (Object.is(outside.mapUnsafe.get(key), value) || Object.hasOwn(provided, key) || incidental.has(key)) {
          continue
        }
        if (!isOfEffect(key)) {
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
