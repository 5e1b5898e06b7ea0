/**
 * The limits of process groups. Lengths are in UTF-16 units of JSON.
 *
 * The service tests them, so they decide the outcome of stored entries. The exceptions are those that only a process
 * tests: `maxStateLength`, and all from `maxUnsent` to `skipTimeoutMs`.
 *
 * @module
 */
import { Effect } from "effect"
import { LimitExceeded } from "../LimitExceeded.ts"

/** The longest message, question or answer. At three bytes per unit, it still fits into one call. */
export const maxMessageLength = 2 ** 18

/** The longest state that a newcomer can inherit. */
export const maxStateLength = 2 ** 24

/** The most letters in one call, and the most parcels that they may form. */
export const maxLetters = 256
export const maxParcels = 64

/** The most letters that wait in a process. Further answers, states and joins wait for room. */
export const maxUnsent = 1024

/** A member holds its messages and questions back while so many have not come back to it, or while they are so long. */
export const maxInFlight = 1024
export const maxInFlightLength = 2 ** 20

/** How many items may wait for a member by default before it is behind, and their total length. */
export const defaultCapacity = 16_384
export const maxWaitingLength = 2 ** 24

/** How many more items it keeps while the senders slow down, and their total length. */
export const reserve = 2 ** 19
export const reserveLength = 3 * 2 ** 24

/** How long a member that is behind may take for one item, and for its very first. */
export const maxIdleMs = 10_000
export const maxFirstIdleMs = 500

/** How long a member waits for the others to skip a message that it could not apply. */
export const skipTimeoutMs = 5000

/** The longest name of a group or a member. */
export const maxNameLength = 256

/** The shortest and the longest lease of a process. */
export const minLeaseMs = 100
export const maxLeaseMs = 3_600_000

export const maxMembersPerGroup = 1024
export const maxMembersPerProcess = 4096
export const maxMembers = 65_536
export const maxProcesses = 16_384

const limit = (what: string, least: number, most: number, cure: string) => (given: number) =>
  given >= least && given <= most ? Effect.void : Effect.fail(new LimitExceeded({ what, given, least, most, cure }))

export const checkGroupName = limit("the length of a group's name", 1, maxNameLength, "choose another name")
export const checkMemberName = limit("the length of a member's name", 0, maxNameLength, "choose a shorter name")
export const checkCapacity = limit("the capacity of a member", 1, 2 ** 20, "choose another")
export const checkTimeToLive = limit(
  "the time to live of a process, in milliseconds,",
  minLeaseMs,
  maxLeaseMs,
  "choose another",
)
export const checkGroupSize = limit("the number of members in a group", 1, maxMembersPerGroup, "divide the group")
export const checkProcessSize = limit(
  "the number of members in a process",
  1,
  maxMembersPerProcess,
  "leave some groups",
)
export const checkMembers = limit("the number of members in all groups", 1, maxMembers, "leave some groups")
export const checkProcesses = limit(
  "the number of processes in groups",
  1,
  maxProcesses,
  "share one layer in each process",
)
