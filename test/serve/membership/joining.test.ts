import * as NodeFileSystem from "@effect/platform-node-shared/NodeFileSystem"
import { expect, it } from "@effect/vitest"
import { Effect, Result } from "effect"
import { NodeId } from "../../../src/model/NodeId.ts"
import { ReplicatedClient } from "../../../src/replicated/mod.ts"
import type { Reach } from "../../../src/serve/membership/lookUp.ts"
import { Members } from "../../../src/serve/membership/Members.ts"
import { builtIn } from "../../../src/serve/protocols.ts"
import { sqliteLayer } from "../../../src/serve/ServerDisk.ts"
import { load } from "../../../src/serve/settings/load.ts"
import { TestCluster } from "../../../src/testing/mod.ts"
import { temporaryDirectory } from "../../cli/program.ts"

it.live("a node that joins asks again if it hears only of a view from before its invitation", () =>
  Effect.gen(function* () {
    const [first] = yield* Effect.provide(ReplicatedClient.use(({ status }) => status), TestCluster.layer())
    const status = first && Result.getOrThrow(first.status)
    if (status?.view == null) return expect.fail("a node reports its view")
    const invited = {
      ...status.view,
      number: 2,
      learners: [{ node: NodeId.make("d"), address: "d:1:2", replaces: null }],
    }
    const views = [status.view, invited]
    const reach: Reach = (address) => ({
      address,
      connect: ({ opened, responded }) => {
        const view = views.shift() ?? invited
        opened(status.node, ({ id }) => responded({ ...status, id, view }), status.cluster)
        return () => {}
      },
    })
    const flags = { node: "d", join: "a:2", secret: "x".repeat(32), directory: `${temporaryDirectory()}/d` }
    const settings = yield* load({ flags, environment: {} })
    const members = Members.layer(settings, { catalog: 0, reach, protocols: builtIn, newDiskId: Effect.succeed("d") })
    const { self } = yield* Members.pipe(
      Effect.provide(members),
      Effect.provide(sqliteLayer({ ...settings, disk: "replaced" })),
    )
    expect(self.host).toBe("d")
  }).pipe(Effect.provide(NodeFileSystem.layer)))
