/**
 * Under PBFT and Mencius the log holds commands, and every later version runs them again. Each must keep its outcome, so there
 * actors keep their first rules for room, timers, callers and deletions.
 *
 * @module
 */
import type { Call } from "../replicated/ReplicatedService.ts"

/** Whether every replica runs this call, now and after any upgrade. */
export const isReplayed = ({ refuse }: Call): boolean => refuse === undefined
