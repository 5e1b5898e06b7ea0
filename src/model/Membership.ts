/**
 * Which cluster a node belongs to, as its disk records it, and what two nodes compare when they connect.
 *
 * A cluster is known by its id, and until it has one by the names of its founders: members, machines and addresses may change. A
 * member runs on one disk at a time. The others remember which, and how far it had come. So a disk that was given up, an older copy,
 * or a second machine of the same name cannot take part.
 *
 * @module
 */
export { conflictWith } from "./membership/conflict.ts"
export { introduce, Introduction, type Past, pastOf, type Self } from "./membership/introduction.ts"
export { meet, type Meeting } from "./membership/meeting.ts"
export {
  among,
  Disk,
  isSame,
  isUnmet,
  list,
  make,
  manual,
  Membership,
  noteProgress,
  restored,
  type Source,
} from "./membership/record.ts"
