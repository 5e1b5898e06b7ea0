/**
 * PBFT as a value, and its replica on a node, behind the `ReplicatedLog` interface.
 *
 * @module
 */
import { Cause, Effect, Layer, Queue, type Schema, type Scope, Struct } from "effect"
import { messageOf } from "../../internal/messageOf.ts"
import { checkOptions } from "../../internal/options.ts"
import * as ThrottledLog from "../../internal/time/ThrottledLog.ts"
import { InvalidConfiguration } from "../../model/Configuration.ts"
import * as JsonLength from "../../model/JsonLength.ts"
import type { NodeId } from "../../model/NodeId.ts"
import { InvalidQuorums, majority } from "../../model/Quorum.ts"
import { type Envelope, Network, type NetworkService } from "../../network/Network.ts"
import * as Message from "../../role/Message.ts"
import { throwFirst, unknownOptions } from "../../role/mistakes.ts"
import type { Fields, Role } from "../../role/Role.ts"
import type { Program } from "../../role/Step.ts"
import type { Additions, Extended, NoAdditions, Overrides, RuleChange, TimerOverrides } from "../../role/variants.ts"
import { changeRole, changeRules, differences } from "../../role/variants.ts"
import type { Storage } from "../../storage/Storage.ts"
import { type LogClaims, maxLiars, namesOfLog, usualOfLog } from "../Claims.ts"
import { maxCommandDepth, maxUncheckedSlots, maxWaitingFullMessages, maxWaitingMessages } from "../limits.ts"
import { checkCommand } from "../log/client/Requests.ts"
import { Snapshotted } from "../log/events.ts"
import { type Invalid, logForms, type Options, type Refused, run } from "../log/layer.ts"
import type { LogProtocol } from "../log/LogProtocol.ts"
import { settle } from "../log/settings.ts"
import { type CommandCheck, type Dissent, ReplicatedLog, type ReplicatedLogService } from "../ReplicatedLog.ts"
import { configure } from "../Roles.ts"
import { type Answer, type Between, type Event, type Local, type PbftRules, role, type Settings } from "./Action.ts"
import {
  Caught,
  Checked,
  Distrust,
  isCanonical,
  Milestone,
  Outvoted,
  Reconciled,
  Suspected,
  Unchecked,
} from "./messages.ts"
import { quorum, replicaOf, rulesOf } from "./replica.ts"
import type { State } from "./state.ts"

// ---------------------------------------------------------------------------------------------------------------------
// Stands between the network and a replica whose peers may lie.
//
// A node would pass a message to any of its endpoints, start an instance of a role for any name, and let one sender fill
// a mailbox. The gate allows none of that.

/** The levels of a message around a command. */
const envelopeDepth = 16

/** The replica and the network as its node must use them. */
export const gated = (
  replica: Role,
  network: NetworkService,
  maxMessageLength: number,
): { readonly replica: Role; readonly network: NetworkService } => {
  const maxLength = maxWaitingFullMessages * Math.max(maxMessageLength, 2 ** 20)
  const waiting = new Map<NodeId, { readonly count: number; readonly length: number }>()
  const admits = ({ from, message, to }: Envelope): boolean => {
    if (from.node === to.node || [from, to].some(({ instance, role }) => role !== replica.name || instance !== "")) {
      return false
    }
    const { count, length } = waiting.get(from.node) ?? { count: 0, length: 0 }
    if (count >= maxWaitingMessages || length >= maxLength || !isCanonical(message, maxCommandDepth + envelopeDepth)) {
      return false
    }
    waiting.set(from.node, { count: count + 1, length: length + JsonLength.of(message) })
    return true
  }
  return {
    replica: {
      ...replica,
      handle(state, stimulus, context) {
        if (stimulus._tag === "Drained") waiting.clear()
        return replica.handle(state, stimulus, context)
      },
    },
    network: {
      send: (envelope) => network.send(envelope),
      flush: () => network.flush?.(),
      attach: (node, deliver) => network.attach(node, (envelope) => void (admits(envelope) && deliver(envelope))),
    },
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// The node.

/** PBFT, or a variant of it. */
interface Protocol extends Pick<LogClaims, "sizes"> {
  readonly name: string
  readonly makeReplica: (settings: Settings) => Role
}

/** The options that would make a replica believe others, each with its cure. */
function* problems({ detector, founds, lease, rejoin }: Options): Generator<string> {
  if (lease !== undefined) yield "has no leases, since it trusts no leader: remove the option lease"
  if (detector !== undefined) yield "judges its primary by its work: remove the option detector"
  if (founds === true) yield "needs no founders: remove the option founds"
  if (rejoin === true) yield "cannot recover from a lost disk, since the node could contradict its own votes"
}

/** Checks the options and fills in the defaults. */
const settled: (protocol: Protocol, options: Options) => Effect.Effect<Settings, Invalid> = Effect.fnUntraced(
  function* ({ name, sizes }, options) {
    checkOptions(name, options, logForms, ["checkCommand"])
    const { checkCommand, members, pace } = options
    const usual = majority(members.length)
    yield* configure({ name, sizes }, members, usual)
    const size = quorum(members.length)
    // Tools state majorities for every protocol that claims no flexible quorums.
    const { phase1, phase2 } = options.quorums ?? usual
    if (phase1 !== phase2 || (phase1 !== size && phase1 !== usual.phase1)) {
      const problem = `${name} always takes ${size}; leave the quorums out`
      return yield* new InvalidQuorums({ acceptors: members.length, phase1, phase2, problem })
    }
    for (const problem of problems(options)) {
      return yield* new InvalidConfiguration({ members, problem: `${name} ${problem}` })
    }
    return { ...yield* settle({ phase1: size, phase2: size }, pace), checks: checkCommand !== undefined }
  },
)

/** The command as the other replicas will read it. Throws if they would refuse it. */
const canonical = (command: Schema.Json): Schema.Json => {
  checkCommand(command)
  if (isCanonical(command, maxCommandDepth)) return command
  const copy: unknown = JSON.parse(JSON.stringify(command))
  if (isCanonical(copy, maxCommandDepth)) return copy
  throw new RangeError(`the command nests more than ${maxCommandDepth} levels deep: flatten it`)
}

/** The verdict on the commands of a slot. A check that throws on a liar's command has refused it. */
const verdictOn = ({ commands, ...placement }: Unchecked, check: CommandCheck): Effect.Effect<Checked> =>
  Effect.matchCause(Effect.forEach(commands, (command) => Effect.suspend(() => check(command)), { discard: true }), {
    onSuccess: () => Checked({ ...placement, refusal: null }),
    onFailure: (cause) => Checked({ ...placement, refusal: messageOf(Cause.squash(cause)) }),
  })

/** A liar must not fill the disk with warnings about it. */
const warnAgainMs = 60_000

const dissentOf = ({ end, quorum }: Outvoted): Dissent => ({
  end,
  quorum,
  warning: `its snapshot up to slot ${end} differs from the one that ${quorum.join(", ")} have signed. Unless an ` +
    "upgrade is under way, its data is wrong: move its directory away, and start it on an empty one with " +
    "--disk replaced (docs/byzantine.md#when-replicas-differ)",
})

/** Starts a node of this protocol and returns its side of the log. The node stops with the scope. */
const make: (
  protocol: Protocol,
  options: Options,
) => Effect.Effect<ReplicatedLogService, Refused, Network | Storage | Scope.Scope> = Effect.fnUntraced(
  function* (protocol, options) {
    const { checkCommand, id, members } = options
    const settings = yield* settled(protocol, options)
    const { network, replica } = gated(protocol.makeReplica(settings), yield* Network, settings.maxMessageLength)
    const throttled = yield* ThrottledLog.make
    const warn = (kind: string, text: string) =>
      throttled(kind, Effect.logWarning(`${protocol.name} at ${id}: ${text}`), warnAgainMs)
    const unchecked = yield* Queue.sliding<Unchecked>(maxUncheckedSlots)
    const spacings = new Map<number, number>()
    let dissent: Dissent | undefined
    const onEvent = (event: Message.Any) => {
      if (Message.is(Outvoted, event)) {
        dissent = dissentOf(event)
        warn("outvoted", dissent.warning)
      }
      if (Message.is(Reconciled, event)) dissent = undefined
      if (Message.is(Unchecked, event)) Queue.offerUnsafe(unchecked, event)
      if (Message.is(Milestone, event)) spacings.set(event.end, event.spacing)
      if (Message.is(Snapshotted, event)) {
        for (const end of spacings.keys()) if (end <= event.first) spacings.delete(end)
      }
      if (Message.is(Suspected, event)) {
        warn(`suspected ${event.primary}`, `this node wants to replace the primary ${event.primary}: ${event.reason}`)
      }
      if (Message.is(Caught, event)) {
        warn(`caught ${event.node}`, `${event.node} has sent ${event.what}; it lies, or its keys or settings differ`)
      }
    }
    const prepared = { name: () => protocol.name, replica, settings, isAlone: () => false, onEvent }
    const { log, node } = yield* Effect.provideService(run(options, prepared), Network, network)
    const service = yield* node.endpoint({ name: "Service", receives: [], onMessage: () => {} })
    const tell = (message: Checked | Distrust) => Effect.sync(() => void service.send(replica.name, "", message))
    if (checkCommand !== undefined) {
      const checkOne = Effect.flatMap(
        Queue.take(unchecked),
        (slot) => Effect.flatMap(verdictOn(slot, checkCommand), tell),
      )
      // A fiber for each slot, because on Deno 2.9.6 each suspension leaks until its fiber ends.
      const scope = yield* Effect.scope
      const checkAll: Effect.Effect<void> = Effect.asVoid(
        Effect.forkIn(Effect.andThen(checkOne, Effect.suspend(() => checkAll)), scope, { startImmediately: false }),
      )
      yield* checkAll
    }
    return {
      ...log,
      propose: (command) => Effect.suspend(() => log.propose(canonical(command))),
      byzantine: {
        faulty: maxLiars(members.length),
        suspect: (reason) => tell(Distrust({ reason })),
        dissent: () => dissent,
        isSnapshotDue: (end, length) => {
          const spacing = spacings.get(end)
          return spacing !== undefined && spacing >= length
        },
      },
    }
  },
)

// ---------------------------------------------------------------------------------------------------------------------
// PBFT as a value.

/** The program of a variant's handler. `Own` are the messages that it adds. */
export type Handling<S, Own> = Program<S, Between | Answer | Own, "Election" | "Heartbeat", Event>

/** How a variant differs from its original. It keeps every claim that it does not state. */
export interface Changes<S = State, Own extends Message.Any = never> extends Partial<LogClaims> {
  readonly name: string
  /** Takes the rules of the original, and returns those that differ. */
  readonly rules?: RuleChange<PbftRules>
  /** Handlers that replace those of the original. They also get the messages of members that the replica ignores. */
  readonly on?: Overrides<S, Between | Local | Own, Handling<S, Own>, PbftRules>
  /** Handlers that replace those of the original's timers. */
  readonly onTimer?: TimerOverrides<S, "Election" | "Heartbeat", Handling<S, Own>, PbftRules>
}

/** PBFT, or a variant of it. */
export interface Pbft<S extends object = State, Own extends Message.Any = never> extends LogProtocol {
  readonly makeReplica: (settings: Settings) => Role<S, Between | Local | Own>
  /** The rules of a replica with these settings. */
  readonly rulesOf: (settings: Settings) => PbftRules
  /** Another protocol, with these changes. */
  readonly variant: {
    <F extends Fields = Record<never, never>, const Messages extends ReadonlyArray<Message.Kind> = readonly []>(
      changes: Additions<F, Messages> & NoInfer<Changes<Extended<S, F>, Own | Message.Of<Messages>>>,
    ): NoInfer<Pbft<Extended<S, F>, Own | Message.Of<Messages>>>
    // `Parameters` and `ReturnType` see only the last signature.
    (changes: NoAdditions & Changes<S, Own>): Pbft<S, Own>
  }
}

const protocolOf = (
  claims: LogClaims & { readonly name: string },
  rulesOf: Pbft["rulesOf"],
  replicaOf: (rules: PbftRules) => Role<State, Between | Local>,
): Pbft => {
  const makeReplica = (settings: Settings) => replicaOf(rulesOf(settings))
  const protocol = { ...claims, makeReplica }
  const variant = (changes: Additions<Fields, readonly []> & Changes): object => {
    const changed = changeRole(changes)
    return protocolOf(
      { ...claims, ...Struct.omit(changes, differences) },
      (settings) => {
        throwFirst(unknownOptions(changes.name, changes, ["name", ...differences, ...namesOfLog]))
        return changeRules(changes.name, rulesOf(settings), changes.rules)
      },
      (rules) => changed(replicaOf(rules), rules),
    )
  }
  return {
    ...protocol,
    kind: "log",
    madeOf: makeReplica,
    latest: `${role}.view/`,
    check: (options) => Effect.asVoid(settled(protocol, options)),
    make: (options) => make(protocol, options),
    layer: (options) => Layer.effect(ReplicatedLog, make(protocol, options)),
    engineOf: () => {
      throw new TypeError(`${claims.name} has fixed members, and cannot run in views: they trust every member`)
    },
    rulesOf,
    // Only the caller knows the fields and the messages that its handlers were checked against.
    variant: variant as Pbft["variant"],
  }
}

/** Practical Byzantine Fault Tolerance (Castro and Liskov, 1999). Of 3f + 1 members, f may do anything. */
export const pbft: Pbft = protocolOf(
  {
    ...usualOfLog({}),
    name: "pbft",
    sizes: { least: 4, most: Infinity },
    bears: ["crash", "omission", "timing", "response", "arbitrary"],
    nodesThatMayFail: maxLiars,
    flexibleQuorums: false,
    firstLeader: 0,
    reads: "custom",
  },
  rulesOf,
  replicaOf,
)
