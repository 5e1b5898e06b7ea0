/** Runs the script of a witness on three deployed nodes in virtual time, with clients whose connections it controls. */
import { Context, Effect, References, type Scope } from "effect"
import { make as makeClient, ReplicatedClient } from "../../../src/connect/ReplicatedClient.ts"
import { NodeId } from "../../../src/model/NodeId.ts"
import type { Server } from "../../../src/serve/mod.ts"
import * as Site from "../../../src/testing/cluster/Site.ts"
import { startFreeRun } from "../../../src/testing/simulation/Run.ts"
import { Wire } from "../../support/Wire.ts"

export const nodes = ["a", "b", "c"].map((name) => NodeId.make(name))

/** One more client. `run` provides it to an effect. */
export const connect = Effect.fnUntraced(function* (site: Site.Site) {
  const wire = new Wire()
  const client = yield* makeClient(nodes.map((node) => wire.around(site.reach(node))))
  return { wire, run: Effect.provideService(ReplicatedClient, client) }
})

/** Starts the nodes with these settings, and runs a script with a client whose network has no faults. */
export const onSite = <A, E>(
  script: (site: Site.Site) => Effect.Effect<A, E, ReplicatedClient | Scope.Scope>,
  given: Server.Settings = {},
): Effect.Effect<A, unknown> =>
  Effect.gen(function* () {
    const settings = { members: Site.membersOf(nodes), ...given }
    const references = Context.make(References.MinimumLogLevel, "None")
    const site = yield* Site.make({
      nodes,
      programOf: (node) => ({ node, settings, references }),
      onFailure: () => Effect.void,
    })
    yield* Effect.forEach(nodes, site.started)
    yield* site.until(() => nodes, Site.isFounded)
    return yield* (yield* connect(site)).run(script(site))
  }).pipe(Effect.scoped, (run) => Effect.suspend(() => Effect.provideContext(run, startFreeRun(1))))
