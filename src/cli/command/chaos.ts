/**
 * `synod chaos`: breaks a live cluster and checks it.
 *
 * @module
 */
import { Effect } from "effect"
import { Argument, Command, Flag } from "effect/cli"
import { runCommand } from "./ending.ts"
import { count, countOr, protocol, text, withOtherwise } from "./flags.ts"
import { json, withJson } from "./json.ts"
import * as Modules from "./modules.ts"

export const chaosCommand = Command.make(
  "chaos",
  {
    options: {
      seconds: countOr(60, "seconds", "SECONDS", "How long faults strike", 86_400),
      nodes: count("nodes", "COUNT", withOtherwise("How many nodes a cluster has", "3, or the fewest that work"), 7)
        .pipe(Flag.optional),
      seed: Flag.Int("seed").pipe(
        Flag.withMetavar("SEED"),
        Flag.withDescription("Draw the same faults again. Their effects still depend on timing"),
        Flag.optional,
      ),
      service: Flag.Literals("service", ["key-value", "lock-server", "bank", "deploys"]).pipe(
        Flag.withMetavar("NAME"),
        Flag.withDescription(withOtherwise("Which service the clients use. The bank has two clusters", "key-value")),
        Flag.withDefault("key-value" as const),
      ),
      protocol,
      liars: Flag.Int("liars").pipe(
        Flag.withMetavar("COUNT"),
        Flag.withDescription(withOtherwise("How many nodes lie", "as many as the protocol tolerates")),
        Flag.filter((value) => value >= 0, () => "a whole number, 0 or more"),
        Flag.optional,
      ),
      port: count("port", "PORT", withOtherwise("The first port for nodes and proxies", "any free ones"), 65_000).pipe(
        Flag.optional,
      ),
      viewService: text(
        "view-service",
        "ADDRESSES",
        "Where a view service for primary-backup runs. No fault strikes it",
      ).pipe(Flag.optional),
      changeEvery: count(
        "change-every",
        "SECONDS",
        "Also change the protocol this often, or with five nodes the members",
      ).pipe(Flag.optional),
      keepData: text("keep-data", "PATH", "Keep disks, logs and histories in this directory, even if the run passes")
        .pipe(
          Flag.optional,
        ),
    },
    json,
  },
  ({ options }) => runCommand(Effect.flatMap(Modules.chaos, ({ chaos }) => chaos(options))),
).pipe(
  withJson,
  Command.withDescription(
    "Breaks a cluster of processes on this computer while clients use it, and checks what they observe",
  ),
)

/** A node with one version of the service that `chaos --service deploys` uses. Only `chaos` starts it. */
export const depotCommand = Command.make(
  "chaos-depot",
  { number: Argument.Int("number") },
  ({ number }) => runCommand(Effect.flatMap(Modules.chaosDepot, ({ serveDepot }) => serveDepot(number))),
).pipe(Command.unlisted)

/** A node that lies. Only `chaos` starts it. */
export const liarCommand = Command.make(
  "chaos-liar",
  { orders: Argument.File("orders", { mustExist: true }) },
  ({ orders }) => runCommand(Effect.flatMap(Modules.chaosLiar, ({ liar }) => liar(orders))),
).pipe(Command.unlisted)
