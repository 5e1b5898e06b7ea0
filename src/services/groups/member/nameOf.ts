/**
 * How an error names a member.
 *
 * @module
 */
import type { Peer } from "../Member.ts"

export const nameOf = ({ id, name }: Peer): string => `member ${name === "" ? id : name}`
