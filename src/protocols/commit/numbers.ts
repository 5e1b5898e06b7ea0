/**
 * Each initiator numbers its transactions. So a few numbers can say which of them have ended, in place of their records.
 *
 * @module
 */
import { Schema } from "effect"

/** A transaction of an initiator. Its name may be used again, but its number never is. */
export const Numbered = Schema.Struct({ name: Schema.String, number: Schema.Natural })
export type Numbered = typeof Numbered.Type

/** The instance of the roles that run a transaction: `shop#4/order-17`. */
export const instanceOf = (initiator: string, { name, number }: Numbered): string => `${initiator}#${number}/${name}`

const numbered = /^([^#/]+)#(\d+)\//

/** The initiator and the number in an instance. Transactions of older versions have no number. */
export const numberOf = (instance: string): { readonly initiator: string; readonly number: number } | undefined => {
  const [, initiator, digits] = numbered.exec(instance) ?? []
  return initiator === undefined ? undefined : { initiator, number: Number(digits) }
}

/** The transaction of an instance, as resources know it: `shop/order-17`. */
export const transactionOf = (instance: string): string => instance.replace(numbered, "$1/")

/** The transactions of one initiator that have ended at all participants: those below `below`, except some. */
export const Ended = Schema.Struct({ below: Schema.Natural, except: Schema.Array(Schema.Natural) })
export type Ended = typeof Ended.Type

/** No transaction has ended. */
export const noneEnded: Ended = { below: 0, except: [] }

/** The most transactions that one message lists. */
export const maxListed = 4096

/** All below `next` that are not `open`, as far as one message can say it. `open` must ascend. */
export const endedOf = (next: number, open: ReadonlyArray<number>): Ended => ({
  below: open[maxListed] ?? next,
  except: open.slice(0, maxListed),
})

/** Whether the transaction with this number is among them. */
export const hasEnded = ({ below, except }: Ended, number: number): boolean =>
  number < below && !except.includes(number)

/** Whether one set is newer than another of the same initiator. These sets only grow. */
export const isNewer = (one: Ended, other: Ended): boolean =>
  one.below - one.except.length > other.below - other.except.length
