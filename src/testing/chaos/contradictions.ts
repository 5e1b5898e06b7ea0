/**
 * Checks the keys and revisions in the store's answers. The check of linearizability looks only at values.
 *
 * @module
 */
import type { Entry } from "../../services/keyvalue/mod.ts"
import type { Verdict } from "./Load.ts"

/** What an answer or a watch has said about one write. No two writes have the same value. */
export type Account = Pick<Entry, "value"> & Partial<Entry>

/** Checks that all accounts of a write agree, as far as they overlap. */
export const uncontradicted = (accounts: ReadonlyArray<Account>): Verdict => {
  const said = new Map<string, unknown>()
  const violations = accounts.flatMap(({ value, ...fields }) =>
    Object.entries(fields).flatMap(([field, now]) => {
      const subject = `the ${field} of the write of "${value}"`
      if (!said.has(subject)) said.set(subject, now)
      return said.get(subject) === now ? [] : [`${subject} was reported as ${said.get(subject)} and as ${now}`]
    })
  )
  return { holds: violations.length === 0 ? ["all answers about a write agree"] : [], violations, undecided: [] }
}
