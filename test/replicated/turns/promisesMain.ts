/** Handlers that forget to await an endless async function, on real timers. It prints what has become of each. */
import process from "node:process"
import { Console, Effect, Layer, Schedule, Schema, Stream } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { contractOf } from "../../../src/actors/admin.ts"
import { Actor, NodeId, ReadOnly, ReplicatedClient, TimeLimit } from "../../../src/mod.ts"
import { ReplicatedLog } from "../../../src/protocols/mod.ts"
import { Replica } from "../../../src/replicated/mod.ts"

const Careless = Actor.make("Careless", {
  key: Schema.String,
  rpcs: RpcGroup.make(
    Rpc.make("Write").annotate(TimeLimit, "200 millis"),
    Rpc.make("Read").annotate(ReadOnly, true).annotate(TimeLimit, "200 millis"),
    Rpc.make("Watch").annotate(ReadOnly, true).annotate(TimeLimit, "200 millis"),
    Rpc.make("Send"),
    Rpc.make("Count", { success: Schema.Int }),
  ),
})

const tick = () => new Promise((resolve) => process.nextTick(resolve))

const forget = async (key: string) => {
  if (key === "tick") await tick()
  while (key === "ticks") await tick()
  do await Promise.resolve()
  while (key === "awaits")
  while (key !== "harmless");
}

const server = Actor.implement(Careless, {
  state: Schema.Int,
  initial: 0,
  handlers: {
    *Write(_, self) {
      void forget(self.key)
      yield* self.set(10)
      while (self.key === "both");
    },
    Read: (_, { key }) => Effect.sync(() => void forget(key)),
    Watch: (_, { key, state }) => Effect.map(state, (count) => void (count > 0 && forget(key))),
    Send: () => Careless.send("receiver").Write(),
    Count: (_, self) => self.update((count) => count + 1),
  },
})

const id = NodeId.NodeId.make("a")
const node = Layer.unwrap(Effect.map(Replica, (a) => ReplicatedClient.layerMemory({ a }))).pipe(
  Layer.provide(Replica.layer({ id, services: [server] })),
  Layer.provide(ReplicatedLog.layerMemory(id)),
)

const fateOf = <A, E, R>(effect: Effect.Effect<A, E, R>) =>
  Effect.catchDefect(Effect.as(effect, "done"), (defect) => Effect.succeed(String(defect)))

const fault = Effect.flatMap(contractOf("Careless").client, (at) => at._messages({ limit: 1, onlyFaulty: true })).pipe(
  Effect.map(({ rows }) => rows[0]?.fault?.error),
  Effect.repeat({ until: (error) => error !== undefined, schedule: Schedule.spaced(1) }),
)

await Effect.gen(function* () {
  const at = yield* Careless.client
  const fates = yield* Effect.all({
    harmless: fateOf(at("harmless").Write()),
    call: fateOf(at("spins").Write()),
    chain: fateOf(at("awaits").Write()),
    tick: fateOf(at("tick").Write()),
    ticks: fateOf(at("ticks").Write()),
    both: fateOf(at("both").Write()),
    read: fateOf(at("spins").Read()),
    rerun: fateOf(Stream.runForEach(Careless.live("watched").Watch(), () => at("watched").Count())),
    message: Effect.andThen(at("sender").Send(), fault),
    counts: Effect.forEach(["harmless", "spins", "receiver"], (key) => at(key).Count()),
  })
  yield* Console.log(JSON.stringify(fates))
}).pipe(Effect.provide(node), Effect.runPromise)
