/**
 * The body of a refusal by HTTP that has no typed error (RFC 9457, 4.2.1).
 *
 * @module
 */
import { STATUS_CODES } from "node:http"
import type { RejectionCode } from "./messages.ts"

export type BlankProblem = {
  readonly type: "about:blank"
  readonly title: string
  readonly status: number
  readonly detail: string
  readonly code: string
}

/** HTTP has renamed 413 twice, so it gets the code that the replicas have for it. */
const codeOf = (status: number, title: string): string => status === 413 ? "TooLarge" : title.replaceAll(" ", "")

/** Its code is the name of its status, as in "NotFound". Where that does not tell its kind, give the code that the replicas would. */
export const blank = (status: number, detail: string, code?: RejectionCode): BlankProblem => {
  const title = String(STATUS_CODES[status])
  return { type: "about:blank", title, status, detail, code: code ?? codeOf(status, title) }
}
