/**
 * `synod members` and `synod protocol`: changes of a running cluster.
 *
 * @module
 */
import { Effect, Option, Schema } from "effect"
import { Argument, Command, Flag } from "effect/cli"
import * as Location from "../../model/Location.ts"
import { NodeId } from "../../model/NodeId.ts"
import type { Change } from "../../model/Reconfiguration.ts"
import { contactOf, Members } from "../../serve/settings/Member.ts"
import { atPartition, partitionClient as client } from "./asClient.ts"
import { runCommand } from "./ending.ts"
import { argument, boolean, json, text, withJson } from "./flags.ts"
import * as Modules from "./modules.ts"

const list = Effect.flatMap(Modules.members, ({ list }) => list)
const change = (wanted: Change) => Effect.flatMap(Modules.members, ({ change }) => change(wanted))

const shape = "NAME=HOST:PEER-PORT:CLIENT-PORT"

const name = (what: string) => argument("name", what).pipe(Argument.withSchema(NodeId))

const parse = (text: string) =>
  Option.flatMap(
    Schema.decodeOption(Members)(text),
    ([only, ...more]) => only === undefined || more.length > 0 ? Option.none() : Option.some(contactOf(only)),
  )

const newNode = argument("node", `The new node: ${shape}`).pipe(
  Argument.filterMap(parse, (text) => `one node, as ${shape}${text.includes(",") ? "" : Location.hintOn(text)}`),
)

const add = Command.make(
  "add",
  { ...client, newNode },
  ({ newNode, ...at }) => atPartition(at, change({ _tag: "Add", ...newNode })),
).pipe(
  withJson,
  Command.withDescription("Adds a node, and waits until it has caught up and votes. Start it with synod serve --join"),
)

const remove = Command.make(
  "remove",
  { ...client, node: name("The member or learner to remove") },
  ({ node, ...at }) => atPartition(at, change({ _tag: "Remove", node })),
).pipe(withJson, Command.withDescription("Removes a node. Keep it running until the command is done"))

const replace = Command.make(
  "replace",
  { ...client, old: name("The member that leaves. It may be dead"), newNode },
  ({ newNode, old, ...at }) => atPartition(at, change({ _tag: "Replace", old, ...newNode })),
).pipe(withJson, Command.withDescription("Adds a node, and removes another once the new one has caught up"))

const move = Command.make(
  "move",
  {
    ...client,
    node: name("The member that moves"),
    address: argument("address", "Its new address: HOST:PEER-PORT:CLIENT-PORT"),
  },
  ({ address, node, ...at }) => atPartition(at, change({ _tag: "Move", node, address })),
).pipe(withJson, Command.withDescription("Gives a member another address, and waits until it runs there"))

const recoverCommand = Command.make(
  "recover",
  {
    options: {
      from: text("from", "PATH", "The directory of the stopped survivor whose log ends last. It is not changed"),
      cluster: text("cluster", "NAME", "A new name for the cluster, which keeps the old nodes out").pipe(
        Flag.withSchema(Schema.NonEmptyString),
      ),
      directory: text("directory", "PATH", "The directory for the new disk. It must be empty, or not exist yet"),
      protocol: text("protocol", "NAME", "The protocol of the new cluster (default: that of the survivor)").pipe(
        Flag.optional,
      ),
      isAgreed: boolean("yes", "Do not ask"),
    },
    json,
  },
  ({ options }) => runCommand(Effect.flatMap(Modules.restore, ({ recover }) => recover(options))),
).pipe(
  withJson,
  Command.withDescription(
    "The last resort if the cluster can never serve again: goes on from one survivor. It may lose writes",
  ),
)

export const membersCommand = Command.make("members", client, (at) => atPartition(at, list)).pipe(
  withJson,
  Command.withDescription("Lists the members with their state, or changes them while the cluster serves"),
  Command.withSubcommands([add, remove, replace, move, recoverCommand]),
)

export const protocolCommand = Command.make(
  "protocol",
  {
    ...client,
    protocol: argument("name", "A protocol that all nodes know, such as raft"),
  },
  ({ protocol, ...at }) =>
    atPartition(at, Effect.flatMap(Modules.members, ({ changeProtocol }) => changeProtocol(protocol))),
).pipe(withJson, Command.withDescription("Changes the protocol of the cluster while it serves"))
