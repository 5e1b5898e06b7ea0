/** Runs the script of a witness on three deployed nodes in virtual time, with clients whose connections it controls. */
import { Context, Effect, References, type Scope } from "effect"
import { NodeId } from "../../../src/model/NodeId.ts"
import { make as makeClient, ReplicatedClient } from "../../../src/replicated/client/ReplicatedClient.ts"
import type { Transport } from "../../../src/replicated/client/Transport.ts"
import type { Server } from "../../../src/serve/mod.ts"
import * as Site from "../../../src/testing/cluster/Site.ts"
import { startFreeRun } from "../../../src/testing/simulation/Run.ts"

export const nodes = ["a", "b", "c"].map((name) => NodeId.make(name))

type Direction = "requests" | "responses"

/** The network between one client and all nodes. Each connection keeps the order of its messages. */
class Wire {
  private readonly held = new Map<Direction, Array<() => void>>()
  private readonly cuts = new Set<() => void>()

  /** Delays all messages in a direction from now on. */
  hold(direction: Direction): void {
    this.held.set(direction, [])
  }

  /** Delivers the delayed messages, and delays no more. */
  release(): void {
    for (const deliver of this.takeHeld()) deliver()
  }

  /** Breaks the connections at the client's end, and delays no more. The result lets their requests arrive after all. */
  cut(): () => void {
    const late = this.takeHeld()
    for (const cut of [...this.cuts]) cut()
    return () => late.forEach((deliver) => deliver())
  }

  around({ address, connect }: Transport): Transport {
    return {
      address,
      connect: (listener) => {
        const lost: typeof listener.lost = (problem) => this.cuts.delete(cut) && listener.lost(problem)
        const cut = () => lost("the connection broke")
        this.cuts.add(cut)
        const close = connect({
          lost,
          silent: () => this.cuts.has(cut) && listener.silent(),
          opened: (node, send, cluster) =>
            this.cuts.has(cut) &&
            listener.opened(node, (request) => this.pass("requests", () => send(request)), cluster),
          responded: (response) => this.pass("responses", () => this.cuts.has(cut) && listener.responded(response)),
        })
        return () => this.cuts.delete(cut) && close()
      },
    }
  }

  private pass(direction: Direction, deliver: () => void): void {
    const held = this.held.get(direction)
    if (held === undefined) deliver()
    else held.push(deliver)
  }

  private takeHeld(): ReadonlyArray<() => void> {
    const all = [...this.held.values()].flat()
    this.held.clear()
    return all
  }
}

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
