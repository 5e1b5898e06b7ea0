/** Known ways to get transactions wrong, planted in the state machine of the nodes or below the client's transactions. */
import { Effect, Schema } from "effect"
import { Unavailable } from "../../../src/replicated/client/errors.ts"
import type { ReplicatedClientService } from "../../../src/replicated/client/ReplicatedClientService.ts"
import type { LeaderEvaluator, Policy } from "../../../src/replicated/machine/LeaderEvaluator.ts"
import { StateMachine } from "../../../src/replicated/machine/StateMachine.ts"
import { LockSet } from "../../../src/replicated/machine/transactions/locks.ts"
import { SpeculativeRun } from "../../../src/replicated/machine/transactions/SpeculativeRun.ts"
import type { OpenTransaction } from "../../../src/replicated/machine/transactions/OpenTransaction.ts"
import { Transactions } from "../../../src/replicated/machine/transactions/Transactions.ts"
import * as Wire from "../../../src/replicated/wire/transactions.ts"
import type { Bug as Planted } from "../../../src/testing/builtin/bank/subject.ts"
import { bank, type Subject, withNodeCount } from "../../../src/testing/campaign/mod.ts"
import type { Bug } from "../../catalogue/Bug.ts"
import { campaigning, type Mistake } from "../../catalogue/campaigning.ts"
import * as Scripts from "./witnesses.ts"

const { expire, join } = Transactions.prototype

/** A machine whose evaluators are altered. */
const withEvaluator = (alter: (evaluator: LeaderEvaluator) => void): Planted => ({
  machine: class extends StateMachine {
    override fork(policy: Policy) {
      const evaluator = super.fork(policy)
      alter(evaluator)
      return evaluator
    }
  },
})

/** A machine whose transactions have other methods. */
const withMethods = (make: () => Partial<Transactions> & ThisType<Transactions>): Planted =>
  withEvaluator(({ transactions }) => Object.assign(transactions, make()))

/** A client whose orders go through `alter`. */
const withOrders = (
  alter: (answer: ReturnType<ReplicatedClientService["call"]>, order: Wire.Order) => typeof answer,
): Planted => ({
  client: (own) => ({
    ...own,
    call: (call) =>
      call.service === Wire.service && call.procedure === "Order"
        ? Effect.flatMap(
          Effect.orDie(Wire.addressed().decode(call.payload)),
          ({ order }) => alter(own.call(call), order),
        )
        : own.call(call),
  }),
})

/** It takes a commit without an answer for one that never happened. */
const despairing = withOrders((answer) =>
  Effect.catchTag(answer, "OutcomeUnknown", ({ problem }) => Effect.fail(new Unavailable({ problem })))
)

/** It takes every answer to a rollback to say that the attempt was still open. */
const unconfirmed = withOrders((answer, order) =>
  Effect.map(answer, (exit) => {
    if (order._tag !== "Ask" || exit._tag !== "Success") return exit
    const receipt = Effect.runSync(Wire.receipt().decode(exit.value))
    return { ...exit, value: Wire.receipt().encode({ ...receipt, found: ["open"] }) }
  })
)

/** A new attempt begins with the pending writes of the one before it. */
const inheriting = withMethods(() => {
  const latest = new Map<string, OpenTransaction>()
  return {
    join(ticket, session) {
      const [earlier, open] = [latest.get(ticket.id), join.call(this, ticket, session)]
      if (typeof open === "string" || open === earlier) return open
      latest.set(ticket.id, open)
      if (earlier !== undefined) {
        this.grant(open, { lockSet: new LockSet(), uncommitted: [...earlier.uncommitted.values()] })
      }
      return open
    },
  }
})

/** The home keeps a commit for as long as telling the others usually takes. */
const hasty = withMethods(() => ({
  expire(nowMs) {
    for (const [name, { clusters, sinceMs }] of this.decisions.committed) {
      if (sinceMs + 200 < nowMs) clusters.forEach(({ id }) => this.write({ _tag: "Told", name, cluster: id }))
    }
    expire.call(this, nowMs)
  },
}))

/** The home says that it has aborted an attempt which it does not know yet, and notes nothing. */
const overtaken = withMethods(() => ({
  write(write) {
    if (write._tag === "Aborted" && !this.open.has(Wire.nameOf(write.attempt))) return
    Transactions.prototype.write.call(this, write)
  },
}))

/** A call that comes after the abort of its attempt opens that again. */
const reopening = withMethods(() => ({
  join(ticket, session) {
    this.decisions.aborted.delete(Wire.nameOf(ticket))
    return join.call(this, ticket, session)
  },
}))

const impatient: Planted = {
  machine: class extends StateMachine {
    override mayMeetLocks() {
      return false
    }
  },
}

const withoutRanges = withEvaluator(({ scheduler }) => {
  const call = scheduler.call.bind(scheduler)
  scheduler.call = (entry, run) =>
    call(entry, (speculation) => {
      speculation.finish = () => {
        const { lockSet, uncommitted } = SpeculativeRun.prototype.finish.call(speculation)
        return { lockSet: new LockSet(lockSet.locks.filter(({ _tag }) => _tag !== "Range")), uncommitted }
      }
      return run(speculation)
    })
})

/** A new leader has the open transactions, but does not enter their locks. */
const unlocked = withEvaluator(({ transactions: { locks, open } }) => open.forEach((one) => locks.delete(one)))

const isBusy = Schema.is(Schema.Struct({
  clients: Schema.Literal(5),
  thinkMs: Schema.Literal(300),
  frailty: Schema.Literal(0.15),
  troubleEveryMs: Schema.Literal(3000),
}))

/** Only the busy days of the campaign, with one node in each cluster. They are the cheapest that meet these bugs. */
const busy = (bug?: Planted): Subject => {
  const subject = Effect.runSync(withNodeCount(bank(bug), 1))
  return {
    ...subject,
    draw: Effect.repeat(subject.draw, { until: ({ mix, nodes }) => nodes.length === 2 && isBusy(mix) }),
  }
}

type Told = Pick<Mistake, "from" | "source" | "violation"> & { readonly script: Scripts.Script }

const ofBank = (name: string, bug: Planted, { script, ...told }: Told): Bug =>
  campaigning(name, {
    ...told,
    seeds: 60,
    right: busy(),
    wrong: busy(bug),
    witness: { right: Scripts.onBanks(script), wrong: Scripts.onBanks(script, bug) },
  })

const partly = /committed, but the watches saw/

export const mutants: ReadonlyArray<Bug> = [
  ofBank("a commit whose answer is lost counts as failed", despairing, {
    source: "cockroachdb/cockroach#103817",
    from: 60,
    script: Scripts.unansweredCommit,
    violation: /failed, but the watches saw/,
  }),
  ofBank("a write of an earlier attempt counts for the retry", inheriting, {
    source: "cockroachdb/cockroach#46596",
    from: 1,
    script: Scripts.secondAttempt,
    violation: /a watch saw .+ pay/,
  }),
  ofBank("the record of a commit is deleted too early", hasty, {
    source: "cockroachdb/cockroach#37866",
    from: 7,
    script: Scripts.participantDown,
    violation: partly,
  }),
  ofBank("a rollback overtakes the first call, and leaves no record", overtaken, {
    source: "vitessio/vitess#20647",
    from: 47,
    script: Scripts.woundedBeforeFirstCall,
    violation: partly,
  }),
  ofBank("a plain read does not wait for a lagging participant", impatient, {
    source: "citusdata/citus#3780",
    from: 7,
    script: Scripts.readAtUntoldParticipant,
    violation: /not strictly serializable/,
  }),
  ofBank("a delayed call opens a transaction that has ended", reopening, {
    source: "pingcap/tidb#43540",
    from: 0,
    script: Scripts.woundedBeforeFirstCall,
    violation: partly,
  }),
  ofBank("locks are lost when a node becomes the leader", unlocked, {
    source: "ydb-platform/ydb#29108",
    from: 8,
    script: Scripts.restartBetweenReads,
    violation: /two replicas of \w+ differ|not strictly serializable/,
  }),
  ofBank("a transaction takes no locks on ranges", withoutRanges, {
    source: "Hermitage, PMP and G2",
    from: 5,
    script: Scripts.phantom,
    violation: /total: .+ instead of/,
  }),
  ofBank("a typed failure is returned without the home's confirmation", unconfirmed, {
    source: "Guerraoui and Kapalka, PPoPP 2008 (opacity)",
    from: 13,
    script: Scripts.woundedAudit,
    violation: /total: .+ instead of/,
  }),
]
