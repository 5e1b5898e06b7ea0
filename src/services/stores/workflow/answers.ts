/**
 * What callers and runners are told about an execution. No answer grows with the number of its steps.
 *
 * @module
 */
import * as Table from "../../../model/Table.ts"
import { find, keyOf, sweptRows } from "../rows.ts"
import { type Execution, keyOfStep, type State, statusOf } from "./Execution.ts"
import type { Held } from "./leases.ts"
import type { Assignment, News, Page, Result } from "./procedures.ts"

export const resultOf = ({ executions }: State, key: string): Result => {
  const execution = find(executions, key)
  if (execution === undefined || statusOf(execution) === undefined) return "unknown"
  const { stage } = execution
  return "result" in stage ? { json: stage.result, isFinal: stage._tag === "Ended" } : "pending"
}

export const newsOf = ({ interruption, stage: { events } }: Held): News => ({ interruption, events })

/** The size of a page. Its length is in UTF-16 units. */
interface Size {
  readonly rows: number
  readonly length: number
}

/** Any one step fits into a page of this size. */
const whole: Size = { rows: sweptRows, length: 8 * 2 ** 20 }

/** The page that comes with an assignment. Most executions have no more. */
const short: Size = { rows: 64, length: 2 ** 16 }

/** The steps of an execution that follow a name, in the order of their keys. */
export const pageOf = ({ steps }: State, execution: string, after?: string, size: Size = whole): Page => {
  const gt = after === undefined ? undefined : keyOfStep({ execution, name: after })
  const page: Array<Page["steps"][number]> = []
  let length = 0
  for (const { json, name } of Table.range(steps, { prefix: keyOf(execution), gt })) {
    length += name.length + json.length
    if (page.length === size.rows || length > size.length) return { steps: page, hasMore: true }
    page.push({ name, json })
  }
  return { steps: page, hasMore: false }
}

export const assignmentOf = (state: State, held: Held): Assignment => {
  const { id, key, payload, stage: { ticket }, trace = null } = held
  return { ticket, key, id, payload, trace, news: newsOf(held), first: pageOf(state, key, undefined, short) }
}

/** The most that the assignment of an execution takes up in an answer. */
export const assignedLength = ({ payload }: Execution): number => payload.length + short.length
