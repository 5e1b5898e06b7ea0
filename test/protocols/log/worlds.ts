/** The worlds in which all logs are explored alike, and what must be possible in each. */
import { Log } from "../../../src/model/mod.ts"
import type { LogState } from "../../../src/protocols/log/mod.ts"
import type { Message } from "../../../src/role/mod.ts"
import type { Reach, Replaceable } from "../../../src/testing/worlds/log.ts"
import type { Readings } from "../../../src/testing/worlds/logProperties.ts"

/** The nodes that lead one after the other if a world does not say who may stand, and the node that never leads. */
export interface Cast {
  readonly first: string
  readonly second: string
  readonly third: string
}

/** Whether a read returned this slot, if `decidedBefore` slots were decided when it began. */
const told = (request: number, slot: number, decidedBefore: number) => ({ reads }: Readings) =>
  reads[request]?.decidedBefore === decidedBefore && reads[request].answers.includes(slot)

/** Worlds with reads. A new leader of an ordered log adds a no-op behind the slots that it takes over. */
export const readWorlds = ({ first, second }: Cast, noOps: 0 | 1) => ({
  /** A read at a leader while another takes over and decides. A node may crash. */
  deposed: {
    commands: { [second]: ["y"] },
    readers: { [first]: 1 },
    reaches: { "a read is confirmed before anything is decided": told(0, 0, 0) },
  },
  /** Two reads at the same leader. Both may be confirmed. */
  askedTwice: {
    commands: { [second]: ["y"] },
    readers: { [first]: 2 },
    faults: {},
    reaches: { "both reads are answered": (readings: Readings) => told(0, 0, 0)(readings) && told(1, 0, 0)(readings) },
  },
  /** A read at a leader that has taken over from another. */
  takenOver: {
    commands: { [first]: ["x"] },
    readers: { [second]: 1 },
    faults: {},
    reaches: {
      "the read is confirmed before anything is decided": told(0, 0, 0),
      "the read covers what the predecessor decided": told(0, 1 + noOps, 1),
      "the read covers what may be decided, and waits until it is": told(0, 1 + noOps, 0),
    },
  },
})

const always = () => true
const never = () => false

/** Whether the replica of this node meets a condition. */
const at = <State extends LogState>(node: string, is: (state: State) => boolean): Reach<State> => (replicas) =>
  replicas.some((state, index) => "abc"[index] === node && is(state))

const isLeader = ({ mode }: LogState): boolean => mode._tag === "Leader"

/** Worlds with snapshots, for ordered logs. */
export const snapshotWorlds = ({ first, second, third }: Cast) => ({
  /** The leader drops slot 0, which the third replica lacks. That replica crashes while the snapshot arrives. */
  behind: {
    commands: { [first]: ["x"] },
    compacts: { [first]: 1 },
    elections: 1,
    faults: { restarts: { times: 1, nodes: [third] } },
    isLost: never,
    reaches: {
      "one part has arrived": at(third, ({ parts, snapshot }) => snapshot.end === 0 && Log.length(parts) === 1),
      "the third has installed the snapshot": at(third, ({ snapshot }) => snapshot.end === 1),
    },
  },
  /** The first leader has an entry that nobody else has. The second decides another in that slot, and sends its snapshot. */
  loser: {
    commands: { [first]: ["x", "z"], [second]: ["y"] },
    compacts: { [second]: 1 },
    faults: {},
    isLost: (message: Message.Any & { readonly ballot?: { readonly node: string } }) =>
      message._tag === "Append" && message.ballot?.node === first,
    reaches: { "the first leader installs the snapshot": at(first, ({ snapshot }) => snapshot.end === 1) },
  },
  /** A node that wants to lead lacks a slot which others have dropped. Only their snapshots say how up-to-date they are. */
  rival: {
    commands: { [first]: ["x"], [second]: ["y"] },
    compacts: { [first]: 1, [second]: 1, [third]: 1 },
    faults: { restarts: { times: 1, nodes: [first] } },
    reaches: {
      "the second leads behind its snapshot": at(second, (state) => isLeader(state) && state.snapshot.end === 1),
    },
  },
})

/** Two members that both want to lead. `b` loses its disk at any moment, as a leader or as a follower, and either may crash. */
export const pair = {
  size: 2,
  wiped: "b",
  mayStand: { a: always, b: always },
  reaches: {
    "a slot is decided while b recovers": ([a, b]: ReadonlyArray<Replaceable>) =>
      a !== undefined && isLeader(a) && b?.whole === false && a.chosen > 0 && Log.length(b.log) > 0,
    "b has recovered, leads, and decides": (_: unknown, decisions: ReadonlyArray<unknown>) =>
      decisions.flat(2).includes("y again"),
  },
} as const

/** A read at one of two members, while the other loses its disk, or takes over and decides. */
export const pairReads = {
  ...pair,
  faults: {},
  commands: { b: ["y"] },
  readers: { a: 1 },
  reaches: { "the read is answered": told(0, 0, 0) },
}
