/**
 * Names the place of one due row in the queue for locks. An older leader finds no service of that name, and only drops the place.
 *
 * @module
 */
import { Option, Schema } from "effect"
import { once } from "../../../internal/memoize.ts"
import { Cursor } from "../../../model/table/Key.ts"
import { DueRow } from "../due/DueRows.ts"
import type { ServiceInstance } from "../ServiceInstance.ts"

/**
 * The most rows that have a place. The others are tried again whenever their blocker has ended. A slow row must then wait for a
 * turn, and might find the next transaction there each time. So slow rows still get a place when quick ones do not.
 */
export const maxWaitingRows = { quick: 256, slow: 4096 } as const

const decoder = once(() =>
  Schema.decodeUnknownOption(
    Schema.fromJsonString(Schema.Tuple([Schema.String, Schema.String, Schema.Literals(["due", "dueDate"]), Cursor])),
  )
)

export const nameOfRow = (service: string, { index, position, table }: DueRow): string =>
  JSON.stringify([service, table.name, index, position])

/** The row with this name, if it is still due at the same time. */
export const findRow = (
  name: string,
  instanceOf: (service: string) => ServiceInstance | undefined,
): { readonly service: ServiceInstance; readonly row: DueRow } | undefined => {
  const parts = decoder()(name)
  if (Option.isNone(parts)) return undefined
  const [serviceName, tableName, index, position] = parts.value
  const service = instanceOf(serviceName)
  const table = service?.dueWork.rows.tables.find(({ name }) => name === tableName)
  if (service === undefined || table === undefined || service.dueWork.isSuspended) return undefined
  const row = new DueRow(table, index, position)
  return service.dueWork.rows.has(row) ? { service, row } : undefined
}
