/**
 * Gives every refusal and defect a code. Nodes send one, except older nodes, and those that must all sign the same answer.
 * Only this file reads their sentences, and those must not change.
 *
 * @module
 */
import { Schema } from "effect"
import { ChangeRefused } from "../../model/Reconfiguration.ts"
import { DefectCode, type Exit } from "./calls.ts"
import { Invalid, RefusalCode, RejectionCode, type Unavailable } from "./messages.ts"
import { noOperator, notOwned, noWriteSets, type RowsRefused } from "./rows.ts"

/** Rejects a request for a fault that has no code of its own. */
export const badRequest = (id: number, problem: string): Invalid => Invalid({ id, problem, code: "BadRequest" })

/** Whether this version knows the code of a refusal. */
export const isRefusalCode: (code: unknown) => code is RefusalCode = Schema.is(RefusalCode)

const isRejectionCode = Schema.is(RejectionCode)
const isDefectCode = Schema.is(DefectCode)

const saysNoProcedure = (problem: string): boolean => problem.includes(' has no procedure "')

const codeInWords = (problem: string): RejectionCode => {
  if (problem.startsWith("there is no service ")) return "NoService"
  if (saysNoProcedure(problem)) return "NoProcedure"
  if (problem.endsWith("may change things: call it")) return "NotReadOnly"
  if (problem.includes(" is internal: ") || problem.endsWith("needs the node's token")) return "Forbidden"
  if (problem.startsWith("the payload ")) return "BadPayload"
  return problem === noOperator || problem === noWriteSets ? "Unsupported" : "BadRequest"
}

/** The code of a rejection. One of a later version counts as none. */
export const codeOfRejection = ({ code, problem, reason }: Omit<Invalid, "id">): RejectionCode => {
  if (isRejectionCode(code)) return code
  if (reason === undefined) return codeInWords(problem)
  return reason === "Token" ? "Forbidden" : reason
}

/** The code of a final refusal. One of a later version counts as none. */
export const codeOfRefusal = ({ code, moved, why }: Pick<Unavailable, "code" | "moved" | "why">): RefusalCode => {
  if (isRefusalCode(code)) return code
  if (moved !== undefined) return "Moved"
  return saysNoProcedure(why) ? "NoProcedure" : "Refused"
}

/** Adds the code that an older node has left out. */
export const withCodeOfChange = (refusal: ChangeRefused): ChangeRefused =>
  refusal.code === undefined && /^there is no protocol "| cannot run \S+\. First give /.test(refusal.problem)
    ? new ChangeRefused({ problem: refusal.problem, code: "NoProtocol" })
    : refusal

/** The code of a defect. One of a later version counts as none. */
export const codeOfDefect = ({ code, defect }: Extract<Exit, { readonly _tag: "Died" }>): DefectCode => {
  if (isDefectCode(code)) return code
  if (/^its answer is \d+ characters of JSON; at most \d+ can be kept$/.test(defect)) return "TooLarge"
  return defect.includes("it was stopped after ") ? "Overrun" : "Thrown"
}

/** Whether a partition has refused a row because another one owns it. */
export const isRowElsewhere = ({ code, problem }: RowsRefused): boolean =>
  code === "Moved" || problem.startsWith(notOwned)
