/** The process of a liar, among three correct nodes. Under a protocol that bears no lies, it might stop or be shut out. */
import { fileURLToPath } from "node:url"
import * as NodeFileSystem from "@effect/platform-node-shared/NodeFileSystem"
import { expect, it } from "@effect/vitest"
import { Effect, Path } from "effect"
import * as Keys from "../../../src/cli/keys.ts"
import { NodeId } from "../../../src/model/NodeId.ts"
import * as WebSocketClient from "../../../src/replicated/client/mod.ts"
import { publicName, readPublic } from "../../../src/serve/settings/keyFiles.ts"
import { KeyValue } from "../../../src/services/keyvalue/mod.ts"
import { clustersOf, hostname } from "../../../src/testing/chaos/Addresses.ts"
import { startNodes } from "../../../src/testing/chaos/Chaos.ts"
import { Direction, listen } from "../../../src/testing/chaos/Links.ts"
import * as LiveNemesis from "../../../src/testing/chaos/LiveNemesis.ts"
import { synod } from "../../cli/program.ts"
import { temporaryDirectory } from "../../storage/sqlite/fixture.ts"
import { needs } from "../../support/programs.ts"
import { until } from "./echo.ts"

needs("prlimit", "setpriv")

const [a, b] = [NodeId.make("a"), NodeId.make("b")]

it.live("A live liar tells the truth at first, and then each kind of lie. The command line outvotes it", () =>
  Effect.gen(function* () {
    const program = fileURLToPath(new URL("../../../src/cli/main.ts", import.meta.url))
    const reporter = { happened: () => {}, violated: () => {}, elected: () => {} }
    const [directory, clusters] = [yield* temporaryDirectory, clustersOf(["x"], 4)]
    yield* Keys.write(`${directory}/keys`, clusters.flatMap(({ nodes }) => nodes))
    const publicKeys = yield* readPublic(`${directory}/keys/${publicName}`)
    const live = yield* startNodes(
      { program, directory, protocol: "pbft", keys: { directory: `${directory}/keys`, publicKeys } },
      clusters,
      [a],
      reporter,
    )
    const { strike } = yield* LiveNemesis.make(live)
    const clientOf = (nodes: ReadonlyArray<NodeId>, keys?: typeof publicKeys) =>
      WebSocketClient.layer({
        urls: nodes.map((node) => live.addresses.urlOf(node)),
        timeout: "4 minutes",
        ...keys && { keys },
      })
    yield* Effect.flatMap(KeyValue.client, ({ Put }) => Put({ key: "soup", value: "leek" })).pipe(
      Effect.provide(clientOf(live.addresses.nodes, publicKeys)),
    )
    const readUntil = Effect.fnUntraced(function* (isIt: (value: string | undefined) => boolean) {
      const { Get } = yield* KeyValue.stale
      const read = Effect.map(Get({ key: "soup" }), ({ value }) => value?.value)
      return yield* Effect.repeat(read, { until: isIt })
    }, Effect.provide(clientOf([a])))
    expect(yield* readUntil((value) => value !== undefined)).toBe("leek")

    yield* strike({ _tag: "Misanswer", node: a, likelihood: 1 })
    expect(yield* readUntil((value) => value !== "leek")).toBe("leek'")

    // The links from the correct nodes are slow, so the command line hears the liar first.
    const [there, back] = [new Direction(() => 0), new Direction(() => 0)]
    back.begin({ _tag: "Delay", minMs: 200, maxMs: 200 })
    const urls = yield* Effect.forEach(
      live.addresses.nodes,
      (node) =>
        node === a ? Effect.succeed(live.addresses.urlOf(a)) : Effect.map(
          listen({ port: 0, target: () => live.addresses.of(node, "clients"), there, back }),
          ({ port }) => `ws://${hostname}:${port}`,
        ),
    )
    const flags = ["--nodes", urls.join(), "--keys", `${directory}/keys/${publicName}`, "--timeout", "4 minutes"]
    // The lie may be in any field.
    expect(yield* Effect.promise(() => synod("kv", "get", "soup", "--json", ...flags))).toMatchObject({
      code: 0,
      out: '{"key":"soup","value":"leek","createRevision":1,"modRevision":1,"version":1,"lease":null}',
    })

    yield* strike({ _tag: "Twin", node: a, seenBy: [b] })
    yield* until(() => live.liars.counts().ofTwins > 0)
    expect(live.liars.counts()).toMatchObject({ changed: 0, resent: 0 })
    yield* strike({ _tag: "Resend", node: a, likelihood: 1 })
    yield* strike({ _tag: "Equivocate", node: a, likelihood: 1 })
    yield* until(() => {
      const { answers, changed, resent } = live.liars.counts()
      return Math.min(answers, changed, resent) > 0
    })
  }).pipe(Effect.provide([NodeFileSystem.layer, Path.layer])))
