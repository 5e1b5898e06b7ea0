/**
 * Why the port for clients refuses a request.
 *
 * @module
 */
import type { Refusal } from "./metrics.ts"

/** The reason for refusing a request. */
export interface Verdict {
  readonly why: Refusal
  readonly status: number
  readonly problem: string
  /** Whether the client showed a wrong token. */
  readonly isGuess?: boolean
}
