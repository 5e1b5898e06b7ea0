/** Calls of the `RunnerStorage` of two runners. */
import { Effect } from "effect"
import { Runner, RunnerAddress, type RunnerStorage, ShardId } from "effect/cluster"
import { type Calls, type Pass, type Pick, play } from "./Script.ts"

/** A lock outlasts one wait, but not two. */
export const shardLockExpiration = 3000
const waitMs = 2000

type Storage = RunnerStorage.RunnerStorage["Service"]

const shardsOf = (pick: Pick) => [1, 2, 3].filter(() => pick([true, false])).map((id) => ShardId.make("default", id))
const names = (shards: ReadonlyArray<ShardId.ShardId>) => shards.map(({ id }) => id).sort()

export const runnersScript = (seed: number, pass: Pass, a: Storage, b: Storage) => {
  const runnerOf = (host: string, storage: Storage) => ({ host, storage, address: RunnerAddress.make(host, 1) })
  const runners = [runnerOf("a", a), runnerOf("b", b)] as const
  const by = (call: (runner: typeof runners[0], pick: Pick) => Effect.Effect<unknown, unknown>) => (pick: Pick) => {
    const runner = pick(runners)
    return Effect.map(call(runner, pick), (answer) => [runner.host, answer])
  }
  const locking = (method: "acquire" | "refresh") =>
    by(({ address, storage }, pick) => {
      const shards = shardsOf(pick)
      return Effect.map(storage[method](address, shards), (held) => [names(shards), names(held)])
    })
  const calls = {
    register: by(({ address, storage }, pick) => {
      const [runner, isHealthy] = [
        Runner.make({ address, groups: ["default"], weight: pick([1, 2]) }),
        pick([true, false]),
      ]
      return Effect.as(storage.register(runner, isHealthy), [runner.weight, isHealthy])
    }),
    unregister: by(({ address, storage }) => storage.unregister(address)),
    setHealth: by(({ address, storage }, pick) => storage.setRunnerHealth(address, pick([true, false]))),
    list: by(({ storage }) =>
      Effect.map(
        storage.getRunners,
        (all) => all.map(([{ address, weight }, isHealthy]) => `${address.host} ${weight} ${isHealthy}`).sort(),
      )
    ),
    acquire: locking("acquire"),
    refresh: locking("refresh"),
    release: by(({ address, storage }, pick) => storage.release(address, ShardId.make("default", pick([1, 2, 3])))),
    releaseAll: by(({ address, storage }) => storage.releaseAll(address)),
    wait: () => Effect.as(pass(waitMs), null),
  } satisfies Calls<string>
  const often = ["register", "list", "acquire", "refresh", "wait"] as const
  return play(calls, [...often, ...often, "unregister", "setHealth", "release", "releaseAll"], seed)
}
