/**
 * Answers the questions of clients about the members of the cluster.
 *
 * @module
 */
import { Effect, Exit, Predicate } from "effect"
import type { NodeId } from "../../model/NodeId.ts"
import { missingMajority } from "../../model/Reconfiguration.ts"
import * as View from "../../model/View.ts"
import type { ViewsService } from "../../protocols/Views.ts"
import * as Members from "../wire/members.ts"
import * as messages from "../wire/messages.ts"

/** A client that waits for a view after this one. */
export interface ViewWaiter {
  readonly after: number
  readonly wake: () => void
}

/** The view of this node, and the clients that wait for a later one. */
export class ViewRequests {
  /** `undefined` if the log has no views. */
  view: View.View | undefined
  /** Why this node serves no clients; `undefined` while it is a member. */
  absence: string | undefined
  private readonly waiters = new Set<ViewWaiter>()
  private readonly self: NodeId
  private readonly views: ViewsService | undefined

  constructor(self: NodeId, views: ViewsService | undefined) {
    this.self = self
    this.views = views
  }

  /** Notes the view that the node has entered. */
  enter(view: View.View): void {
    this.view = view
    this.absence = View.find(view.members, this.self) === undefined ? "it is not a member of the cluster" : undefined
    for (const waiter of this.waiters) if (waiter.after < view.number && this.waiters.delete(waiter)) waiter.wake()
  }

  /** Wakes the waiter as soon as the node is in a later view, or at once if the log has no views. */
  await(waiter: ViewWaiter): void {
    if (this.view === undefined || this.view.number > waiter.after) waiter.wake()
    else this.waiters.add(waiter)
  }

  forget(waiter: ViewWaiter): void {
    this.waiters.delete(waiter)
  }

  /** Answers one of the queries in `wire/members.ts`. */
  answer({ id, payload, procedure }: messages.Query): Effect.Effect<messages.Response> {
    const { views } = this
    const invalid = (problem: string) => Effect.succeed(messages.Invalid({ id, problem }))
    const answered = (exit: messages.Exit) => messages.Answered({ id, exit, ageMs: 0 })
    if (views === undefined) return invalid("the members of this cluster are fixed: run its log with views")
    if (procedure === "List") {
      return Effect.map(views.roster, (roster) => {
        // A client that gets `Unavailable` asks the next node.
        const why = Predicate.hasProperty(payload, "needsMajority") ? missingMajority(roster) : undefined
        if (why !== undefined) return messages.Unavailable({ id, why })
        return answered({ _tag: "Success", value: Members.roster.encode(roster) })
      })
    }
    const change = Members.change.decode(payload)
    if (procedure !== "Advance" || Exit.isFailure(change)) return invalid("this node knows no such change: upgrade it")
    return Effect.match(views.advance(change.value), {
      onSuccess: (progress) => answered({ _tag: "Success", value: Members.progress.encode(progress) }),
      onFailure: (error) =>
        error._tag === "ChangeRefused"
          ? answered({ _tag: "Failure", error: Members.refusal.encode(error) })
          : messages.Unavailable({ id, why: "a change needs a quorum of the members, and this node finds none" }),
    })
  }
}
