/**
 * What the subjects of logs and services claim. It is only data, so a program can list subjects without loading the
 * simulator.
 *
 * @module
 */
import type { Subject } from "./Subject.ts"

/** The situations that a campaign of any protocol for a log should reach. */
export const logSituations = [
  "a new leader while slots are in flight",
  "a slot proposed again in a higher ballot",
  "a leader that steps down before another takes over",
  "a leader that hands over",
  "a snapshot installed by a replica that was behind",
  "a vote lost with a disk and regained",
] as const

/** The situations that a campaign of any service should reach on the client's side. */
export const clientSituations = [
  "a call retried on another node",
  "a client that lost its connection to a node",
] as const

/** The claims of a service that should also reach these situations. */
export const serviceClaims = (situations: ReadonlyArray<string>): Omit<Subject, "draw" | "name"> => ({
  kind: "service",
  bears: ["crash", "omission", "timing"],
  situations: [...logSituations, ...clientSituations, ...situations],
})
