/**
 * `synod compare`: measures the commit latency of protocols side by side.
 *
 * @module
 */
import { Effect } from "effect"
import { Command, Flag } from "effect/cli"
import { exitWith, runCommand } from "./ending.ts"
import { boolean, countOr, text, withOtherwise } from "./flags.ts"
import { json, withJson } from "./json.ts"
import * as Modules from "./modules.ts"

export const compareCommand = Command.make(
  "compare",
  {
    protocols: text(
      "protocol",
      "NAME",
      "A protocol to show beside Paxos and Multi-Paxos. Repeat it for more (default: the program's own, or else all)",
    ).pipe(Flag.atLeast(0)),
    regions: text(
      "regions",
      "FILE",
      "A CSV table of round trips in ms, with the regions across and down (default: three and five regions of the world)",
    ).pipe(Flag.optional),
    leader: text("leader", "REGION", "Where the leader is (default: the first region, and for conflicts the best one)")
      .pipe(Flag.optional),
    nodes: countOr(3, "nodes", "COUNT", "How many nodes count round trips and run live. Regions have one node each"),
    quick: boolean("quick", "Take fewer samples. The figures are noisier"),
    isSimulated: boolean("simulated", "Run no live nodes. The figures are then the same on every machine"),
    output: text("output", "DIRECTORY", withOtherwise("Where to write compare.html and compare.json", "here"))
      .pipe(Flag.withAlias("o"), Flag.withDefault(".")),
    json,
  },
  ({ json: _, ...options }) =>
    runCommand(Effect.flatMap(Modules.compare, ({ compare }) => compare(options))).pipe(
      Effect.map((isWell) => exitWith(isWell ? 0 : 1)),
    ),
).pipe(
  withJson,
  Command.withDescription(
    "Compares protocols: round trips, messages and syncs per commit, latency by region and by rate of conflicts",
  ),
)
