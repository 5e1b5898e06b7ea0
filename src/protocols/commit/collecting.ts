/**
 * How nodes find out which records they may delete. Each initiator numbers its transactions, so a few numbers can say
 * which of them have ended, in place of their records.
 *
 * @module
 */
import { Schema } from "effect"
import { knobs } from "../../internal/knobs.ts"
import * as Address from "../../model/Address.ts"
import { NodeId } from "../../model/NodeId.ts"
import { send } from "../../role/Command.ts"
import * as Message from "../../role/Message.ts"
import * as Role from "../../role/Role.ts"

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

/** All below `next` that are not `open`, as far as one message can say it. `open` must ascend. */
export const endedOf = (next: number, open: ReadonlyArray<number>): Ended => ({
  below: open[knobs.maxListedTransactions] ?? next,
  except: open.slice(0, knobs.maxListedTransactions),
})

/** Whether the transaction with this number is among them. */
export const hasEnded = ({ below, except }: Ended, number: number): boolean =>
  number < below && !except.includes(number)

/** Whether one set is newer than another of the same initiator. These sets only grow. */
export const isNewer = (one: Ended, other: Ended): boolean =>
  one.below - one.except.length > other.below - other.except.length

/** An initiator asks a member to finish transactions whose outcome it knows, and says which have ended everywhere. */
export const Finish = Message.make("Finish", { transactions: Schema.Array(Numbered), ended: Ended })
export type Finish = typeof Finish.Type

/** A member has the outcomes of these transactions on its disk and in its resource. It has `ended` on its disk too. */
export const Finished = Message.make("Finished", { transactions: Schema.Array(Numbered), ended: Ended })
export type Finished = typeof Finished.Type

/** A collector hands the forwarder a message for the collector of a member. */
export const Post = Message.make("Post", { to: NodeId, message: Message.union([Finish, Finished]) })
export type Post = typeof Post.Type

/** Only a role can send to another node. A collector waits for resources, so it is none, and this role sends for it. */
export const Forwarder: Role.Role<object, Post> = Role.make("Courier", {
  receives: [Post],
  sends: [Finish, Finished],
  state: {},
  initial: () => ({}),
  on: {
    *Post(state, { message, to }) {
      yield* send(Address.make(to, "Collector"), message)
      return state
    },
  },
})
