/** A program's own protocol, on real sockets and disks. */
import { expect, it } from "@effect/vitest"
import { Effect, Layer, References } from "effect"
import { sequencer } from "../../examples/fixed-sequencer.ts"
import { KeyValue } from "../../src/mod.ts"
import { freePorts } from "../cli/program.ts"
import { temporaryDirectory } from "../storage/sqlite/fixture.ts"
import { deployed } from "./fixture.ts"

const common = { secret: "x".repeat(32), disk: "new", protocol: "sequencer" }

it.live("Nodes found a cluster by it, although the first one starts alone", () =>
  Effect.gen(function* () {
    const [root, port] = [yield* temporaryDirectory, freePorts()]
    const names = ["a", "b", "c"]
    const members = names.map((name, n) => `${name}=127.0.0.1:${port + n}:${port + 100 + n}`).join()
    const nodes = yield* Effect.forEach(names, (node) =>
      Layer.build(
        deployed({ ...common, node, members, directory: `${root}/${node}` }, {
          protocols: [sequencer],
        }),
      ))
    const put = Effect.flatMap(KeyValue.client, ({ Put }) => Put({ key: "colour", value: "green" }))
    const revisions = yield* Effect.forEach(nodes, (node) => Effect.provideContext(put, node))
    expect(revisions).toEqual([{ revision: 1 }, { revision: 2 }, { revision: 3 }])
  }).pipe(Effect.provideService(References.MinimumLogLevel, "None")))
