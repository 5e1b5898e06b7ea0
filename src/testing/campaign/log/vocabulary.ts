/**
 * What the checks on replicas understand of a protocol. They find it out from its role, never from its name.
 *
 * @module
 */
import { Effect, Predicate, SchemaAST } from "effect"
import { memoize } from "effect/Function"
import * as Address from "../../../model/Address.ts"
import { majority, type Quorums } from "../../../model/Quorum.ts"
import type { Answer } from "../../../protocols/log/Action.ts"
import type { LogProtocol } from "../../../protocols/log/LogProtocol.ts"
import { settle } from "../../../protocols/log/settings.ts"
import type { Internal as OfMultiPaxos } from "../../../protocols/multipaxos/Action.ts"
import { multiPaxos } from "../../../protocols/multipaxos/layer.ts"
import type { Internal as OfRaft } from "../../../protocols/raft/election.ts"
import { PrePrepare } from "../../../protocols/pbft/messages.ts"
import { raft } from "../../../protocols/raft/layer.ts"
import { viewstamped } from "../../../protocols/viewstamped/layer.ts"
import type { Internal as OfViewstamped } from "../../../protocols/viewstamped/viewChange.ts"
import type { Role } from "../../../role/Role.ts"
import { NodeId } from "../../../model/NodeId.ts"

/** The messages whose meaning the checks know. Any protocol may use them. */
export type Said = OfMultiPaxos | OfRaft | OfViewstamped | Answer

/** What the checks understand of a protocol. */
export interface Vocabulary {
  /** The tags of the known messages that it uses. A message of its own with such a tag may mean something else. */
  readonly tags: ReadonlySet<string>
  readonly isKnown: (message: unknown) => message is Said
  /** Whether a replica keeps its latest leadership as a ballot. If it keeps a round, each round has one leader. */
  readonly keepsBallots: boolean
  /** Whether it has the state and the disk of the common parts of logs. */
  readonly isCommon: boolean
  /** Whether it uses the signed messages of PBFT. */
  readonly signs: boolean
}

const optionsWith = (quorums: Quorums) => Effect.runSync(settle(quorums))

const roleOf = ({ makeReplica }: LogProtocol): Role => makeReplica(optionsWith(majority(3)))

const membersOf = (ast: SchemaAST.AST): ReadonlyArray<SchemaAST.AST> =>
  SchemaAST.isUnion(ast) ? ast.types.flatMap(membersOf) : [ast]

const messagesOf = ({ receives, sends }: Role): ReadonlyArray<SchemaAST.AST> =>
  [receives.ast, sends.ast].flatMap(membersOf)

const tagsOf = (message: SchemaAST.AST): ReadonlyArray<string> =>
  (SchemaAST.isObjects(message) ? message.propertySignatures : [])
    .flatMap(({ name, type }) => name === "_tag" && SchemaAST.isLiteral(type) ? [String(type.literal)] : [])

/** The vocabulary of a protocol. */
export const vocabularyOf: (protocol: LogProtocol) => Vocabulary = memoize((protocol: LogProtocol): Vocabulary => {
  const known = new Set([multiPaxos, raft, viewstamped].map(roleOf).flatMap(messagesOf))
  const role = roleOf(protocol)
  const tags = new Set(messagesOf(role).filter((message) => known.has(message)).flatMap(tagsOf))
  const members = ["a", "b", "c"].map((name) => NodeId.make(name))
  const initial = role.initial({ self: Address.make(NodeId.make("a"), role.name), members })
  return {
    tags,
    isCommon: "whole" in initial,
    signs: messagesOf(role).includes(PrePrepare.schema.ast),
    isKnown: (message): message is Said => Predicate.hasProperty(message, "_tag") && tags.has(String(message._tag)),
    keepsBallots: typeof Reflect.get(initial, protocol.latest.slice(protocol.latest.indexOf(".") + 1, -1)) !== "number",
  }
})

/** The quorums that a protocol counts with if its settings name these. */
export const quorumsOf = ({ engineOf }: LogProtocol, given: Quorums): Quorums =>
  engineOf(optionsWith(given)).quorums ?? given
