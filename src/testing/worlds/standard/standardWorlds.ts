/**
 * Small worlds for any protocol, made from its claims and its interface.
 *
 * @module
 */
import { Effect, Schema } from "effect"
import { messageOf } from "../../../internal/messageOf.ts"
import { checkOptions } from "../../../internal/options.ts"
import {
  allPropose,
  checkDefinition,
  nearestSize,
  problemWithSize,
  toleratesByzantine,
} from "../../../protocols/Claims.ts"
import type * as Literal from "../../../protocols/log/LiteralProtocol.ts"
import { type AnyProtocol, withClaims } from "../../../protocols/Protocol.ts"
import { withClocks } from "./clocks.ts"
import { ofConsensus } from "./consensus.ts"
import { ofGeneric } from "./generic.ts"
import { ofLeaderless } from "./leaderless.ts"
import { ofLiars } from "./liars.ts"
import { ofLog } from "./log.ts"
import { ofRegister } from "./register.ts"
import { configOf, names, type Size, type StandardWorld, type WorldConfig, type Worlds } from "./WorldConfig.ts"

/** The protocol has no standard world like the one that was asked for. */
export class NotExplorable extends Schema.TaggedError<NotExplorable>()("NotExplorable", {
  protocol: Schema.String,
  problem: Schema.String,
}) {
  override get message(): string {
    return `cannot explore ${this.protocol}: ${this.problem}`
  }
}

function* problems(protocol: AnyProtocol, size: Size): Generator<string> {
  for (const what of ["nodes", "commands"] as const) {
    const [given, most] = [size[what], names[what].length]
    if (!Number.isInteger(given) || given < 1 || given > most) yield `give 1 to ${most} ${what}, not ${given}`
  }
  if (!Number.isSafeInteger(size.crashes) || size.crashes < 0) yield `give 0 or more crashes, not ${size.crashes}`
  if (size.crashes > 0 && !protocol.bears.includes("crash")) yield "it does not claim to tolerate crashes, so give 0"
  const problem = problemWithSize(protocol, size.nodes)
  if (problem !== undefined) yield problem
}

/** Throws if the roles cannot be made, or cannot serve the clients. */
const worldsOf = (protocol: AnyProtocol, config: WorldConfig): Worlds => {
  switch (protocol.kind) {
    case "log":
      if (allPropose(protocol)) return ofLeaderless(protocol, config)
      return toleratesByzantine(protocol) ? ofLiars(protocol, config) : ofLog(protocol, config)
    case "consensus":
      return ofConsensus(protocol, config)
    case "generic":
      return ofGeneric(protocol, config)
    case "register":
      return ofRegister(protocol, config)
  }
}

/** The standard worlds of a protocol, and its free one. */
export const allWorlds = (
  protocol: AnyProtocol,
  { nodes = nearestSize(protocol, 3), commands = 2, crashes = protocol.bears.includes("crash") ? 1 : 0 }: {
    readonly [K in keyof Size]?: Size[K] | undefined
  },
): Effect.Effect<Worlds, NotExplorable> =>
  Effect.gen(function* () {
    const refuse = (problem: string) => new NotExplorable({ protocol: protocol.name, problem })
    const size = { nodes, commands, crashes }
    for (const problem of problems(protocol, size)) return yield* refuse(problem)
    const worlds = yield* Effect.try({
      try: () => worldsOf(protocol, configOf(protocol, size)),
      catch: (cause) => refuse(messageOf(cause)),
    })
    const problem = yield* worlds.problem ?? Effect.undefined
    return yield* problem === undefined ? withClocks(worlds, protocol) : refuse(problem)
  })

/**
 * The standard worlds of a protocol. Each has only faults that the protocol claims to tolerate, and checks what its
 * interface promises.
 *
 * If every member of a log proposes, commands arrive at any moment in all worlds but `progress`. Each adds something:
 *
 * - `duel`: nothing, so some command must be decided without a timer.
 * - `timers`: each timer of one member.
 * - `late-proposer`, `takeover`: a timeout while another member is slow, if fail-over is claimed.
 * - `comeback`, `proposer-crash`, `acceptor-crash`: a restart.
 * - `reads`, `snapshot`: those requests, if they are claimed.
 *
 * These judge only events and answers: agreement, validity, the order of slots, each client's position, reads and
 * snapshots. They count no copies, so a missing one shows only when its slot is decided anew.
 *
 * @example
 * ```ts
 * import { Raft } from "@synod/synod/protocols"
 * import { Explore, standardWorlds } from "@synod/synod/testing"
 * import { Effect } from "effect"
 *
 * const reports = Effect.flatMap(
 *   standardWorlds(Raft.raft, { crashes: 0 }),
 *   Effect.forEach((world) => Explore.check(world)),
 * )
 * ```
 */
export const standardWorlds = (
  protocol: AnyProtocol | Literal.LogProtocol,
  size: { readonly [K in keyof Size]?: Size[K] | undefined } = {},
): Effect.Effect<ReadonlyArray<StandardWorld>, NotExplorable> => {
  checkOptions("standardWorlds", size, { nodes: "number", commands: "number", crashes: "number" }, "misspellings")
  const claimed = withClaims<AnyProtocol>(protocol)
  checkDefinition(claimed.kind, claimed)
  return Effect.map(allWorlds(claimed, size), ({ standard }) => standard)
}

/** The worlds of a protocol that have no end, for `Explore.check(world, { search: "guided" })`. */
export const endlessWorlds = (
  protocol: AnyProtocol,
  size: { readonly [K in keyof Size]?: Size[K] | undefined } = {},
): Effect.Effect<ReadonlyArray<StandardWorld>, NotExplorable> => {
  checkOptions("endlessWorlds", size, { nodes: "number", commands: "number", crashes: "number" }, "misspellings")
  checkDefinition(protocol.kind, protocol)
  return Effect.map(allWorlds(protocol, size), ({ endless = [], free }) => [...endless, free])
}
