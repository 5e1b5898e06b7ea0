/**
 * Which cluster a node belongs to, as its disk records it, and what two nodes compare when they connect.
 *
 * A cluster is known by its id, and until it has one by the names of its founders: members, machines and addresses may change. A
 * member runs on one disk at a time. The others remember which, and how far it had come. So a disk that was given up, an older copy,
 * or a second machine of the same name cannot take part.
 *
 * @module
 */
export * from "./membership/conflict.ts"
export * from "./membership/introduction.ts"
export * from "./membership/meeting.ts"
export * from "./membership/record.ts"
