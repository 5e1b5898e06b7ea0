/** A learner becomes a member only once it has applied the log. */
import { expect, it } from "@effect/vitest"
import { Context, Effect, Fiber, Layer, Schema, Stream } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { Members, ReplicatedService } from "@synod/synod"
import { ReplicatedLog } from "../../../src/protocols/ReplicatedLog.ts"
import { ServeParts } from "../../../src/serve/node.ts"
import * as Site from "../../../src/testing/cluster/Site.ts"
import type { Program } from "../../../src/testing/cluster/Site.ts"
import { founderOfCommands, id, joiner, machines, simulate } from "../simulated.ts"

const Counter = ReplicatedService.make("Counter", {
  rpcs: RpcGroup.make(Rpc.make("Count")),
  state: Schema.Int,
  initial: 0,
  handlers: {
    *Count(count) {
      return [count + 1, undefined]
    },
  },
})

/** The replica of this node takes three seconds to come to its first entry, as after a long snapshot. */
const slowly = Context.make(ServeParts, {
  ...ServeParts.defaultValue(),
  replica: (options) =>
    Layer.updateService(ServeParts.defaultValue().replica(options), ReplicatedLog, (log) => ({
      ...log,
      follow: (from, take) => Effect.delay(log.follow(from, take), "3 seconds"),
    })),
})

const addD = { _tag: "Add", node: id("d"), address: Site.addressOf("d") } as const

it.effect("a learner that cannot apply the log stays one, so the cluster keeps its majority", () =>
  simulate(Effect.gen(function* () {
    const d = { ...joiner("d", Site.clientPortOf("b")), references: slowly }
    const programs: Record<string, Program> = { d }
    for (const node of "abc") programs[node] = founderOfCommands(node, "abc", { services: [Counter] })
    const { client, failures, on, put, restart, site, status } = yield* machines(programs)
    yield* on("b")(Effect.flatMap(Counter.client, ({ Count }) => Count()))
    yield* site.crash(id("a"))
    const adding = yield* Effect.forkChild(Effect.provide(Stream.runDrain(Members.progress(addD)), client("bc")))
    yield* Effect.sleep("10 seconds")
    expect(failures.get("d")).toContain(`there is no service "Counter"`)
    expect((yield* status("b")).view).toMatchObject({ learners: [{ node: "d" }] })
    yield* put("b", "goes on")

    programs["d"] = { ...d, services: [Counter] }
    yield* restart("d")
    yield* Fiber.join(adding)
    expect((yield* status("b")).view).toMatchObject({ learners: [], members: { length: 4 } })
  })))
