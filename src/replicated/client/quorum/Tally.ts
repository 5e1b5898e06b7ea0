/**
 * Merges what the nodes say of one watch into the changes that are true.
 *
 * @module
 */
import type { NodeId } from "../../../model/NodeId.ts"
import { Changed, Watching } from "../../wire/messages.ts"

interface Reported {
  readonly changed: Changed
  readonly text: string
}

/** What a node has said beyond the believed changes. */
interface Account {
  readonly changes: Array<Reported>
  /** Their length in UTF-16 units. */
  length: number
  /** It claims to have sent all changes below this index. */
  next: number
}

/** The most unconfirmed changes of one node, in UTF-16 units. A correct node may send its whole history at once. */
const mostLength = 2 ** 25

/**
 * Believes a change once enough nodes report it as the very next one. It would not be enough that they report it at all:
 * a liar could confirm a later change of one correct node, and so hide the changes before it.
 */
export class Tally {
  /** All changes below this index have been delivered. */
  next: number
  private readonly accounts = new Map<NodeId, Account>()
  private readonly id: number
  private readonly faulty: number

  /** Its responses have this `id`. */
  constructor(id: number, next: number, faulty: number) {
    this.id = id
    this.next = next
    this.faulty = faulty
  }

  /** Notes a response of a node. Returns false if the node has said too much that others do not confirm. */
  note(node: NodeId, response: Changed | Watching): boolean {
    const account = this.accounts.get(node) ?? { changes: [], length: 0, next: this.next }
    this.accounts.set(node, account)
    if (account.length > mostLength) return false
    if (response._tag === "Watching") {
      account.next = Math.max(account.next, response.next)
    } else if (response.index >= Math.max(account.next, this.next)) {
      const { changes, epoch, index } = response
      const text = JSON.stringify([index, epoch, changes])
      account.changes.push({ changed: Changed({ id: this.id, index, epoch, changes }), text })
      account.length += text.length
      account.next = index + 1
    }
    return account.length <= mostLength
  }

  /** Takes the responses that can be believed now. */
  *take(): Generator<Changed | Watching> {
    for (let changed = this.agreed(); changed !== undefined; changed = this.agreed()) {
      this.advance(changed.index + 1)
      yield changed
    }
    // At least one correct node has nothing to report below this index.
    const [next = 0] = Array.from(this.accounts.values(), ({ changes: [first], next }) => first?.changed.index ?? next)
      .sort((one, other) => other - one).slice(this.faulty)
    if (next <= this.next) return
    this.advance(next)
    yield Watching({ id: this.id, next })
  }

  private agreed(): Changed | undefined {
    const firsts = Array.from(this.accounts.values()).flatMap(({ changes: [first] }) => first ?? [])
    return firsts.find(({ text }) => firsts.filter((other) => other.text === text).length > this.faulty)?.changed
  }

  private advance(next: number): void {
    this.next = next
    for (const account of this.accounts.values()) {
      const { changes } = account
      for (let [first] = changes; first !== undefined && first.changed.index < next; [first] = changes) {
        account.length -= first.text.length
        changes.shift()
      }
    }
  }
}
