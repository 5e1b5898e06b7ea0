/**
 * Checks what the clients of the bank observed.
 *
 * @module
 */
import { counted } from "../../../internal/counted.ts"
import { BankHistory, type Models } from "../../checking/mod.ts"
import { together, type Verdict } from "../Load.ts"
import { accounts, openingBalance, receiptOf, type Transfer } from "./books.ts"

/** A transfer, and what its client was told. */
export interface Ordered extends Transfer {
  readonly told: "committed" | "failed" | "unknown"
  /** Whether its client went away in the middle. */
  readonly isAbandoned: boolean
}

/** What the stores hold in the end. */
export interface Books {
  readonly balances: Models.Balances
  readonly receipts: ReadonlySet<string>
}

/** Everything that was observed. */
export interface Evidence {
  readonly transfers: ReadonlyArray<Ordered>
  /** The balances that each committed audit has read. */
  readonly audits: BankHistory.BankHistory["reads"]
  /** The transactions that the clusters still list, or why they do not answer. */
  readonly open: ReadonlyArray<string>
  /** The books after the restart of all nodes, or why they could not be read. */
  readonly books: Books | string
}

const total = accounts.length * openingBalance

const holdsUnless = (violations: ReadonlyArray<string>, property: string): Verdict => ({
  holds: violations.length === 0 ? [property] : [],
  violations,
  undecided: [],
})

const undecided = (why: string): Verdict => ({ holds: [], violations: [], undecided: [why] })

const addsUp = (reads: Evidence["audits"], what: string): Verdict =>
  holdsUnless(BankHistory.violations({ total, reads }), `the total is ${total} and no balance is negative in ${what}`)

const describe = ({ amount, from, id, to }: Transfer): string =>
  `transfer ${id} of ${amount} from ${from.name} to ${to.name}`

/** The accounts of a transfer that have its receipt. */
const booked = (transfer: Transfer, { receipts }: Books) =>
  [transfer.from, transfer.to].filter((account) => receipts.has(receiptOf(transfer, account)))

const atomic = (transfers: ReadonlyArray<Ordered>, books: Books): Verdict => {
  const violations = transfers.flatMap((transfer) => {
    const [one, other] = booked(transfer, books)
    if (one === undefined) return transfer.told === "committed" ? [`lost: ${describe(transfer)} was acknowledged`] : []
    if (other === undefined) return [`torn: ${describe(transfer)} reached only ${one.name}`]
    return transfer.told === "failed" ? [`not rolled back: ${describe(transfer)} was reported as failed`] : []
  })
  const count = (told: Ordered["told"]) => transfers.filter((transfer) => transfer.told === told).length
  return holdsUnless(
    violations,
    `acknowledged transfers are there (${count("committed")}), failed ones are not (${count("failed")}), and unknown ` +
      `ones are whole or absent (${count("unknown")})`,
  )
}

/** A lost update or a transfer that ran twice may keep the total, but not every balance. */
const exact = (transfers: ReadonlyArray<Ordered>, books: Books): Verdict => {
  const whole = transfers.filter((transfer) => booked(transfer, books).length === 2)
  const violations = accounts.flatMap(({ name }) => {
    const expected = whole.reduce(
      (sum, { amount, from, to }) => sum + (to.name === name ? amount : from.name === name ? -amount : 0),
      openingBalance,
    )
    const found = books.balances[name]
    return found === expected ? [] : [`balance: ${name} has ${found}, but its transfers leave ${expected}`]
  })
  return holdsUnless(violations, "every balance is the sum of its transfers")
}

const closed = ({ open, transfers }: Evidence): Verdict =>
  holdsUnless(
    open.map((what) => `still open: ${what}`),
    `no transaction stays open; ${
      counted(transfers.filter(({ isAbandoned }) => isAbandoned).length, "client")
    } went away in the middle of one`,
  )

/** Checks the audits, the final books, and that every transaction has ended. */
export const judge = (evidence: Evidence): Verdict => {
  const { audits, books, transfers } = evidence
  const isAcross = ({ from, to, told }: Ordered) => told === "committed" && from.branch !== to.branch
  return together([
    audits.length === 0 ? undecided("no audit committed") : addsUp(audits, counted(audits.length, "audit")),
    ...typeof books === "string" ? [undecided(`the final state could not be read: ${books}`)] : [
      addsUp([{ seenBy: "the last read", balances: books.balances }], "the final state"),
      atomic(transfers, books),
      exact(transfers, books),
    ],
    closed(evidence),
    ...transfers.some(isAcross) ? [] : [undecided("no transfer between the clusters committed")],
  ])
}
