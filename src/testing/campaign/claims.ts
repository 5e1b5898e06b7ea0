/**
 * The situations that the subjects of logs and services should reach, by the claims of their protocol. It loads no
 * simulation, so a program can list its subjects cheaply.
 *
 * @module
 */
import type { LogClaims } from "../../protocols/Claims.ts"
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
const clientSituations = [
  "a call retried on another node",
  "a client that lost its connection to a node",
] as const

const losesDisks = ({ disksThatMayBeLost, sizes }: LogClaims): boolean =>
  disksThatMayBeLost(Math.min(Math.max(5, sizes.least), sizes.most)) > 0

/** The situations that only some protocols can reach. */
const needs: { readonly [situation: string]: (claims: LogClaims) => boolean } = {
  "a leader that hands over": ({ failOver, handOver }) => failOver && handOver,
  "a vote lost with a disk and regained": losesDisks,
  "an old copy of a stopped node's disk that was refused": losesDisks,
  "an old copy of a running node's disk that was refused": losesDisks,
  "a vote regained while no client called": losesDisks,
  "a read index given": ({ reads }) => reads !== "none",
}

/** Those of the situations that a protocol with these claims can reach. */
export const reachable = (claims: LogClaims, situations: ReadonlyArray<string>): ReadonlyArray<string> =>
  situations.filter((situation) => needs[situation]?.(claims) ?? true)

/** The claims of a service that should also reach these situations. */
export const serviceClaims = (situations: ReadonlyArray<string>): Omit<Subject, "draw" | "name"> => ({
  kind: "service",
  bears: ["crash", "omission", "timing"],
  situations: [...logSituations, ...clientSituations, ...situations],
})
