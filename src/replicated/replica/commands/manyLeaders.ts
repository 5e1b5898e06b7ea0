/**
 * A replica on a log in which every member proposes. It acts as the leader of its own clients, and shares the service's
 * time with all others. No write set could name its predecessor there, so the log holds commands.
 *
 * @module
 */
import { Effect, Option, type Scope, Stream, SubscriptionRef } from "effect"
import { Timers } from "../../../internal/time/Timers.ts"
import { irreplaceable } from "../../../model/Membership.ts"
import type { NodeId } from "../../../model/NodeId.ts"
import { Slot } from "../../../model/Slot.ts"
import type { ReplicatedLogService } from "../../../protocols/ReplicatedLog.ts"
import { CommandMachine } from "../../machine/commands/CommandMachine.ts"
import { uncountedIn } from "../../machine/commands/Digest.ts"
import { digestOf } from "../../machine/commands/results.ts"
import type * as Service from "../../machine/service/Service.ts"
import type { Digests } from "../../wire/Status.ts"
import { Compactor } from "../space/Compactor.ts"
import { Checkpoints, Diverged, type Outvoted } from "../peers/divergence.ts"
import type { Engine } from "../Engine.ts"
import { InvalidReplica } from "../options.ts"
import { assemble, type Base, Parts, type Prepared, type Wiring } from "../Parts.ts"
import type { Respond } from "../admission/Requester.ts"
import { Agreement } from "./Agreement.ts"
import { CommandEngine, type CommandParts } from "./CommandEngine.ts"
import { SharedClock } from "./SharedClock.ts"
import { cureOfMinority, sleep, VouchedCompactor, Witnesses } from "./Witnesses.ts"

/** Why these services cannot run on such a log; `undefined` if they can. */
export const problemWithServices = (services: ReadonlyArray<Service.Any>): string | undefined => {
  for (const { name, state } of services) {
    const part = uncountedIn(state)
    if (part === undefined) continue
    return `service "${name}" has a type in its state that nodes cannot compare (${
      part.annotations?.["expected"] ?? "a class"
    }), ` +
      "and here every node runs the handlers: store it as text, such as base64, or as a Schema.Class (docs/many-leaders.md)"
  }
  const migrated = services.find(({ migrations }) => migrations?.[0] !== undefined)
  return migrated &&
    `service "${migrated.name}" has a migration, which needs a single leader, and here every node proposes: let the ` +
      "Schema decode the old form too (docs/many-leaders.md)"
}

/** How often a replica confirms that it is up to date, and how long that may take. */
const [confirmEveryMs, confirmWithinMs] = [500, 2000]

/**
 * Wraps a log so that it names this node as its leader while a quorum confirms that it is up to date. Otherwise it
 * names none, so that clients leave a node that is cut off. It also names none until `mayServe` has ended.
 */
const ledBy: (
  self: NodeId,
  log: ReplicatedLogService,
  mayServe?: Effect.Effect<void>,
) => Effect.Effect<ReplicatedLogService, never, Scope.Scope> = Effect.fnUntraced(
  function* (self, log, mayServe = Effect.void) {
    const timers = yield* Timers
    const known = yield* SubscriptionRef.make(Option.none<NodeId>())
    const leader = SubscriptionRef.get(known)
    // A compacted slot has been reached too. The log's other readers report a failed node.
    const reach = (end: Slot) =>
      end === 0 ? Effect.void : Effect.ignore(Stream.runHead(log.decidedSlots(Slot.make(end - 1))))
    const confirm = Effect.gen(function* () {
      const isCurrent = yield* Effect.raceFirst(
        Effect.isSuccess(Effect.andThen(Effect.flatMap(log.readIndex, reach), mayServe)),
        Effect.as(sleep(timers, confirmWithinMs), false),
      )
      if (isCurrent === Option.isSome(yield* leader)) return
      yield* SubscriptionRef.set(known, isCurrent ? Option.some(self) : Option.none())
      yield* Effect.logInfo(isCurrent ? "proposes for its clients" : "no quorum confirms that this node is up to date")
    })
    yield* Effect.forkScoped(Effect.forever(Effect.all([confirm, sleep(timers, confirmEveryMs)], { concurrency: 2 })))
    return {
      ...log,
      leader,
      leaderChanges: SubscriptionRef.changes(known),
      status: Effect.zipWith(log.status, leader, (status, leader) => ({ ...status, leader })),
    }
  },
)

/** An engine whose commands also carry the votes of an agreement. */
const voting = (parts: CommandParts, { fork }: Base["core"], agreement: Agreement): Engine => {
  const engine = new CommandEngine({
    ...parts,
    submit: (command, onFailure) =>
      parts.submit(agreement.withVotes(command), (cause) => {
        agreement.voteAgain()
        onFailure(cause)
      }),
    onEvaluated: (slot, batch, evaluation, by) => agreement.add(slot, by.batches, digestOf(batch, evaluation, by)),
  })
  fork(Effect.gen(() => agreement.run(() => engine.proposeTick())))
  return {
    apply: (command, slot, index) => {
      agreement.count(command, slot)
      return engine.apply(command, slot, index)
    },
    forget: () => {
      agreement.forget()
      engine.forget()
    },
    propose: () => engine.propose(),
    refusalOf: (call) => engine.refusalOf(call),
    needsTick: () => engine.needsTick(),
  }
}

/** The parts of one of many leaders. Only a deployed node knows the members, and so has witnesses and an agreement. */
class OneOfMany extends Parts {
  private readonly witnesses: Witnesses | undefined
  private readonly agreement: Agreement | undefined

  constructor(prepared: Prepared, witnesses: Witnesses | undefined, agreement: Agreement | undefined) {
    super(prepared)
    this.witnesses = witnesses
    this.agreement = agreement
  }

  override outlet(respond: Respond): Respond {
    const { agreement } = this
    return agreement === undefined ? respond : (response) => agreement.hold(response, respond)
  }

  override get obstacle(): string | undefined {
    return this.witnesses?.obstacle ?? this.agreement?.obstacle
  }

  protected override get digests(): Digests | undefined {
    return this.witnesses?.digests ?? super.digests
  }

  override start(): void {
    const { core, witnesses } = this
    super.start()
    if (witnesses !== undefined) core.fork(Effect.gen(() => witnesses.confirm()))
  }

  override onLeader(leader: NodeId | null): Effect.Effect<void> {
    // No other leader will end its proposals, so their clients would wait for the log's timeout.
    return Effect.map(super.onLeader(leader), () => leader === this.core.self ? undefined : this.engine.forget())
  }

  protected override onOutvoted(outvoted: Outvoted): ReturnType<Parts["onOutvoted"]> {
    const { core: { self: node }, witnesses } = this
    if (witnesses === undefined) return super.onOutvoted(outvoted)
    // A majority has vouched for its snapshot, so only a wrong log spoils its disk.
    const keepsDisk = outvoted.service !== null
    const cure = keepsDisk ? cureOfMinority(node) : `Here ${irreplaceable}`
    const error = new Diverged({ node, ...outvoted, cure })
    witnesses.recant(error.message)
    return { error, keepsDisk }
  }
}

export const withManyLeaders: (base: Base) => Effect.Effect<Parts, InvalidReplica, Scope.Scope> = Effect.fnUntraced(
  function* ({ core: plain, limits, options }) {
    const { host, id, others, services } = options
    const problem = problemWithServices(services)
    if (problem !== undefined) return yield* new InvalidReplica({ node: id, problem })
    CommandMachine.start(plain.machine)
    const witnesses = others && host?.onlyView &&
      new Witnesses({ ...plain, others, members: host.onlyView.members.length })
    const agreement = witnesses && new Agreement({ ...plain, witnesses })
    const { results } = witnesses ?? plain
    const core = { ...plain, results, log: yield* ledBy(id, plain.log, witnesses?.confirmed.await) }
    const wiring: Wiring = {
      clock: new SharedClock(core.hostClock, core.machine),
      checkpoints: witnesses?.checkpoints ?? (others && new Checkpoints(core.machine)),
      compactor: (parts) => witnesses === undefined ? new Compactor(parts) : new VouchedCompactor(parts, witnesses),
      engine: (parts) => agreement === undefined ? new CommandEngine(parts) : voting(parts, core, agreement),
    }
    const make = (prepared: Prepared) => new OneOfMany(prepared, witnesses, agreement)
    return yield* assemble({ core, options, limits }, wiring, make)
  },
)
