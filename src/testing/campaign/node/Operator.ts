/**
 * The operator of a day. It changes the cluster by the commands of the manual, and does what their answers say. After
 * the last fault, it checks that the cluster recovers.
 *
 * @module
 */
import { Array, Deferred, Effect, Fiber, Option, Schedule, Stream } from "effect"
import { ReplicatedClient } from "../../../connect/ReplicatedClient.ts"
import { diskOf, type Membership } from "../../../model/Membership.ts"
import type { NodeId } from "../../../model/NodeId.ts"
import type { Change, ChangeRefused, Progress } from "../../../model/Reconfiguration.ts"
import { Recorder } from "../../../model/Trace.ts"
import type { CallError } from "../../../replicated/client/errors.ts"
import * as Members from "../../../replicated/client/Members.ts"
import type { Status } from "../../../replicated/wire/messages.ts"
import { needsViewService } from "../../../serve/protocols.ts"
import { addressOf, membershipOn } from "../../cluster/Site.ts"
import { spareOf } from "../../simulation/changes.ts"
import { pick, sleepAbout } from "../chance.ts"
import type { NodeSituation } from "../claims.ts"
import { boundMs } from "../log/config.ts"
import { checkCalm } from "../log/Traffic.ts"
import type { Stage } from "../Subject.ts"
import { type DeploymentConfig, machinesOf } from "./config.ts"
import { type Deployment, Probe, protocolsOf, type Software } from "./Deployment.ts"

/** The time between two attempts, and between two looks at the cluster. */
const again = Schedule.spaced("200 millis")

/** The change that adds a node at the address of its machine. */
export const add = (node: NodeId): Change => ({ _tag: "Add", node, address: addressOf(node) })

/** The change that lets such a node take the place of a member. */
export const replace = (old: NodeId, node: NodeId): Change => ({ _tag: "Replace", old, node, address: addressOf(node) })

export class Operator {
  readonly deployment: Deployment
  readonly config: DeploymentConfig
  readonly stage: Stage
  /** Done once faults have ended. The operator then finishes its work without pauses. */
  readonly faultsEnded: Deferred.Deferred<void> = Deferred.makeUnsafe()
  /** What the operator is doing, for the report of a day on which it never finishes. */
  doing = "nothing"

  constructor(deployment: Deployment, config: DeploymentConfig, stage: Stage) {
    this.deployment = deployment
    this.config = config
    this.stage = stage
  }

  /** The machine of the cluster that runs no member, if there is one. */
  get spare(): NodeId | undefined {
    return spareOf(this.deployment.checker.latest, machinesOf(this.config))
  }

  reached(situation: NodeSituation): void {
    this.stage.situations.reached(situation)
  }

  /** Waits for about this long, unless faults have ended. */
  pause(ms: number): Effect.Effect<void> {
    return Effect.raceFirst(sleepAbout(ms), Deferred.await(this.faultsEnded))
  }

  /** Waits until something holds. `what` completes the sentence "The operator waits for …". */
  await(what: string, holds: () => boolean): Effect.Effect<void> {
    return this.step(
      `waiting for ${what}`,
      Effect.asVoid(Effect.repeat(Effect.sync(holds), { until: Boolean, schedule: again })),
    )
  }

  /** Waits until the status of each of these machines is right. */
  awaitStatus(
    what: string,
    machines: ReadonlyArray<NodeId>,
    isRight: (status: Status) => boolean,
  ): Effect.Effect<void> {
    return this.step(`waiting for ${what}`, this.deployment.site.until(() => machines, isRight))
  }

  /** Waits until the disks of these machines record the id of their cluster. */
  awaitId(machines: ReadonlyArray<NodeId>): Effect.Effect<void> {
    const hasId = (machine: NodeId) => this.recordOf(machine)?.cluster !== undefined
    return this.await(`${machines.join(", ")} to learn the id of their cluster`, () => machines.every(hasId))
  }

  /** What the disk of a machine records about its cluster. */
  recordOf(machine: NodeId): Membership | undefined {
    return membershipOn(this.deployment.site.hardware(machine).disk.copy())
  }

  /**
   * Whether one member accepts a node's disk while another remembers a later one. That can happen if the clock goes back
   * between two lost disks. The node's log then asks for an empty disk.
   */
  needsAnotherDisk(node: NodeId): boolean {
    const disk = this.recordOf(node)?.disk
    const records = Array.flatMapNullishOr(this.deployment.members(), (peer) => this.recordOf(peer))
    const known = Array.flatMapNullishOr(records, (record) => diskOf(record, node))
    return disk !== undefined && known.some(({ id }) => id === disk.id) &&
      known.some(({ id, number }) => id !== disk.id && number >= disk.number)
  }

  /** Notes what the operator is doing. */
  step<A, E, R>(doing: string, effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> {
    return Effect.andThen(Effect.sync(() => this.doing = doing), effect)
  }

  /** Shows an accident in the trace, like a fault, while it lasts. */
  during<A, E, R>(label: string, nodes: ReadonlyArray<NodeId>, effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> {
    return Effect.flatMap(Recorder, (recorder) => {
      recorder?.({ _tag: "FaultBegan", fault: label, label, nodes })
      return Effect.ensuring(effect, Effect.sync(() => recorder?.({ _tag: "FaultEnded", fault: label })))
    })
  }

  /** Runs an effect with a new client, as the command line does. */
  asClient<A, E>(effect: Effect.Effect<A, E, ReplicatedClient>): Effect.Effect<A, E> {
    return Effect.suspend(() => {
      const { makeClient: _, transports, ...options } = this.deployment.route()
      return Effect.provide(effect, ReplicatedClient.layer(transports, { ...options, timeout: "3 seconds" }), {
        local: true,
      })
    })
  }

  /** Makes a write that no workload sees. */
  get write(): Effect.Effect<void, CallError> {
    return this.asClient(Effect.flatMap(Probe.client, ({ Write }) => Write()))
  }

  /**
   * Runs a command until it is done or refused, or interrupts it at the stage that `isEnough` picks. It repeats a
   * command that no node answers.
   */
  command(change: Change, isEnough = (_: Progress) => false): Effect.Effect<void, ChangeRefused> {
    const note = ({ note }: Progress) => this.step(`running ${JSON.stringify(change)}: ${note}`, Effect.void)
    const once = this.asClient(Stream.runForEach(Stream.takeUntil(Members.progress(change), isEnough), note))
    return this.step(`running ${JSON.stringify(change)}`, once).pipe(
      Effect.retry({ while: ({ _tag }) => _tag === "Unavailable", schedule: again }),
      Effect.catchTag(["Unavailable", "Rejected", "TokenRefused"], Effect.die),
    )
  }

  /** Like `command`, but repeats it after a refusal too: a change is refused while too many members are away. */
  insist(change: Change, isEnough?: (stage: Progress) => boolean): Effect.Effect<void> {
    const refused = ({ message }: ChangeRefused) => this.step(`reading "${message}"`, Effect.sleep("200 millis"))
    return Effect.orDie(Effect.retry(Effect.tapError(this.command(change, isEnough), refused), Schedule.forever))
  }

  /** Removes a node, stops it, and deletes its directory. */
  remove(node: NodeId): Effect.Effect<void> {
    return Effect.andThen(this.insist({ _tag: "Remove", node }), this.deployment.wipe(node))
  }

  /** Checks that the last command has left exactly these members. */
  expectMembers(expected: ReadonlyArray<NodeId>, after: string): void {
    const [wanted, found] = [expected, this.deployment.members()].map((nodes) => nodes.toSorted().join(", "))
    if (wanted !== found) this.stage.violated(`after ${after}, the members are ${found} instead of ${wanted}`)
  }
}

/** Starts a node on an idle machine, and brings it into the cluster. */
export const join = (operator: Operator, node: NodeId, change: Change = add(node)): Effect.Effect<void> =>
  Effect.andThen(operator.deployment.start(node), operator.insist(change))

/** Makes one change that the cluster can tolerate, by the claims of its first protocol. The others tolerate as much. */
export const change = Effect.fnUntraced(function* (operator: Operator, software: Software) {
  const { deployment, config, spare } = operator
  const { nodesThatMayFail, sizes } = software.protocol
  const known = protocolsOf(software)
  const protocols = known.map(({ name }) => name).filter((name) => !needsViewService(known, name))
  const members = deployment.members()
  const [old, protocol] = [yield* pick(members), yield* pick(protocols)]
  const canShrink = members.length > sizes.least && nodesThatMayFail(members.length - 1) >= config.canLose
  yield* yield* pick([
    operator.insist({ _tag: "Protocol", protocol }),
    ...canShrink ? [operator.remove(old)] : [],
    ...spare === undefined ? [] : [
      ...members.length < sizes.most ? [join(operator, spare)] : [],
      Effect.andThen(join(operator, spare, replace(old, spare)), deployment.wipe(old)),
    ],
  ])
})

// ---------------------------------------------------------------------------------------------------------------------
// What must hold once faults have ended: the operator finishes, every member votes, and the traffic calms down.

/** How long the operator may take to cure an accident: several commands, each of which may wait for an election. */
const cureMs = 4 * boundMs

/** How long a member may take to vote again: an election, and then its catching up. */
const voteMs = 2 * boundMs

/** How long the recovery may take. */
export const recoveryMs: number = cureMs + voteMs

/** Checks the recovery of a day. */
export class Recovery {
  /** The machines that are healed, and that have all peers which they need. */
  readonly healed = new Set<NodeId>()
  readonly #operator: Operator
  readonly #violated: Stage["violated"]

  constructor(operator: Operator) {
    this.#operator = operator
    this.#violated = operator.stage.violated
  }

  /** Lets the operator finish its work, and waits until all healed members vote. */
  readonly begin = Effect.fnUntraced({ self: this }, function* (work: Fiber.Fiber<void>) {
    const operator = this.#operator
    const { members, traffic } = operator.deployment
    traffic.begin()
    yield* Deferred.succeed(operator.faultsEnded, undefined)
    if (Option.isNone(yield* Effect.timeoutOption(Fiber.join(work), cureMs))) {
      this.#violated(`${cureMs} ms after the last fault, the operator is still ${operator.doing}`, "liveness")
      yield* Fiber.interrupt(work)
    }
    yield* this.votes(() => members().filter((node) => this.healed.has(node)), "the last fault")
  })

  /** Waits until these nodes vote. One that needs another disk gets it, once. */
  readonly votes = Effect.fnUntraced({ self: this }, function* (nodes: () => ReadonlyArray<NodeId>, after: string) {
    const { loseDisk, restart, statusOf, until } = this.#operator.deployment.site
    const allVote = () => Effect.timeoutOption(until(nodes, ({ votes }) => votes), voteMs)
    if (Option.isSome(yield* allVote())) return
    const refused = nodes().filter((node) => this.#operator.needsAnotherDisk(node))
    for (const node of refused) yield* Effect.andThen(loseDisk(node), Effect.orDie(restart(node)))
    if (refused.length > 0 && Option.isSome(yield* allVote())) return
    const others = yield* Effect.filter(
      nodes(),
      (node) => Effect.map(statusOf(node), (status) => status?.votes !== true),
    )
    this.#violated(`${voteMs} ms after ${after}, ${others.join(", ")} still had no vote`, "liveness")
  })

  /** Checks the bytes that the recovery has cost, and those of an idle cluster. Call it once the load has stopped. */
  get checkTraffic(): Effect.Effect<void> {
    const { deployment: { traffic }, config, stage } = this.#operator
    return checkCalm(traffic, machinesOf(config).length, stage, { calmMs: 1000, idleSeconds: 2 })
  }
}
