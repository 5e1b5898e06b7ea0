/**
 * An operator's reads and changes, as further procedures of each service. So sessions, locks, due work and write sets treat
 * them like any other. They are not among the service's own, where handlers and `/v1/services` look.
 *
 * @module
 */
import { Result, type Schema } from "effect"
import { memoize } from "effect/Function"
import { invariant } from "../../../internal/invariant.ts"
import * as SchemaCodec from "../../../runtime/SchemaCodec.ts"
import * as Wire from "../../wire/rows.ts"
import { defaultTimeLimitMs } from "../service/annotations.ts"
import { faultOf } from "../codec/Codec.ts"
import type { Procedure } from "../service/Procedure.ts"
import type { Call } from "../service/Service.ts"
import type { ServiceInstance } from "../ServiceInstance.ts"
import { StoredState } from "../stored/StoredState.ts"
import { type Change, check, locate, put, remove, write } from "./changing.ts"
import { tablesOf } from "./NamedTable.ts"
import { get, infoOf, list, type Opened, restOf, Stopwatch } from "./reading.ts"

/** Returns the next state and the answer, or throws a `RowsRefused`. */
type Handle<Payload, Success> = (
  instance: ServiceInstance,
  state: unknown,
  payload: Payload,
  call: Call,
  nowMs: () => number,
) => readonly [unknown, Success]

interface OfTable {
  readonly table: string
}

const storedIn = ({ state }: ServiceInstance): StoredState => {
  invariant(state instanceof StoredState, "an operator has reached a state that is not stored")
  return state
}

const tablesIn = (instance: ServiceInstance, state: unknown, { partition: own }: Call): ReadonlyArray<Opened> =>
  tablesOf(instance.service).flatMap((named) => {
    const { guardRow, placement } = instance.service
    const table = named.in(state)
    const guard: Opened["guard"] = (key) => guardRow?.(state, named.place, key)
    const share = own && placement && { own, placement }
    return table === undefined ? [] : [{ named, table, share, guard, reader: storedIn(instance).reader }]
  })

const open = (instance: ServiceInstance, state: unknown, { table }: OfTable, call: Call): Opened => {
  const opened = tablesIn(instance, state, call).find(({ named }) => named.name === table)
  if (opened !== undefined) return opened
  const problem = `the state of ${instance.service.name} has no table "${table}" now: see synod tables`
  throw new Wire.RowsRefused({ reason: "NotFound", problem })
}

const reading = <Payload, Success>(
  read: (opened: Opened, payload: Payload, nowMs: () => number) => Success,
): Handle<Payload & OfTable, Success> =>
(instance, state, payload, call, nowMs) => [state, read(open(instance, state, payload, call), payload, nowMs)]

/** The Schema of the state may have checks of its own. If one fails, that is no defect of the service. */
const changing = <Payload, Success>(
  change: (opened: Opened, payload: Payload) => Change<Success>,
): Handle<Payload & OfTable, Success> =>
(instance, state, payload, call) => {
  const opened = open(instance, state, payload, call)
  const [table, answer] = change(opened, payload)
  if (table === opened.table) return [state, answer]
  const { name, validateAndFreeze } = instance.service
  const next = Result.try(() => validateAndFreeze(opened.named.replacedIn(state, table), state))
  if (Result.isSuccess(next)) return [next.success, answer]
  const problem = `${name} refuses the result, and nothing has changed: ${faultOf(next.failure)}`
  throw new Wire.RowsRefused({ reason: "Conflict", problem })
}

const codecOf = memoize((schema: Schema.Codec<unknown, unknown>) => SchemaCodec.make(schema))

const implement = <Payload, Success>(
  { isReadOnly, name, payload, success }: Wire.Procedure<Payload, Success>,
  handle: NoInfer<Handle<Payload, Success>>,
): readonly [string, (instance: ServiceInstance) => Procedure] => [name, (instance) => ({
  fullName: `${instance.service.name}.${name}`,
  isReadOnly,
  access: "token",
  timeLimitMs: defaultTimeLimitMs,
  payload: codecOf(payload),
  success: codecOf(success),
  error: codecOf(Wire.RowsRefused),
  schema: success,
  payloadAst: payload.ast,
  hasQuickPayload: () => true,
  defect: () => undefined,
  // A full node must let an operator make room.
  whenFull: name === Wire.procedures.delete.name ? () => undefined : undefined,
  *handle(state, decoded, call) {
    try {
      // The codec above has decoded it.
      return handle(instance, state, decoded as Payload, call, yield* Stopwatch)
    } catch (error) {
      if (error instanceof Wire.RowsRefused) return yield* error
      throw error
    }
  },
})]

const all = new Map([
  implement(Wire.procedures.tables, (instance, state, _, call) => [state, tablesIn(instance, state, call).map(infoOf)]),
  implement(
    Wire.procedures.state,
    (instance, state) => [state, restOf(storedIn(instance), tablesOf(instance.service))],
  ),
  implement(Wire.procedures.describe, reading((opened) => ({ ...infoOf(opened), schema: opened.named.schema }))),
  implement(Wire.procedures.list, reading(list)),
  implement(Wire.procedures.get, reading(get)),
  implement(Wire.procedures.locate, reading(locate)),
  implement(Wire.procedures.check, reading(check)),
  implement(Wire.procedures.put, changing(put)),
  implement(Wire.procedures.delete, changing(remove)),
  implement(Wire.procedures.write, changing(write)),
])

/** The operator's procedure of this name. A log of commands has none, since every replica would have to run it for ever. */
export const procedureOfOperator = (instance: ServiceInstance, name: string): Procedure | undefined =>
  instance.state instanceof StoredState ? all.get(name)?.(instance) : undefined
