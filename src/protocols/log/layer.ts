/**
 * A replica on a node, behind the `ReplicatedLog` interface, whatever its protocol.
 *
 * @module
 */
import { Clock, Duration, Effect, Exit, Option, Random, type Schema, type Scope, Stream, Struct } from "effect"
import { messageOf } from "../../internal/messageOf.ts"
import { checkOptions, type Forms, only } from "../../internal/options.ts"
import { monotonicMs } from "../../internal/time/monotonicMs.ts"
import { longRest } from "../../internal/time/rest.ts"
import { Timers } from "../../internal/time/Timers.ts"
import * as Ballot from "../../model/Ballot.ts"
import * as Configuration from "../../model/Configuration.ts"
import * as JsonLength from "../../model/JsonLength.ts"
import type { NodeId } from "../../model/NodeId.ts"
import { InvalidQuorums, type Quorums } from "../../model/Quorum.ts"
import { Slot } from "../../model/Slot.ts"
import * as Text from "../../model/Text.ts"
import type { Network, NodeIdTaken } from "../../network/Network.ts"
import * as Message from "../../role/Message.ts"
import type { Role } from "../../role/Role.ts"
import * as Node from "../../runtime/Node.ts"
import { memberForms, nodeForms } from "../../runtime/options.ts"
import type { Endpoint } from "../../runtime/Router.ts"
import { type Contents, Storage, StorageError, type StorageService } from "../../storage/Storage.ts"
import { allPropose, type LogClaims, usualOfLog } from "../Claims.ts"
import type { Detector, InvalidDetector } from "../DetectorRole.ts"
import { type FailureDetectorService, observe } from "../FailureDetector.ts"
import {
  type CommandCheck,
  CommandTooLong,
  type CompactOptions,
  LeaderChanged,
  NoLeader,
  NotConfirmed,
  Overloaded,
  type Position,
  ProposalTimeout,
  type ProposeError,
  type ReplicatedLogService,
} from "../ReplicatedLog.ts"
import type { Snapshot, SnapshotDraft } from "../ReplicatedLogService.ts"
import { configure } from "../Roles.ts"
import { withShortcut } from "../submit.ts"
import type { Answer, Event } from "./Action.ts"
import { Feed, Receivers } from "./client/Feed.ts"
import { checkCommand, checkSnapshot, OpenReads, Requests, type Resume } from "./client/Requests.ts"
import { Served } from "./events.ts"
import { answers } from "./handlers.ts"
import { contradictions, lists, undeclared } from "./leaderless.ts"
import { type Compact, Propose, ReadIndex, Resign, Suspect, Withdraw } from "./messages.ts"
import { type InvalidPace, type LeaseOptions, type ReplicaOptions, settle, type Tuning } from "./settings.ts"
import { Draft } from "./snapshots.ts"
import { maxWait } from "./transfer.ts"

/** The replicas of a protocol, as a node runs them. */
export interface Protocol {
  /** As users write it: "multi-paxos". */
  readonly name: string
  /** The role of a replica. It handles the messages in `log/messages.ts`, and emits the events in `log/events.ts`. */
  readonly makeReplica: (options: ReplicaOptions) => Role
  /** How many members must take part in an election, besides that its quorums must meet all others. Default: 1. */
  readonly leastToElect?: (members: number) => number
}

/** How a node takes part in a log. */
export interface Options extends Omit<Node.Options, "roles" | "onEvent" | "admitsAll"> {
  /** Default: a majority in both phases, of an odd number of members. */
  readonly quorums?: Quorums
  readonly pace?: Tuning
  /**
   * Lets the leader answer reads of its own node for a while without asking a quorum each time. Then reads depend on an
   * assumption about clocks. Members with a shorter lease, or none, give the leader no lease. To shorten a member's lease,
   * leave it stopped for as long as the old one lasts. Default: no lease.
   */
  readonly lease?: LeaseOptions
  /**
   * Set it for an old member that has lost its disk. If its storage is empty, the node has no vote until every other member has
   * told it what it may have voted for. Do not set it for new members: their storage is empty too. It has no effect
   * where the storage holds something, and a recovery that has begun goes on without it. Both quorums must be at least 2.
   * Default: false, but a disk that was started as `"replaced"` implies it.
   */
  readonly rejoin?: boolean
  /**
   * Set it for the first members of a new cluster. If its storage is empty, the node has no vote until every other member has
   * taken part. Then it votes if no member has ever voted, or if all others are whole and have told it what it may have
   * forgotten. So a majority of empty disks cannot overrule a member that holds something. It has no effect where the storage
   * holds something. Both quorums must be at least 2. Default: false, and a majority of new nodes can begin at once.
   */
  readonly founds?: boolean
  /**
   * The failure detector, `heartbeat` or `phiAccrual`, the same at every member. A follower gives up its leader as soon as the
   * detector suspects it, and in any case after a silence of twice the longest election timeout. Default: none. Then a
   * follower gives up its leader after a silence of the shortest election timeout.
   */
  readonly detector?: Effect.Effect<Detector, InvalidDetector>
  /** Checks the commands of the leader. Only a Byzantine log takes it. Default: any JSON passes. */
  readonly checkCommand?: CommandCheck
  /** How long a proposal or a read waits before it fails with `ProposalTimeout` or `NotConfirmed`. Default: 5 seconds. */
  readonly timeout?: Duration.Input
}

export const logForms: Forms<Options> = {
  ...memberForms,
  quorums: { phase1: "number", phase2: "number" },
  pace: "object",
  lease: { duration: "duration", maxClockDrift: "number" },
  rejoin: "boolean",
  founds: "boolean",
  detector: "object",
  checkCommand: "function",
  timeout: "duration",
  retirement: "object",
}

/** Options with which no node can take part. */
export type Invalid = Configuration.InvalidConfiguration | InvalidQuorums | InvalidPace

/** Why a node cannot take part. */
export type Refused = Invalid | InvalidDetector | Node.InvalidNode | NodeIdTaken

/** A member can recover from a lost disk only if everything on it was also on another disk. */
const outlivesADisk = ({ members, quorums }: Configuration.Configuration): Effect.Effect<void, InvalidQuorums> =>
  Math.min(quorums.phase1, quorums.phase2) > 1 ? Effect.void : Effect.fail(
    new InvalidQuorums({
      acceptors: members.length,
      ...quorums,
      problem:
        "a lost disk may have held the only copy of something, so its node cannot rejoin: restore the disk from a backup",
    }),
  )

/** Where the members choose the leader of a round, two may be chosen unless each election takes a majority. */
const electsOne = (
  { leastToElect = () => 1, name }: Protocol,
  { members, quorums }: Configuration.Configuration,
): Effect.Effect<void, InvalidQuorums> => {
  const least = leastToElect(members.length)
  if (quorums.phase1 >= least) return Effect.void
  const problem = `${name} would elect two leaders at once; let phase 1 take at least ${least}`
  return Effect.fail(new InvalidQuorums({ acceptors: members.length, ...quorums, problem }))
}

/** A disk on which the node does not start if it holds the log of another protocol: the votes in it would be forgotten. */
const ownDisk = ({ load, texts, ...storage }: StorageService, { name }: Role): StorageService => {
  const check = ({ cells, logs }: Contents) => {
    const roles = Array.from(logs.keys(), (log) => log.replace(/\.log\/$/, ""))
    const other = roles.find((role) => role !== name && cells.has(`${role}.chosen/`))
    const problem = `"${other}.log/" is the log of another protocol. Start the node with that protocol`
    return other === undefined ? Effect.void : Effect.fail(new StorageError({ operation: "load", problem }))
  }
  const own = { ...storage, load: Effect.tap(load, check) }
  return texts === undefined
    ? own
    : { ...own, texts: { ...texts, load: (logs) => Effect.tap(texts.load(logs), check) } }
}

/** Writes a line to the log. */
type Log = (message: string) => void

/** A replica cannot tell a member that is down from one that waits for its own vote: neither answers. */
const ifItLasts = "if it keeps waiting, synod status says why"

/** Passes an event on to the feed, and logs what an operator should know. */
const feedEvent = (
  feed: Feed<Node.NodeFailed>,
  { info, warn }: { readonly info: Log; readonly warn: Log },
  event: Event,
  { founds = false, id: self }: Options,
): void => {
  switch (event._tag) {
    case "Decided":
      try {
        return feed.decide(event.slot, event.commands)
      } catch (defect) {
        // A node only logs what a listener throws, so readers would wait for the missing slot for ever.
        const problem = `${messageOf(defect)}. This is a bug in the protocol`
        return feed.fail(new Node.NodeFailed({ node: self, problem }))
      }
    case "Leading":
      return feed.lead(Option.some(self), Ballot.format(event.ballot))
    case "Following":
      return feed.lead(Option.some(event.ballot.node), Ballot.format(event.ballot))
    case "Leaderless":
      return feed.lead(Option.none(), "")
    case "Snapshotted": {
      const { attachment, end, first, parts } = event
      return feed.begin(first, end === 0 ? Option.none() : Option.some({ end, parts, ...attachment && { attachment } }))
    }
    case "VoteLost":
      feed.vote(false)
      return founds ? info(`this node votes once every member of the new cluster has taken part; ${ifItLasts}`) : warn(
        `the disk of this node is lost; it has no vote until every other member has told it what was on the disk; ${ifItLasts}`,
      )
    case "VoteRegained":
      feed.vote(true)
      return founds
        ? info("every member has taken part; this node votes")
        : warn("this node has recovered from its lost disk; it votes again")
    case "SnapshotRefused":
      return event.ofFiles === undefined
        ? warn(`the snapshot of the slots below ${event.end} arrived damaged; this node asks for it again`)
        : warn(
          `this node cannot use the files of a snapshot, so it asks for the rows, which takes longer: ${event.ofFiles}`,
        )
  }
}

/** A protocol with the claims that its author has stated. */
type Stated = Protocol & Partial<LogClaims>

/** Why a log in which every member proposes cannot run with these settings, each reason with its cure. */
function* leaderlessProblems(protocol: Stated, settings: ReplicaOptions, isTold: boolean): Generator<string> {
  const claims = { ...usualOfLog(protocol), ...protocol }
  const replica = protocol.makeReplica(settings)
  yield* contradictions(claims)
  yield* undeclared(claims, replica)
  if (settings.lease !== null) yield "no leader can hold a lease: remove the option lease"
  if (settings.founds) yield "it needs no founders: remove the option founds"
  if (settings.rejoin) yield "a node cannot recover from a lost disk: put that disk back, or leave the node off"
  if (isTold && !lists(replica.receives, Suspect.tag)) yield "its replicas take no Suspect: remove the option detector"
}

/** Checks the options and fills in the defaults. */
const settled = Effect.fnUntraced(function* (protocol: Stated, options: Options) {
  checkOptions(protocol.name, options, logForms, ["checkCommand"])
  const { detector, founds = false, lease, members, pace, quorums, rejoin = false } = options
  if (options.checkCommand !== undefined) {
    const problem = `${protocol.name} trusts its members, and checks no commands: remove the option checkCommand`
    return yield* new Configuration.InvalidConfiguration({ members, problem })
  }
  const configuration = yield* configure(protocol, members, quorums)
  yield* electsOne(protocol, configuration)
  if (rejoin || founds) yield* outlivesADisk(configuration)
  const isTold = detector !== undefined
  const settings = yield* settle(configuration.quorums, pace, { lease, rejoin, founds, isTold })
  for (const problem of allPropose(protocol) ? leaderlessProblems(protocol, settings, isTold) : []) {
    return yield* new Configuration.InvalidConfiguration({ members, problem: `${protocol.name}: ${problem}` })
  }
  return { configuration, settings }
})

/** Checks the options and does nothing else. */
export const check = (protocol: Protocol, options: Options): Effect.Effect<void, Invalid> =>
  Effect.asVoid(settled(protocol, options))

/** Starts a node of this protocol and returns its side of the log. The node stops with the scope. */
export const make: (
  protocol: Protocol & Partial<LogClaims>,
  options: Options,
) => Effect.Effect<ReplicatedLogService, Refused, Network | Storage | Scope.Scope> = Effect.fnUntraced(
  function* (protocol, options) {
    const { configuration, settings } = yield* settled(protocol, options)
    const { log } = yield* run(options, {
      name: () => protocol.name,
      replica: protocol.makeReplica(settings),
      settings,
      isAlone: () => configuration.members.length === 1,
      claims: protocol,
    })
    return allPropose(protocol) ? withoutLeader(protocol, log) : log
  },
)

/** The log without the calls that need a leader. A call that the protocol does not claim is a defect. */
const withoutLeader = ({ name, reads, snapshots }: Stated, log: ReplicatedLogService): ReplicatedLogService => {
  const lacking = (call: string, claim: string) =>
    Effect.die(new TypeError(`${name} claims ${claim}, so it has no ${call}`))
  const own = {
    ...Struct.omit(log, ["handOver", "leave"]),
    allPropose: true,
    resign: Effect.void,
    ...reads === "none" && { readIndex: lacking("readIndex", 'reads: "none"') },
  }
  if (snapshots !== false) return own
  return { ...Struct.omit(own, ["draft"]), compact: () => lacking("compact", "snapshots: false") }
}

/** A replica whose settings are checked. */
export interface Prepared {
  /** The name of the protocol that it runs now. */
  readonly name: () => string
  readonly replica: Role
  readonly settings: ReplicaOptions
  /** Whether it is the only member now. */
  readonly isAlone: () => boolean
  /** Default: the usual ones. */
  readonly claims?: Pick<LogClaims, "proposers" | "snapshots">
  /** Hears each of its events. */
  readonly onEvent?: (event: Message.Any) => void
}

/** A node that runs a replica. */
export interface Running {
  readonly log: ReplicatedLogService
  readonly node: Node.Node
  /** The name of the replica's role. */
  readonly role: string
  readonly settings: ReplicaOptions
}

/** Tells the replica whom the detector on its node suspects, until the node stops. */
const forwardSuspicions = (
  { changes }: FailureDetectorService,
  client: Endpoint,
  replica: Role,
): Effect.Effect<void> => {
  const tell = (suspects: ReadonlySet<NodeId>) =>
    Effect.sync(() => client.send(replica.name, "", Suspect({ nodes: [...suspects] })))
  return Effect.ignore(Stream.runForEach(changes, tell))
}

/** Runs a replica on a node until the scope closes. */
export const run: (
  options: Options & Pick<Node.Options, "admitsAll">,
  prepared: Prepared,
) => Effect.Effect<Running, Refused, Network | Storage | Scope.Scope> = Effect.fnUntraced(
  function* (options, prepared) {
    const { claims = {}, name, onEvent, replica, settings } = prepared
    const { detector, timeout = "5 seconds" } = options
    const clock = yield* Clock.Clock
    const { after } = yield* Timers
    const first = yield* firstRequest
    const readClock = () => monotonicMs(clock)
    const stopwatch = { nowMs: readClock, after }
    const timeoutMs = Duration.toMillis(timeout)
    const withdraws = !allPropose(claims) || lists(replica.receives, Withdraw.tag)
    const withdraw = (upTo: number) => {
      if (withdraws) client.send(replica.name, "", Withdraw({ client: client.address, upTo }))
    }
    const proposals = yield* Effect.acquireRelease(
      Effect.sync(() => new Requests<Position, ProposeError>(first, timeoutMs, stopwatch, timedOut, withdraw)),
      (proposals) => Effect.sync(() => proposals.stop()),
    )
    const detecting = yield* Effect.transposeOption(Option.fromUndefinedOr(detector))
    const feed = new Feed<Node.NodeFailed>()
    if (claims.snapshots === false) feed.begin(Slot.make(0), Option.none())
    const receivers = new Receivers(feed, {
      nowMs: readClock,
      checkMs: settings.heartbeatMs,
      maxWaitMs: maxWait * settings.electionTimeout.minMs,
      maxMessageLength: settings.maxMessageLength,
    })
    const openReads = () =>
      new OpenReads(first, {
        stopwatch,
        timeoutMs,
        againMs: settings.heartbeatMs,
        ask: (request) =>
          client.send(replica.name, "", ReadIndex({ client: client.address, request, askedMs: readClock() })),
        unanswered: notConfirmed,
        isPassedOn: () => allPropose(claims) || isOther(feed.leader, options.id),
      })
    const reads = yield* Effect.acquireRelease(Effect.sync(openReads), (reads) => Effect.sync(() => reads.stop()))
    const runFork = Effect.runForkWith(yield* Effect.context<never>())
    const say = (level: typeof Effect.logInfo): Log => (message) =>
      void runFork(level(`${name()} at ${options.id}: ${message}`))
    const logs = { info: say(Effect.logInfo), warn: say(Effect.logWarning) }
    const node = yield* Node.make({
      ...only(nodeForms, options),
      roles: [replica, ...Option.toArray(detecting)],
      onEvent: {
        [replica.name]: (event) => {
          onEvent?.(event)
          // `feedEvent` ignores events that only some replicas have.
          feedEvent(feed, logs, event as Event, options)
          if (event._tag === "Leading" || event._tag === "Following") reads.askAgain()
          if (Message.is(Served, event)) receivers.note(event)
        },
      },
    }).pipe(Effect.provideService(Storage, ownDisk(yield* Storage, replica)))
    yield* Effect.forkScoped(Effect.catch(node.failure, (error) => Effect.sync(() => feed.fail(error))))

    const onMessage = answering(proposals, reads)
    const client = yield* node.endpoint({ name: "ReplicatedLog", receives: answers, onMessage })
    if (Option.isSome(detecting)) {
      yield* Effect.forkScoped(forwardSuspicions(yield* observe(node, detecting.value), client, replica))
    }
    const log = serviceOf(options.id, prepared, { client, feed, proposals, reads, receivers })
    return { log, node, role: replica.name, settings }
  },
)

// ---------------------------------------------------------------------------------------------------------------------
// The node's side of the log: each call becomes a message to its replica, and waits for the answer.

/** Answers to the requests of an earlier run may still arrive, so a client starts with a random number. */
const firstRequest = Random.nextIntBetween(0, 2 ** 52)

const timedOut = Exit.fail(new ProposalTimeout())
const notConfirmed = Exit.fail(new NotConfirmed())
const refusals = { NoLeader: Exit.fail(new NoLeader()), Overloaded: Exit.fail(new Overloaded()) }

/** How long a node that is about to stop waits for another leader. The other nodes may be stopping too. */
const resignTimeout = Duration.millis(300)

const isOther = (leader: Option.Option<NodeId>, self: NodeId): boolean => Option.exists(leader, (id) => id !== self)

/** The endpoint of a node's clients, their open requests, and what the replica has reported. */
interface ClientSide {
  readonly client: Endpoint
  readonly proposals: Requests<Position, ProposeError>
  readonly reads: OpenReads<NotConfirmed>
  readonly feed: Feed<Node.NodeFailed>
  readonly receivers: Receivers<Node.NodeFailed>
}

const serviceOf = (
  self: NodeId,
  { isAlone, replica, settings }: Prepared,
  { client, feed, proposals, reads, receivers }: ClientSide,
): ReplicatedLogService => {
  const { maxMessageLength: maxLength } = settings
  /** Asks the replica of this node. The answer comes from the replica that decides the command. Returns a way to stop waiting. */
  const open = (command: Schema.Json, onOutcome: Resume<Position, ProposeError>): (() => void) | undefined => {
    checkCommand(command)
    const length = JsonLength.of(command)
    if (length > maxLength) return void onOutcome(Exit.fail(new CommandTooLong({ length, maxLength })))
    const request = proposals.open(onOutcome)
    const isTaken = client.send(replica.name, "", Propose({ client: client.address, request, command }))
    if (!isTaken) proposals.close(request, refusals.Overloaded)
    return () => proposals.drop(request)
  }
  const propose = withShortcut(
    (command) =>
      Effect.callback((resume) => {
        const drop = open(command, resume)
        return drop && Effect.sync(drop)
      }),
    (command, onFailure) => void open(command, (outcome) => Exit.isFailure(outcome) && onFailure(outcome.cause)),
  )
  const resign = (request: Resign) =>
    Effect.suspend(() => {
      if (isAlone()) return Effect.void
      client.send(replica.name, "", request)
      // One that leaves may get the same leader back. It knows of none until that leader has begun anew.
      const changes = Stream.drop(feed.leaderChanges, request.leaves === true ? 1 : 0)
      const next = Stream.filter(changes, (leader) => isOther(leader, self))
      return Effect.asVoid(Effect.timeoutOption(Effect.ignore(Stream.runHead(next)), resignTimeout))
    })
  return {
    propose,
    decided: (from) => feed.decided(from),
    decidedSlots: (from) => feed.decidedSlots(from),
    follow: (from, take) => feed.follow(from, take),
    readIndex: Effect.callback((resume) => Effect.sync(reads.open(resume))),
    // A node that has failed has no snapshot to show.
    snapshot: Effect.catch(feed.snapshot, () => Effect.succeedNone),
    ...makeCompaction(feed, receivers, (message) => client.send(replica.name, "", message)),
    status: Effect.map(Effect.ignore(feed.snapshot), () => feed.status),
    leader: Effect.sync(() => feed.leader),
    leaderChanges: feed.leaderChanges,
    resign: resign(Resign({})),
    handOver: (to) => resign(Resign({ to })),
    leave: resign(Resign({ leaves: true })),
  }
}

/** Ends the requests that an answer names. */
const answering = (proposals: ClientSide["proposals"], reads: ClientSide["reads"]) => (answer: Answer): void => {
  switch (answer._tag) {
    case "ProposalsDecided": {
      const { slot } = answer
      for (const { index, request } of answer.requests) proposals.close(request, Exit.succeed({ slot, index }))
      return
    }
    case "ProposalsUnresolved":
      for (const request of answer.requests) proposals.close(request, Exit.fail(new LeaderChanged()))
      return
    case "ProposalRefused":
      return proposals.close(answer.request, refusals[answer.reason])
    case "ReadAt":
      return reads.answered(answer.slot, answer.requests)
    case "ReadRefused":
      return reads.refused(answer.request)
  }
}

/** A replica that crashes may forget the request. So the node repeats it until the replica has kept the snapshot. */
const compactAgain = Duration.seconds(1)

/** Takes the parts of a snapshot that was made without a draft, with pauses for the replica to write them. */
const fill = Effect.fnUntraced(function* (draft: Draft, [first = "", ...others]: Snapshot["parts"]) {
  draft.begin(first)
  for (const part of others) if (draft.add(part)) yield* longRest
  return draft
})

/** `send` gives a message to the replica of this node. */
const makeCompaction = (
  feed: Feed<Node.NodeFailed>,
  receivers: Receivers<Node.NodeFailed>,
  send: (message: Compact) => void,
): Required<Pick<ReplicatedLogService, "compact" | "draft">> => {
  const drafts = new WeakMap<Snapshot, Draft>()
  const keep: (draft: Draft, options?: CompactOptions) => Effect.Effect<void, Node.NodeFailed> = Effect.fnUntraced(
    function* (draft, options) {
      for (const message of draft.repeats()) {
        send(message)
        yield* longRest
      }
      yield* receivers.letFinish(draft.end)
      send(options?.dropsAll === true ? { ...draft.whole, dropsAll: true } : draft.whole)
      yield* Effect.timeoutOrElse(feed.kept(draft.end), { duration: compactAgain, orElse: () => keep(draft, options) })
    },
  )
  return {
    draft: (end: Slot): SnapshotDraft => {
      const draft = new Draft(end, send)
      return {
        add: (part) => void draft.add(part),
        finish: (first, attachment) => {
          draft.begin(first, attachment)
          const snapshot = { end, parts: Text.lazily(draft.parts), ...attachment && { attachment } }
          drafts.set(snapshot, draft)
          return snapshot
        },
      }
    },
    compact: (snapshot, options) =>
      Effect.suspend(() => {
        checkOptions("compact", options, { dropsAll: "boolean" })
        const draft = drafts.get(snapshot)
        checkSnapshot(draft ?? snapshot, feed.decidedEnd)
        return draft === undefined
          ? Effect.flatMap(fill(new Draft(snapshot.end, send), snapshot.parts), (filled) => keep(filled, options))
          : keep(draft, options)
      }),
  }
}
