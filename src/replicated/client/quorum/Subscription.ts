/**
 * A watch at all nodes, from a position on which they have agreed in the log.
 *
 * @module
 */
import type { NodeId } from "../../../model/NodeId.ts"
import { decodeResponses } from "../../wire/frames.ts"
import { Changed, type Invalid, type Response, Unavailable, Unwatch, Watch, Watching } from "../../wire/messages.ts"
import { statements } from "../../wire/signed.ts"
import { quorumOf, type Signatories } from "../../wire/Signatories.ts"
import { maxUnconfirmedLength } from "../limits.ts"
import type { Link } from "../Link.ts"
import type { ReplicaLinks } from "./ReplicaLinks.ts"

interface Dependencies {
  readonly replicas: ReplicaLinks
  readonly signatories: Signatories
  /** Makes a text that no other watch has. */
  readonly nonce: () => string
  readonly respond: (response: Response) => void
}

/** A watch that is under way. If too many nodes end it, it asks its client to begin again, so that the log says why. */
export class Subscription {
  private readonly watch: Watch
  private readonly tally: Tally
  private readonly polls = new Map<Link, () => void>()
  /** The links whose nodes have ended the watch. */
  private readonly ended = new Set<Link>()
  /** What the nodes have said that have ended it at changes that are too large. */
  private readonly rejections = new Map<NodeId, string>()
  private isClosed = false
  private readonly with: Dependencies

  /** The changes below `next` need not be sent. */
  constructor(watch: Watch, next: number, dependencies: Dependencies) {
    this.watch = watch
    this.with = dependencies
    this.tally = new Tally(watch.id, next, quorumOf(dependencies.signatories))
  }

  /** Watches at a link that is open. */
  opened(link: Link): void {
    if (this.isClosed) return
    const { service, topics } = this.watch
    const watch = Watch({ id: 0, service, from: this.tally.next, topics, nonce: this.with.nonce() })
    this.ended.delete(link)
    this.polls.get(link)?.()
    this.polls.set(
      link,
      this.with.replicas.ask(link, {
        request: (id) => ({ ...watch, id }),
        cancellation: (id) => Unwatch({ id }),
        statement: (digest, count) => statements.changes(watch, count, digest),
        matters: () => !this.isClosed,
        hear: (node, text) => this.hear(link, node, text),
        fail: () => this.drop(link),
      }),
    )
  }

  close(): void {
    this.isClosed = true
    for (const end of this.polls.values()) end()
  }

  private hear(link: Link, node: NodeId, text: string): void {
    const responses = decodeResponses(text)
    const goesOn = typeof responses !== "string" &&
      responses.every((one) => (one._tag === "Changed" || one._tag === "Watching") && this.tally.note(node, one))
    for (const response of this.tally.take()) if (!this.isClosed) this.with.respond(response)
    if (goesOn) return
    const last = typeof responses === "string" ? undefined : responses.at(-1)
    if (last?._tag === "Invalid" && last.code === "TooLarge") this.noteTooLarge(link, node, last)
    else this.drop(link)
  }

  /** It takes a quorum, so that the changes before those have been confirmed. */
  private noteTooLarge(link: Link, node: NodeId, rejection: Invalid): void {
    this.polls.get(link)?.()
    this.rejections.set(node, rejection.problem)
    const alike = [...this.rejections.values()].filter((problem) => problem === rejection.problem)
    if (alike.length < quorumOf(this.with.signatories) || this.isClosed) return this.restartIfTooFew()
    this.with.respond({ ...rejection, id: this.watch.id })
  }

  private drop(link: Link): void {
    this.polls.get(link)?.()
    this.ended.add(link)
    this.restartIfTooFew()
  }

  private restartIfTooFew(): void {
    const { ended, isClosed, rejections } = this
    if (isClosed || ended.size === 0 || ended.size + rejections.size <= this.with.signatories.faulty) return
    this.with.respond(Unavailable({ id: this.watch.id, why: "too many nodes have ended the watch" }))
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// Merges what the nodes say of one watch into the changes that are true.

interface Reported {
  readonly changed: Changed
  readonly text: string
}

/** What a node has said beyond the believed changes. */
interface NodeReport {
  readonly changes: Array<Reported>
  /** Their length in UTF-16 units. */
  length: number
  /** It claims to have sent all changes below this index. */
  next: number
}

/**
 * Believes a change once a quorum reports it as the very next one. It would not be enough that they report it at all:
 * a liar could confirm a later change of one correct node, and so hide the changes before it.
 */
export class Tally {
  /** All changes below this index have been delivered. */
  next: number
  private readonly reports = new Map<NodeId, NodeReport>()
  private readonly id: number
  private readonly quorum: number

  /** Its responses have this `id`. */
  constructor(id: number, next: number, quorum: number) {
    this.id = id
    this.next = next
    this.quorum = quorum
  }

  /** Notes a response of a node. Returns false if the node has said too much that others do not confirm. */
  note(node: NodeId, response: Changed | Watching): boolean {
    const report = this.reports.get(node) ?? { changes: [], length: 0, next: this.next }
    this.reports.set(node, report)
    if (report.length > maxUnconfirmedLength) return false
    if (response._tag === "Watching") {
      report.next = Math.max(report.next, response.next)
    } else if (response.index >= Math.max(report.next, this.next)) {
      const { changes, epoch, index } = response
      const text = JSON.stringify([index, epoch, changes])
      report.changes.push({ changed: Changed({ id: this.id, index, epoch, changes }), text })
      report.length += text.length
      report.next = index + 1
    }
    return report.length <= maxUnconfirmedLength
  }

  /** Takes the responses that can be believed now. */
  *take(): Generator<Changed | Watching> {
    for (let changed = this.agreed(); changed !== undefined; changed = this.agreed()) {
      this.advance(changed.index + 1)
      yield changed
    }
    // A quorum has nothing to report below this index.
    const [next = 0] = Array.from(this.reports.values(), ({ changes: [first], next }) => first?.changed.index ?? next)
      .sort((one, other) => other - one).slice(this.quorum - 1)
    if (next <= this.next) return
    this.advance(next)
    yield Watching({ id: this.id, next })
  }

  private agreed(): Changed | undefined {
    const firsts = Array.from(this.reports.values()).flatMap(({ changes: [first] }) => first ?? [])
    return firsts.find(({ text }) => firsts.filter((other) => other.text === text).length >= this.quorum)?.changed
  }

  private advance(next: number): void {
    this.next = next
    for (const report of this.reports.values()) {
      const { changes } = report
      for (let [first] = changes; first !== undefined && first.changed.index < next; [first] = changes) {
        report.length -= first.text.length
        changes.shift()
      }
    }
  }
}
