/** Deployed nodes on simulated machines, and what an operator sees of them. */
import { Context, Effect, Option, References, Result, type Scope } from "effect"
import { KeyValue, ReplicatedClient } from "../../src/mod.ts"
import { NodeId } from "../../src/model/NodeId.ts"
import { Replica } from "../../src/replicated/mod.ts"
import { ServeParts } from "../../src/serve/node.ts"
import * as Site from "../../src/testing/cluster/Site.ts"
import type { Program } from "../../src/testing/cluster/Site.ts"
import { Simulation } from "../../src/testing/mod.ts"

export const id = (name: string) => NodeId.make(name)
export const ids = (names: string) => Array.from(names, id)

/** Runs a program in virtual time, without logs. */
export const simulate = <A, E>(program: Effect.Effect<A, E, Scope.Scope>) =>
  Effect.map(
    Simulation.run(Effect.provideService(Effect.scoped(program), References.MinimumLogLevel, "None"), { seed: 1 }),
    ({ value }) => Option.getOrThrow(value),
  )

/** The program of a founder, which runs on the host of its name. */
export const founder = (node: string, founders = "abc", more: Partial<Program> = {}): Program => ({
  node: id(node),
  references: Context.empty(),
  ...more,
  settings: { members: Site.membersOf(ids(founders)), ...more.settings },
})

/** The program of a node that joins at these addresses. */
export const joiner = (node: string, join: string): Program => ({
  node: id(node),
  references: Context.empty(),
  settings: { join },
})

/** Starts a machine for each key of `programs`, which a test may change later. */
export const machines = Effect.fnUntraced(function* (programs: Record<string, Program | undefined>) {
  const failures = new Map<string, string>()
  const site = yield* Site.make({
    nodes: Object.keys(programs).map(id),
    programOf: (machine) => programs[machine],
    onFailure: (machine, { error }) => Effect.sync(() => void failures.set(machine, error.message)),
  })
  yield* Effect.sleep("3 seconds")
  const on = (machine: string) => site.on(id(machine))
  const status = (machine: string) =>
    Effect.map(site.statusOf(id(machine)), (status) => Option.getOrThrow(Option.fromUndefinedOr(status)))
  return {
    site,
    on,
    status,
    /** Why nodes have stopped by themselves. */
    failures,
    restart: (machine: string) => Effect.andThen(site.restart(id(machine)), Effect.sleep("3 seconds")),
    /** Writes a key through a node's own client, as an HTTP request does. */
    put: (machine: string, key: string, value = "x") =>
      on(machine)(Effect.flatMap(KeyValue.client, ({ Put }) => Put({ key, value }))),
    has: (machine: string, key: string) =>
      on(machine)(Effect.map(Effect.flatMap(KeyValue.client, ({ Get }) => Get({ key })), (entry) => entry != null)),
    /** A client of these hosts. */
    client: (hosts: string) => ReplicatedClient.layer(Array.from(hosts, (host) => site.reach(Site.clientPortOf(host)))),
  }
})

/** The problems and the ids of the clusters that a client finds. */
export const clustersSeen = Effect.map(
  Effect.flatMap(ReplicatedClient, ({ status }) => status),
  (nodes) => nodes.map(({ status }) => Result.isSuccess(status) ? status.success.cluster?.id : status.failure.problem),
)

/** Keeps a node to the rules under which the log holds commands, as a member of an older version would. */
export const withCommands = Context.make(ServeParts, {
  ...ServeParts.defaultValue(),
  replica: (options) => Replica.layer({ ...options, rules: 2 }),
})

/** A founder of such a cluster. */
export const founderOfCommands: typeof founder = (...given) => {
  const program = founder(...given)
  return { ...program, references: Context.merge(program.references, withCommands) }
}
