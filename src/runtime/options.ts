/**
 * The forms of the options of a node. Every protocol takes these options too.
 *
 * @module
 */

/** The options that a protocol passes on from its user. */
export const memberForms = {
  id: "string",
  members: "array",
  mailboxCapacity: "number",
  restarts: { max: "number", within: "duration" },
  edge: ["checked", "unchecked"],
  spans: "boolean",
} as const

/** All but the roles. */
export const hostForms = { ...memberForms, admitsAll: "boolean", onEvent: "object", retirement: "object" } as const

/** The options of `Node.make`. */
export const nodeForms = { ...hostForms, roles: "array" } as const
