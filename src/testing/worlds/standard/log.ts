/**
 * The standard worlds of a replicated log.
 *
 * @module
 */
import { Equal } from "effect"
import { majority, type Quorums } from "../../../model/Quorum.ts"
import type { Engine } from "../../../protocols/log/Engine.ts"
import type { LogProtocol } from "../../../protocols/log/LogProtocol.ts"
import { Propose, ReadIndex } from "../../../protocols/log/messages.ts"
import type { Replaceable } from "../../../protocols/log/restore.ts"
import { cancelTimer } from "../../../role/Command.ts"
import { ignore, type Role } from "../../../role/Role.ts"
import * as Model from "../../explore/Model.ts"
import { sometimes, type View } from "../../explore/Property.ts"
import { impatient, small } from "../log.ts"
import { linearizableReads } from "../logReads.ts"
import { wipeable } from "../wipeable.ts"
import { askedAtStart, client } from "./asked.ts"
import { atEach, type Cast, everyTimer, type StandardWorld, world, worstNetwork } from "./Cast.ts"
import { type Annals, annals, isDecided, safety } from "./logProperties.ts"
import { outageOf } from "./outage.ts"

/** What sets a world of a log apart. */
interface Scene {
  readonly name: string
  readonly about: string
  /** The commands that wait at each node when it starts. */
  readonly commands: ReadonlyArray<readonly [node: string, command: string]>
  /**
   * The nodes whose election timer may fire once: the first leader's only before it has heard of another. Without any,
   * the first leader may stand once per start.
   */
  readonly rivals: ReadonlyArray<string>
  /** How often each of the other timers may fire. Default: never. */
  readonly timers?: number
  /** The nodes at which heartbeats arrive. They make a world much larger. Default: none. */
  readonly heartbeats?: ReadonlyArray<string>
  /** The nodes at which every message arrives at once. Default: none. */
  readonly prompt?: ReadonlyArray<string>
  /** How many slots one message may hold. Default: all. */
  readonly maxTransfer?: number
  /** The node that may crash and restart. */
  readonly restarts?: string
  /** The nodes that clients ask for a read index, one after the other. */
  readonly readers?: ReadonlyArray<string>
  /** The node that may lose its disk. */
  readonly wiped?: string
  /** Default: majorities. */
  readonly quorums?: Quorums
}

/** The command that a client proposes after its node has restarted. */
const again = (command: string): string => `${command} again`

/** A replica that does not get the proposals and reads that others pass on. A network that repeats them has no end. */
const deaf = (replica: Role<Replaceable>, heartbeats: boolean): Role<Replaceable> => ({
  ...replica,
  handle(state, stimulus, situation) {
    const tag = stimulus._tag === "Message" && situation.from.node !== Model.environment && stimulus.message._tag
    const isLost = tag === "Propose" || tag === "ReadIndex" || (tag === "Heartbeat" && !heartbeats)
    return isLost ? undefined : replica.handle(state, stimulus, situation)
  },
})

/** A replica that stands only in the first election. Apart from the names of the nodes, little is lost by that. */
const firstOnly = (replica: Role<Replaceable>, { ballotOf }: Engine): Role<Replaceable> => ({
  ...replica,
  *handle(state, stimulus, situation) {
    const next = yield* replica.handle(state, stimulus, situation) ?? ignore(state)
    if (ballotOf(next, situation).round > 0 && replica.timers.includes("Election")) yield* cancelTimer("Election")
    return next
  },
})

const staged = (protocol: LogProtocol, { crashes, first, members }: Cast, scene: Scene): StandardWorld => {
  const { about, commands, heartbeats = [], name, prompt, readers = [], restarts, rivals, timers = 0, wiped } = scene
  const options = { ...small, maxPending: commands.length + readers.length, maxTransfer: scene.maxTransfer ?? 10 }
  const elections = rivals.length > 0 ? atEach(rivals, 1) : { [first]: 1 + crashes }
  const quorums = scene.quorums ?? majority(members.length)
  const engine = protocol.engineOf({ ...options, quorums })
  const { role } = engine
  const replicaAt = (node: string) => {
    const own = commands.flatMap(([at, command]) => at === node ? [command] : [])
    const eager = deaf(protocol.failOver ? impatient(role) : role, heartbeats.includes(node))
    const replica = askedAtStart(
      node === first && rivals.length > 0 ? firstOnly(eager, engine) : eager,
      (state, situation) => {
        const isNew = Equal.equals(state, role.initial(situation))
        return own.map((command, request) => Propose({ client, request, command: isNew ? command : again(command) }))
      },
    )
    return node === wiped ? wipeable(replica, protocol.engineOf({ ...options, quorums, rejoin: true }).role) : replica
  }
  const copies = scene.quorums?.phase2 ?? Math.min(protocol.nodesThatMayFail(members.length) + 1, members.length)
  const network = worstNetwork(protocol)
  return world(about, {
    name,
    nodes: Object.fromEntries(members.map((node) => [node, [replicaAt(node)]])),
    ...network,
    // A replica that rejoins tells old answers from new ones by a random nonce, and a small world has only one nonce.
    ...wiped !== undefined && network.network === "set" && { network: "multiset" },
    ...prompt !== undefined && { urgent: ({ to }) => prompt.includes(to.node) },
    faults: restarts === undefined ? {} : { restarts: { times: crashes, nodes: [restarts] } },
    timers: { ...everyTimer([role], timers), ...role.timers.includes("Election") && { Election: elections } },
    clients: readers.map((node, request) =>
      Model.client(`read ${request + 1}`, {
        node,
        role,
        message: ReadIndex({ client, request, askedMs: 0 }),
        when: ({ history: { decisions, reads } }: View<Annals>) =>
          (request === 0 || Boolean(reads[request - 1]?.answers.length)) &&
          (request < readers.length - 1 || decisions.length > 0),
      })
    ),
    history: annals,
    properties: [
      ...safety(engine, commands.flatMap(([, command]) => [command, again(command)]), copies),
      sometimes<Annals>("a command is decided", ({ history }) => history.decisions.flat(2).length > 0),
      ...readers.length === 0 ? [] : [
        ...linearizableReads,
        sometimes<Annals>(
          "a read is answered",
          ({ history }) => Object.values(history.reads).some((read) => read.answers.length > 0),
        ),
      ],
    ],
  })
}

/** The first leader decides a command, nodes stop for good, and the others must decide another one. */
const progress = (protocol: LogProtocol, cast: Cast): StandardWorld => {
  const { first, members } = cast
  const { role } = protocol.engineOf({ ...small, quorums: majority(members.length) })
  const outage = outageOf(cast, [role])
  const replica = askedAtStart(
    role,
    (_, { self }) => self.node === first ? [Propose({ client, request: 0, command: "x" })] : [],
  )
  const message = Propose({ client, request: 1, command: "y" })
  const isFirstAlone = ({ history }: View<Annals>) =>
    protocol.firstLeader === "nobody" || Object.values(history.leaders).flat().every((node) => node === first)
  return world(`Commands are decided ${outage.about}.`, {
    ...outage.world,
    nodes: Model.everywhere(members, replica),
    clients: members.map((node) => Model.client("y", { node, role, message, when: outage.asks(node) })),
    history: annals,
    constraint: (view) =>
      (outage.stopped(view) === 0 || isDecided("x")(view)) && (outage.isFull(view) || isFirstAlone(view)),
    properties: outage.goals("a command is decided", isDecided("y")),
  })
}

function* scenes(protocol: LogProtocol, { crashes, first, last, members, second, values }: Cast): Generator<Scene> {
  const heir = protocol.failOver ? second : first
  const rivals = [first, second]
  const inTurn = values.map((command, i) => [i === values.length - 1 && i > 0 ? heir : first, command] as const)
  const one = inTurn.slice(0, 1)
  yield {
    name: "takeover",
    about: "Two nodes time out at any moment, while commands wait at both.",
    commands: inTurn,
    rivals,
    heartbeats: [first],
  }
  yield {
    name: "backlog",
    about: "All commands wait at the first leader, a message holds one slot, and another node times out.",
    commands: values.map((command) => [first, command]),
    rivals,
    maxTransfer: 1,
    prompt: members.filter((node) => node !== second),
  }
  if (crashes > 0) {
    yield {
      name: "follower-crash",
      about: "Two nodes time out while commands wait at both, and a follower crashes and restarts.",
      commands: inTurn,
      rivals,
      restarts: last,
    }
    yield {
      name: "leader-crash",
      about: "The leader crashes, restarts, and leads again with another command.",
      commands: one,
      rivals: [],
      restarts: first,
      prompt: [first],
    }
  }
  const phase1 = protocol.leastToElect?.(members.length) ?? 1
  if (protocol.flexibleQuorums && phase1 < majority(members.length).phase1) {
    yield {
      name: "quorums",
      about: `With quorums of ${phase1} to elect, two nodes time out, and the first one crashes and restarts.`,
      commands: inTurn,
      rivals,
      restarts: first,
      prompt: [first, second],
      quorums: { phase1, phase2: members.length - phase1 + 1 },
    }
  }
  yield {
    name: "timers",
    about: "One command waits, and every timer may fire once.",
    commands: one,
    rivals: [first],
    timers: 1,
    heartbeats: members,
  }
  if (protocol.reads !== "none") {
    yield {
      name: "old-reads",
      about: "A client reads twice at the first leader, while another node times out.",
      commands: [[heir, "x"]],
      rivals,
      readers: [first, first],
    }
    yield {
      name: "new-reads",
      about: `A client reads at a leader that has ${protocol.failOver ? "taken over" : "restarted"}.`,
      commands: one,
      rivals,
      readers: [heir],
      ...!protocol.failOver && { restarts: first },
    }
  }
  if (protocol.disksThatMayBeLost(members.length) > 0 && last !== first) {
    yield {
      name: "lost-disk",
      about: "A follower loses its disk and rejoins, while a command is decided.",
      commands: one,
      rivals: [first],
      wiped: last,
    }
  }
}

/** The standard worlds of a log. */
export const ofLog = (protocol: LogProtocol, cast: Cast): ReadonlyArray<StandardWorld> => [
  progress(protocol, cast),
  ...Array.from(scenes(protocol, cast), (scene) => staged(protocol, cast, scene)),
]
