/** Partitions of one node each, with real sockets and disks, in this process. */
import { Context, Effect, Exit, Layer, Redacted, References, Schedule, Schema, Scope } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { TestConsole } from "effect/testing"
import { expect, it } from "vitest"
import { Actor, type Migration, ReadOnly, ReplicatedClient, WebSocketClient } from "@synod/synod"
import { isSet } from "../../src/cli/backup/BackupSet.ts"
import { run } from "../../src/cli/command.ts"
import { Extensions } from "../../src/cli/Extensions.ts"
import type { Services } from "../../src/serve/services.ts"
import { awaitSplit, beginSplit } from "../../src/partitions/operator/splits.ts"
import { command, platform } from "../cli/inProcess.ts"
import { freePorts, temporaryDirectory } from "../cli/program.ts"
import { deployed } from "../serve/fixture.ts"

const rpcs = RpcGroup.make(
  Rpc.make("Add", { payload: { amount: Schema.Int } }),
  Rpc.make("Pay", { payload: { to: Schema.String, amount: Schema.Int } }),
  Rpc.make("Balance", { success: Schema.Int }).annotate(ReadOnly, true),
)

/** A change within a helper does not show in the source of the partition key. */
export const contractWith = (homeOf = (key: string) => key, name = "Purse") =>
  Actor.make(name, { key: Schema.String, rpcs, partitionKey: (key) => homeOf(key) })

export const Purse = contractWith()

export const purses = (contract = Purse, migrations: ReadonlyArray<Migration.Migration> = []) =>
  Actor.implement(contract, {
    migrations,
    state: Schema.Struct({ balance: Schema.Int }),
    initial: { balance: 0 },
    handlers: {
      Add: ({ amount }, self) => Effect.asVoid(self.update(({ balance }) => ({ balance: balance + amount }))),
      *Pay({ amount, to }, self) {
        yield* self.update(({ balance }) => ({ balance: balance - amount }))
        yield* contract.send(to).Add({ amount })
      },
      Balance: (_, self) => Effect.map(self.state, ({ balance }) => balance),
    },
  })

const [token, operatorToken] = ["the-token-of-all-clients", "the-token-of-the-operator"]
export const asOperator = ["--operator-token", operatorToken]

export const synod = (...args: ReadonlyArray<string>) => Effect.promise(() => command(...args))

export const succeed = (...args: ReadonlyArray<string>) =>
  Effect.map(synod(...args), ({ code, err, out }) => {
    expect(code, err).toBe(0)
    return out
  })

/** Starts a command of a program with these services. `said` is all that it has printed so far. */
export const launch = Effect.fnUntraced(function* (services: Services, ...args: ReadonlyArray<string>) {
  const context = Context.add(yield* Layer.build(Layer.fresh(platform)), Extensions, { services, subjects: [] })
  const said = Effect.map(Effect.all([TestConsole.logLines, TestConsole.errorLines]), (all) => all.flat().join("\n"))
  return { fiber: yield* Effect.forkScoped(Effect.provide(run(args), context)), said: Effect.provide(said, context) }
})

export const start = Effect.fnUntraced(function* (
  cluster: string,
  more: object = {},
  services: Services = [purses()],
  port: number = freePorts(),
) {
  const scope = yield* Scope.fork(yield* Effect.scope)
  const [address, members] = [`127.0.0.1:${port + 100}`, `a=127.0.0.1:${port}:${port + 100}`]
  const own = { cluster, node: "a", members, directory: temporaryDirectory(), disk: "new" }
  const settings = { ...own, secret: "x".repeat(32), token, operatorToken, ...more }
  yield* Layer.buildWithScope(deployed(settings, { services }), scope)
  const layer = WebSocketClient.layer({ urls: [`http://${address}`], token: Redacted.make(operatorToken) })
  const context = yield* Layer.buildWithScope(layer, scope)
  const [client, purse] = [Context.get(context, ReplicatedClient), yield* Effect.provide(Purse.client, context)]
  return {
    address,
    port,
    directory: settings.directory,
    client,
    context,
    purse,
    newClient: Layer.fresh(layer),
    flags: ["--nodes", address, ...asOperator],
    stop: Scope.close(scope, Exit.void),
    startAgain: (services: Services) =>
      Layer.build(deployed({ ...settings, disk: "existing" }, { services })).pipe(
        Effect.andThen(Layer.build(Layer.fresh(layer))),
        Effect.flatMap((context) => Effect.provide(Purse.client, context)),
      ),
  }
})

export type Node = Effect.Success<ReturnType<typeof start>>

export const splitOff = Effect.fnUntraced(function* (source: Node) {
  const spare = yield* start("one", { partition: 1 })
  yield* awaitSplit(source.client, yield* beginSplit(source.client, spare.client))
  return spare
})

export const startTwo = Effect.flatMap(start("zero"), (zero) => Effect.zip(Effect.succeed(zero), splitOff(zero)))

/** A restored cluster needs another name than its source. */
let restores = 0

/** `at` is a stopped node, whose address the new one takes. */
export const restore = Effect.fnUntraced(function* (from: string, partition: number, services?: Services, at?: Node) {
  const directory = temporaryDirectory()
  const cluster = `restored-${partition}-${++restores}`
  const target = ["--cluster", cluster, "--node", "a", "--directory", directory]
  const part = isSet(from) ? ["--partition", `${partition}`] : []
  yield* succeed("restore", "--from", from, ...part, ...target)
  return yield* start(cluster, { directory, disk: "existing" }, services, at?.port)
})

export const resume = (nodes: ReadonlyArray<Node>, ...flags: ReadonlyArray<string>) =>
  synod("partitions", "resume", ...nodes.map(({ address }) => address), ...asOperator, ...flags)

export const until = <A, E, R>(effect: Effect.Effect<A, E, R>, holds: (value: A) => boolean) =>
  Effect.repeat(effect, { until: holds, schedule: Schedule.spaced(20) })

export const scenario = (name: string, test: () => Generator<Effect.Effect<unknown, unknown, Scope.Scope>, void>) =>
  it(
    name,
    () =>
      Effect.gen(test).pipe(
        Effect.scoped,
        Effect.provideService(References.MinimumLogLevel, "None"),
        Effect.runPromise,
      ),
    90_000,
  )
