/**
 * The protocols of this program. Every command finds them here.
 *
 * @module
 */
import { Effect, Schema } from "effect"
import { multiPaxos } from "../protocols/multipaxos/layer.ts"
import { paxos } from "../protocols/paxos/layer.ts"
import { pbft } from "../protocols/pbft/layer.ts"
import { primaryBackup } from "../protocols/primary-backup/primaryBackupProtocol.ts"
import type { AnyProtocol } from "../protocols/Protocol.ts"
import { raft } from "../protocols/raft/layer.ts"
import { viewstamped } from "../protocols/viewstamped/layer.ts"
import { casPaxos, chain, epaxos, fastPaxos, mencius } from "../variants/mod.ts"
import { Extensions } from "./Extensions.ts"

const standard: ReadonlyArray<AnyProtocol> = [paxos, multiPaxos, raft, viewstamped]

/** Further ready-made protocols. One of the program's own replaces that of the same name. */
const variants: ReadonlyArray<AnyProtocol> = [primaryBackup, fastPaxos, casPaxos, chain, mencius, epaxos, pbft]

/** The ready-made protocols, then the program's own. */
export const Protocols: Effect.Effect<ReadonlyArray<AnyProtocol>> = Effect.map(
  Extensions,
  ({ protocols: own = [] }) => {
    const kept = variants.filter((variant) => own.every(({ name }) => name !== variant.name))
    return [...new Set([...standard, ...kept, ...own])]
  },
)

/** The program has no protocol of this name. */
export class UnknownProtocol extends Schema.TaggedError<UnknownProtocol>()("UnknownProtocol", {
  given: Schema.String,
  known: Schema.Array(Schema.String),
}) {
  override get message(): string {
    return `this program has no protocol "${this.given}": choose one of ${this.known.join(", ")}, or pass yours to ` +
      "main({ protocols }) and run that program"
  }
}

export const protocolNamed = (given: string): Effect.Effect<AnyProtocol, UnknownProtocol> =>
  Effect.flatMap(Protocols, (all) => {
    const found = all.find(({ name }) => name === given)
    return found === undefined
      ? new UnknownProtocol({ given, known: all.map(({ name }) => name) })
      : Effect.succeed(found)
  })
