/**
 * Checks that transfers between accounts neither make nor lose money.
 *
 * @module
 */
import type { Balances } from "./models.ts"

/** What clients saw of a bank whose only changes are transfers. */
export interface BankHistory {
  /** The sum of all balances at the start. */
  readonly total: number
  /** The reads that covered all accounts. */
  readonly reads: ReadonlyArray<{ readonly seenBy: string; readonly balances: Balances }>
}

/**
 * The violations:
 *
 * - total: the balances of every read add up to the total;
 * - overdraft: no balance is below zero;
 * - unchecked: there is at least one read, since the check would otherwise say nothing.
 */
export const violations = ({ reads, total }: BankHistory): ReadonlyArray<string> => {
  if (reads.length === 0) return ["unchecked: nobody read all accounts"]
  return reads.flatMap(({ balances, seenBy }) => {
    const sum = Object.values(balances).reduce((sum, balance) => sum + balance, 0)
    return [
      ...(sum === total ? [] : [`total: ${seenBy} saw ${sum} instead of ${total}, in ${JSON.stringify(balances)}`]),
      ...Object.entries(balances).filter(([, balance]) => balance < 0)
        .map(([account, balance]) => `overdraft: ${seenBy} saw ${balance} in account ${account}`),
    ]
  })
}
