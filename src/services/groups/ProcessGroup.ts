/**
 * Process groups: all members get the same messages and the same views, in the same order.
 *
 * @module
 */
export * from "./Definition.ts"
export * from "./errors.ts"
export * from "./Group.ts"
export * from "./Member.ts"
