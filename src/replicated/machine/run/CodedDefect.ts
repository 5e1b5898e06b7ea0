/**
 * The defects that Synod itself gives a run. A client tells them from those of a handler by their codes.
 *
 * @module
 */
import type { DefectCode } from "../../wire/calls.ts"

/** A defect that callers may act on. */
export class CodedDefect extends Error {
  readonly #code: DefectCode

  constructor(code: DefectCode, message: string, options?: ErrorOptions) {
    super(message, options)
    this.#code = code
  }

  /** The code of anything that a run has thrown. */
  static codeOf(defect: unknown): DefectCode {
    return typeof defect === "object" && defect !== null && #code in defect ? defect.#code : "Thrown"
  }
}
