/** A cluster in this process, with a table of customers. */
import { expect } from "@effect/vitest"
import { Effect, Exit, Layer, References, Schema, Scope } from "effect"
import { RpcGroup } from "effect/rpc"
import { ReplicatedService, Table } from "../../../src/mod.ts"
import type { Server } from "../../../src/serve/mod.ts"
import { freePorts, temporaryDirectory } from "../../cli/program.ts"
import { deployed } from "../fixture.ts"

const Customers = Table.schema(
  Schema.Struct({ id: Schema.Int, name: Schema.String, city: Schema.String, cents: Schema.BigInt }),
  { key: ({ id }) => id, indexes: { city: ({ city }) => city }, unique: { name: ({ name }) => name } },
)

const customers = Array.from(
  { length: 30 },
  (_, id) => ({ id, name: `customer ${id}`, city: id % 10 === 0 ? "Oslo" : "Rome", cents: 2n ** 64n }),
)

const Shop = ReplicatedService.make("Shop", {
  rpcs: RpcGroup.make(),
  state: Schema.Struct({ customers: Customers, motto: Schema.String }),
  initial: { customers: Table.fromIterable(Customers, customers), motto: "always open" },
  handlers: {},
})

export const eventually = <A>(look: () => Promise<A>) => expect.poll(look, { timeout: 60_000 })

/** Starts the nodes, and waits until they are ready. */
export const cluster = Effect.fnUntraced(
  function* (names: ReadonlyArray<string>, more: Server.Settings, options: Partial<Server.Options> = {}) {
    const [directory, port, scope] = [temporaryDirectory(), freePorts(), yield* Effect.scope]
    const members = names.map((node, at) => `${node}=127.0.0.1:${port + at}:${port + 100 + at}`).join()
    const scopes = new Map(names.map((node) => [node, Scope.forkUnsafe(scope)]))
    for (const [node, own] of scopes) {
      const secret = "correct horse battery staple"
      const settings = { node, members, secret, disk: "new", directory: `${directory}/${node}`, ...more }
      yield* Layer.buildWithScope(deployed(settings, { services: [Shop], ...options }), own)
    }
    const urlOf = (node: string) => `http://127.0.0.1:${port + 100 + names.indexOf(node)}`
    for (const node of names) {
      yield* Effect.promise(() =>
        eventually(async () => (await fetch(`${urlOf(node)}/ready?vote`)).text()).toBe("ready\n")
      )
    }
    const stop = (node: string) => Effect.runPromise(Scope.close(scopes.get(node) ?? expect.unreachable(), Exit.void))
    return { urlOf, stop }
  },
  Effect.provideService(References.MinimumLogLevel, "None"),
)
