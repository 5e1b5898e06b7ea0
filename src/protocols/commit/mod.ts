/**
 * The parts that all commit protocols share: their messages, the steps of a participant, and the node around it.
 *
 * @example Read a participant's state
 * ```ts
 * import { Participant } from "@synod/synod/protocols/commit"
 *
 * const isInDoubt = ({ status }: Participant.State) => status === "prepared"
 * ```
 * @module
 */
export {
  check,
  claimDisk,
  coordinatorsOf,
  type FaultTolerantOptions,
  type Needs,
  type Options,
  type Refused,
  type Settings,
  start,
} from "./layer.ts"
export * from "./messages.ts"
export * as Participant from "./participating.ts"
