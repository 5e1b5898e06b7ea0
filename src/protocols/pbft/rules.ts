/**
 * The rules of PBFT. A variant replaces some of them.
 *
 * @module
 */
import { mostLiars } from "../Claims.ts"
import type { Rules, Settings } from "./Action.ts"
import { certifies } from "./certificates.ts"
import { brings, isSound, plan } from "./plan.ts"

/** The least number of members such that any two such sets share f + 1. Of 3f + 1 members, that is 2f + 1. */
export const quorum = (members: number): number => Math.ceil((members + mostLiars(members) + 1) / 2)

/** The rules of a replica with these settings. */
export const rulesOf = ({ checks = false, ...options }: Settings): Rules => ({
  ...options,
  checks,
  checkpointInterval: 16,
  span: 64,
  quorum,
  joinAt: (members) => mostLiars(members) + 1,
  leaveAt: quorum,
  certifies,
  brings,
  isSound,
  plan,
})
