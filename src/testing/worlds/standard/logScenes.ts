/**
 * The situations in which a log must stay safe. One world with every fault would be far too large, so each has a few.
 *
 * @module
 */
import { majority, type Quorums } from "../../../model/Quorum.ts"
import type { LogProtocol } from "../../../protocols/log/LogProtocol.ts"
import type { Cast } from "./Cast.ts"

/** What sets a world of a log apart. */
export interface Scene {
  readonly name: string
  readonly about: string
  /** As in `StandardWorld`. */
  readonly takesCommands?: boolean
  /** The commands that wait at each node when it starts. */
  readonly commands: ReadonlyArray<readonly [node: string, command: string]>
  /** The commands that clients send to the first leader, at any moment. Default: none. */
  readonly requests?: ReadonlyArray<string>
  /**
   * How often the election timer of each node may fire. Default: once at the first leader, before it has heard of
   * another, and once at the next node.
   */
  readonly elections?: { readonly [node: string]: number }
  /** How often each of the other timers may fire. Default: never. */
  readonly timers?: number
  /** The nodes at which heartbeats arrive. They make a world much larger. Default: none. */
  readonly heartbeats?: ReadonlyArray<string>
  /** The nodes at which every message arrives at once. Default: none. */
  readonly prompt?: ReadonlyArray<string>
  /** How many slots one message may hold. Default: all. */
  readonly maxTransfer?: number
  /** The node that may move the first slot into a snapshot, at any moment after deciding it. */
  readonly compacts?: string
  /** The node that may crash and restart. */
  readonly restarts?: string
  /** The nodes that clients ask for a read index, one after the other. The last read follows a decision. */
  readonly readers?: ReadonlyArray<string>
  /** The node that may lose its disk. */
  readonly wiped?: string
  /** Whether a second node must be able to lead. Default: false. */
  readonly takesOver?: boolean
  /** Default: majorities. */
  readonly quorums?: Quorums
}

/** The node that leads after the first leader's time is over. */
const heirOf = ({ claims, first, second }: Cast): string => claims.failOver ? second : first

/** The last of several commands waits at the heir, and the others at the first leader. */
const inTurn = (cast: Cast): Scene["commands"] =>
  cast.values.map((command, i, { length }) => [i > 0 && i === length - 1 ? heirOf(cast) : cast.first, command])

function* ofElections(cast: Cast): Generator<Scene> {
  const { first, members, second, values } = cast
  yield {
    name: "takeover",
    takesCommands: true,
    about: "Two nodes time out at any moment, while commands wait.",
    commands: inTurn(cast),
    heartbeats: [first],
    takesOver: heirOf(cast) !== first && cast.claims.firstLeader !== "nobody",
  }
  yield {
    name: "backlog",
    takesCommands: true,
    about: `The node ${second} lags and times out, and each message holds one slot. The others get messages at once.`,
    commands: [...values.map((command) => [first, command] as const), [heirOf(cast), "more"]],
    maxTransfer: 1,
    prompt: members.filter((node) => node !== second),
  }
  yield {
    name: "timers",
    about: "One command waits, and every timer may fire once.",
    commands: [[first, "x"]],
    elections: { [first]: 1 },
    timers: 1,
    heartbeats: members,
  }
  yield {
    name: "snapshot",
    about: `Two nodes time out, and ${first} may compact a slot that ${second} lacks. The others get messages at once.`,
    commands: [[first, "x"], [heirOf(cast), "y"]],
    compacts: first,
    heartbeats: members,
    prompt: members.filter((node) => node !== second),
  }
}

function* ofCrashes(cast: Cast): Generator<Scene> {
  const { crashes, first, last, members, second, values } = cast
  if (crashes === 0) return
  yield {
    name: "follower-crash",
    takesCommands: true,
    about: `Two nodes time out while commands wait, and ${last} crashes and restarts.`,
    commands: inTurn(cast),
    restarts: last,
  }
  yield {
    name: "leader-crash",
    takesCommands: true,
    about: `The leader gets commands, and may crash and lead again. Only ${second} gets its messages late.`,
    commands: [],
    requests: values,
    elections: { [first]: 1 + crashes },
    restarts: first,
    prompt: members.filter((node) => node !== second),
  }
}

function* ofReads(cast: Cast): Generator<Scene> {
  const { claims: { failOver }, first, last } = cast
  yield {
    name: "old-reads",
    about: "A client reads twice at the first leader, while another node times out.",
    commands: [[heirOf(cast), "x"]],
    readers: [first, first],
  }
  yield {
    name: "new-reads",
    about: `A client reads at a leader that may have ${
      failOver ? "taken over" : "restarted"
    }. ${last} gets messages at once.`,
    commands: [[first, "x"]],
    readers: [heirOf(cast)],
    prompt: [last],
    ...!failOver && { restarts: first },
  }
}

/** The scenes that the claims of a protocol call for. */
export function* scenesOf(protocol: LogProtocol, cast: Cast): Generator<Scene> {
  const { first, last, members: { length }, second } = cast
  yield* ofElections(cast)
  yield* ofCrashes(cast)
  if (protocol.reads !== "none") yield* ofReads(cast)
  const phase1 = protocol.leastToElect?.(length) ?? 1
  if (protocol.flexibleQuorums && phase1 < majority(length).phase1) {
    yield {
      name: "quorums",
      takesCommands: true,
      about:
        `A quorum of ${phase1} elects. Two nodes time out, ${second} may crash, and ${last} gets messages at once.`,
      commands: inTurn(cast),
      restarts: second,
      prompt: [last],
      quorums: { phase1, phase2: length - phase1 + 1 },
    }
  }
  if (protocol.disksThatMayBeLost(length) > 0 && last !== first) {
    yield {
      name: "lost-disk",
      about: `The node ${last} loses its disk and rejoins, while others time out.`,
      commands: [[first, "x"]],
      // If it stood for election, it would need a second nonce to tell the votes for its two lives apart.
      ...last === second && { elections: { [first]: 1 } },
      wiped: last,
    }
  }
}
