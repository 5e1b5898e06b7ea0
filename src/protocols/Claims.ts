/**
 * What a protocol claims about itself. Every tool draws its faults and judges by these claims.
 *
 * @module
 */
import { checkOptions, type Forms } from "../internal/options.ts"
import type { FaultClass } from "../model/FaultClass.ts"

/** The numbers of members with which a protocol works. */
export interface Sizes {
  readonly least: number
  readonly most: number
}

/** The claims of every protocol. */
export interface Claims {
  /** Default: from 1, without a limit. */
  readonly sizes: Sizes
  /** Whether the protocol works with any two quorums that meet, and not only with majorities. Default: true. */
  readonly flexibleQuorums: boolean
  /** The classes of faults under which it stays safe. Default: crash, omission and timing. */
  readonly bears: ReadonlyArray<FaultClass>
  /** How many members may be gone for good while the others go on, in a cluster of this size. Default: a minority. */
  readonly nodesThatMayFail: (members: number) => number
  /**
   * How many members may be without their disks at the same time and still get their votes back, in a cluster of this
   * size. Default: none.
   */
  readonly disksThatMayBeLost: (members: number) => number
  /**
   * Who leads a new cluster: the member at this index, the first one whose election timeout ends (`"elected"`), or
   * `"nobody"` in a protocol without a leader. Default: `"elected"` for a log, and otherwise `"nobody"`.
   */
  readonly firstLeader: number | "elected" | "nobody"
  /** Whether the others go on without the leader. If not, the first leader must always come back. Default: true. */
  readonly failOver: boolean
  /**
   * What its roles assume of `now`: no reading is more than this many milliseconds below an earlier one, at any node and
   * across restarts. It says nothing about timers. Default: Infinity, so it must be safe whatever the clocks show.
   */
  readonly maxClockSkewMs?: number
}

const claimForms: Forms<Claims> = {
  sizes: { least: "number", most: "number" },
  flexibleQuorums: "boolean",
  bears: "array",
  nodesThatMayFail: "function",
  disksThatMayBeLost: "function",
  firstLeader: "any",
  failOver: "boolean",
  maxClockSkewMs: "number",
}

/** The forms that the definitions of all protocols share. A definition may spread a protocol that is already made. */
const protocolForms = {
  ...claimForms,
  name: "string",
  kind: "unlisted",
  madeOf: "unlisted",
  make: "unlisted",
  layer: "unlisted",
  variant: "unlisted",
} as const

const roleForms = { ...protocolForms, makeRoles: "function", setsOf: "function" } as const

/** The fields that each kind of protocol may have. */
export const formsOf = {
  consensus: roleForms,
  register: { ...roleForms, swaps: "boolean" },
  generic: { ...roleForms, orderedAt: ["commit", "execution"] },
  log: {
    ...protocolForms,
    makeReplica: "function",
    rulesOf: "function",
    latest: "string",
    leastToElect: "function",
    handOver: "boolean",
    reads: ["leased", "confirmed", "custom", "none"],
    proposers: ["leader", "all"],
    snapshots: "boolean",
    check: "unlisted",
    engineOf: "unlisted",
    withViewService: "unlisted",
  },
} as const

/**
 * Throws if a field has the wrong form, or a claim about faults is misspelled. It warns of other unknown fields. Call it where a protocol is used. A protocol is made
 * while its module loads, and a throw there would come before `main` can report it.
 */
export const checkDefinition = (kind: keyof typeof formsOf, protocol: { readonly name: string }): void =>
  checkOptions(protocol.name, protocol, formsOf[kind], [
    "bears",
    "nodesThatMayFail",
    "disksThatMayBeLost",
    "maxClockSkewMs",
  ])

/** The claims of a protocol for a replicated log. */
export interface LogClaims extends Claims {
  /** Whether a leader that resigns hands over to another member. Default: like `failOver`. */
  readonly handOver: boolean
  /**
   * How reads are linearizable. `"confirmed"`: the leader asks a quorum, as the common parts of logs do. `"leased"`: it may
   * also hold a lease. `"custom"`: in a way of the protocol's own. `"none"`: they are not, so no service can run on this log.
   * Default: `"leased"`.
   */
  readonly reads: "leased" | "confirmed" | "custom" | "none"
  /**
   * Who puts commands into slots. With `"all"`, nobody leads, the members are fixed, and reads are `"custom"` by default.
   * `failOver` then says whether the others go on without a member. Default: `"leader"`.
   */
  readonly proposers?: "leader" | "all"
  /**
   * Whether a snapshot can replace the first slots. Only a log in which all propose may do without, and no service can run
   * on it then. Default: true.
   */
  readonly snapshots?: boolean
}

/** The claims of a protocol for registers. */
export interface RegisterClaims extends Claims {
  /** Whether the register has compare-and-swap. If not, it only reads and writes, and its roles never get a swap. Default: true. */
  readonly swaps: boolean
}

/** The claims of a protocol for generic broadcast. */
export interface GenericClaims extends Claims {
  /**
   * From when a command precedes the conflicting commands that are submitted later: from its `"commit"`, or only from its
   * first `"execution"`. Default: `"commit"`, so that a client can take a committed write as done.
   */
  readonly orderedAt: "commit" | "execution"
}

/** The claims that an author leaves out. */
export const usual: Claims = {
  sizes: { least: 1, most: Infinity },
  flexibleQuorums: true,
  bears: ["crash", "omission", "timing"],
  nodesThatMayFail: (members) => Math.floor((members - 1) / 2),
  disksThatMayBeLost: () => 0,
  firstLeader: "nobody",
  failOver: true,
  maxClockSkewMs: Infinity,
}

/** The claims that the author of a register leaves out. */
export const usualOfRegister: RegisterClaims = { ...usual, swaps: true }

/** The claims that the author of a generic broadcast leaves out. */
export const usualOfGeneric: GenericClaims = { ...usual, orderedAt: "commit" }

/** The claims that the author of a log leaves out. */
export const usualOfLog = ({ failOver = true, proposers = "leader" }: Partial<LogClaims>): LogClaims => ({
  ...usual,
  firstLeader: failOver ? "elected" : 0,
  handOver: failOver,
  reads: "leased",
  proposers,
  snapshots: true,
  ...proposers === "all" && { firstLeader: "nobody", handOver: false, reads: "custom" },
  ...proposers === "all" && !failOver && { nodesThatMayFail: () => 0 },
})

export const names: ReadonlyArray<string> = Object.keys(usual)

export const namesOfLog: ReadonlyArray<string> = Object.keys(usualOfLog({}))

export const namesOfRegister: ReadonlyArray<string> = Object.keys(usualOfRegister)

/** Whether a protocol stays safe while members lie. Its members are then fixed, because views trust every member. */
export const toleratesByzantine = ({ bears = usual.bears }: Partial<Pick<Claims, "bears">>): boolean =>
  bears.includes("arbitrary")

/** Whether a protocol is a log in which every member proposes. */
export const allPropose = (claims: Partial<LogClaims>): boolean => claims.proposers === "all"

/** Whether a log runs without views. It then has no `engineOf`, and its state is its own affair. */
export const hasFixedMembers = (claims: Partial<LogClaims>): boolean => toleratesByzantine(claims) || allPropose(claims)

/** The bound on clocks that a protocol claims; Infinity if it claims none. */
export const skewOf = ({ maxClockSkewMs = Infinity }: Pick<Claims, "maxClockSkewMs"> = {}): number => maxClockSkewMs

/** Why a tool cannot test this protocol with another skew than it claims; `undefined` if it can. */
export const problemWithSkew = (claims: Claims | undefined): string | undefined =>
  skewOf(claims) < Infinity
    ? undefined
    : "it claims no maxClockSkewMs, so it is tested with any clocks. Add that claim, or remove --skew"

/** Says that a run has left the claim of its protocol. */
export const formatExcess = (skewMs: number, claimedMs: number): string =>
  `The claim was exceeded: clocks were ${skewMs} ms apart, and maxClockSkewMs is ${claimedMs}. ` +
  "So this run shows no bug in the protocol."

/** How many of this many members may lie: fewer than a third. */
export const maxLiars = (members: number): number => Math.floor((members - 1) / 3)

/** The sizes as they follow "works with": "3 to 5 members". */
export const formatSizes = ({ least, most }: Sizes): string =>
  most === Infinity
    ? `${least} or more members`
    : least === most
    ? `exactly ${least} members`
    : `${least} to ${most} members`

/** Why a protocol cannot run on this many members; `undefined` if it can. */
export const problemWithSize = (
  { name, sizes }: Pick<Claims, "sizes"> & { readonly name: string },
  members: number,
): string | undefined =>
  members >= sizes.least && members <= sizes.most
    ? undefined
    : `${name} works with ${formatSizes(sizes)}, not with ${members}`

/** The size that is nearest to this one among those with which a protocol works. */
export const nearestSize = ({ sizes: { least, most } }: Pick<Claims, "sizes">, members: number): number =>
  Math.min(Math.max(members, least), most)

/** The claims in one line, as an author would write them, for a cluster of this size. */
export const format = (claims: Claims | LogClaims | RegisterClaims | GenericClaims, members: number): string =>
  [
    `bears: ${claims.bears.join(", ")}`,
    `nodesThatMayFail: ${claims.nodesThatMayFail(members)} of ${members}`,
    `disksThatMayBeLost: ${claims.disksThatMayBeLost(members)} of ${members}`,
    `flexibleQuorums: ${claims.flexibleQuorums}`,
    `firstLeader: ${claims.firstLeader}`,
    `failOver: ${claims.failOver}`,
    ...skewOf(claims) < Infinity ? [`maxClockSkewMs: ${claims.maxClockSkewMs}`] : [],
    ..."reads" in claims ? [`handOver: ${claims.handOver}`, `reads: ${claims.reads}`] : [],
    ...allPropose(claims) ? ["proposers: all"] : [],
    ..."snapshots" in claims && claims.snapshots === false ? ["snapshots: false"] : [],
    ..."orderedAt" in claims ? [`orderedAt: ${claims.orderedAt}`] : [],
    ..."swaps" in claims ? [`swaps: ${claims.swaps}`] : [],
  ].join("; ")
