/** The process of a liar, among two correct nodes. */
import { fileURLToPath } from "node:url"
import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { vi } from "vitest"
import { NodeId } from "../../../src/model/NodeId.ts"
import * as WebSocketClient from "../../../src/replicated/client/mod.ts"
import { KeyValue } from "../../../src/services/keyvalue/mod.ts"
import { clustersOf } from "../../../src/testing/chaos/Addresses.ts"
import * as LiveNemesis from "../../../src/testing/chaos/LiveNemesis.ts"
import { startNodes } from "../../../src/testing/chaos/startNodes.ts"
import { temporaryDirectory } from "../../storage/sqlite/fixture.ts"
import { needs } from "../../support/programs.ts"
import { until } from "./echo.ts"

needs("prlimit", "setpriv")

// On an overloaded computer, processes are slow to start.
vi.setConfig({ testTimeout: 300_000 })

const [a, b] = [NodeId.make("a"), NodeId.make("b")]

it.live("A live liar tells the truth at first, and then each kind of lie that strikes it", () =>
  Effect.gen(function* () {
    const program = fileURLToPath(new URL("../../../src/cli/main.ts", import.meta.url))
    const reporter = { happened: () => {}, violated: () => {}, elected: () => {} }
    const live = yield* startNodes(
      { program, directory: yield* temporaryDirectory },
      clustersOf(["x"], 3),
      [a],
      reporter,
    )
    const { strike } = yield* LiveNemesis.make(live)
    const clientOf = (nodes: ReadonlyArray<NodeId>) =>
      WebSocketClient.layer({ urls: nodes.map((node) => live.addresses.urlOf(node)), timeout: "4 minutes" })
    yield* Effect.flatMap(KeyValue.client, ({ Put }) => Put({ key: "soup", value: "leek" })).pipe(
      Effect.provide(clientOf(live.addresses.nodes)),
    )
    const readUntil = Effect.fnUntraced(function* (isIt: (value: string | undefined) => boolean) {
      const { Get } = yield* KeyValue.stale
      const read = Effect.map(Get({ key: "soup" }), ({ value }) => value?.value)
      return yield* Effect.repeat(read, { until: isIt })
    }, Effect.provide(clientOf([a])))
    expect(yield* readUntil((value) => value !== undefined)).toBe("leek")

    yield* strike({ _tag: "Misanswer", node: a, likelihood: 1 })
    expect(yield* readUntil((value) => value !== "leek")).toBe("leek'")
    yield* strike({ _tag: "Twin", node: a, seenBy: [b] })
    yield* until(() => live.liars.counts().ofTwins > 0)
    expect(live.liars.counts()).toMatchObject({ changed: 0, resent: 0 })
    yield* strike({ _tag: "Resend", node: a, likelihood: 1 })
    yield* strike({ _tag: "Equivocate", node: a, likelihood: 1 })
    yield* until(() => {
      const { answers, changed, resent } = live.liars.counts()
      return Math.min(answers, changed, resent) > 0
    })
  }))
