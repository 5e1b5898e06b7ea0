/** A scripted day for each mistake in the manual's protocol. Its registrar is node a. */
import { Effect } from "effect"
import type { NodeId } from "../../../src/model/NodeId.ts"
import { GenericBroadcast } from "../../../src/protocols/GenericBroadcast.ts"
import type { GenericProtocol } from "../../../src/protocols/mod.ts"
import { usageOf } from "../../../src/testing/campaign/consensus/generic.ts"
import { ofProtocol, type Trial } from "../../../src/testing/campaign/mod.ts"
import { onRoles } from "../../catalogue/witnesses/consensus.ts"
import type { ScriptedNetwork } from "../../catalogue/witnesses/ScriptedNetwork.ts"
import { attempt, b, c, type Steps, testify } from "../../catalogue/witnesses/Witness.ts"
import type { mutants } from "./mutants.ts"

/** `write` returns once the node has executed a command that writes these keys. */
type Script = (
  write: (node: NodeId, ...keys: ReadonlyArray<string>) => Effect.Effect<unknown, unknown>,
  network: ScriptedNetwork,
  cluster: Trial["cluster"],
) => Steps

/** The violations on a day of this script. */
export const violationsOn = (protocol: GenericProtocol.GenericProtocol, script: Script) => {
  const witness = onRoles(protocol, usageOf(protocol), ({ cluster }, network) => {
    const write: Parameters<Script>[0] = (node, ...writes) =>
      cluster.on(node)(
        GenericBroadcast.use(({ submit }) => Effect.flatMap(submit({ reads: [], writes }), ({ executed }) => executed)),
      )
    return script(write, network, cluster)
  })
  return Effect.map(testify(ofProtocol(protocol), witness), ({ violations }) => violations.map(({ what }) => what))
}

/** Node c misses a write of x. It hears of a write of y, and of one of both. */
const missedEntry: Script = Effect.fnUntraced(function* (write, network) {
  network.lose({ kind: "Fetch" })
  const end = network.lose({ to: [c] })
  yield* Effect.andThen(write(b, "x"), Effect.sleep("50 millis"))
  end()
  yield* write(b, "y")
  yield* write(b, "x", "y")
  yield* Effect.sleep("50 millis")
})

/** The command of b does not reach the registrar until a later one of c has been executed. */
const overtaken: Script = Effect.fnUntraced(function* (write, network) {
  const end = network.lose({ from: [b] })
  yield* attempt(write(b, "x"), "50 millis")
  yield* write(c, "x")
  end()
  yield* write(b, "x")
})

/** Each entry arrives twice. */
const repeatedEntry: Script = (write, network) =>
  Effect.andThen(Effect.sync(() => network.repeat({ kind: "Entry" })), write(b, "x"))

/** All nodes restart between two writes of one key. */
const restartBetweenWrites: Script = Effect.fnUntraced(function* (write, _, { crash, nodes, restart }) {
  yield* write(b, "x")
  yield* Effect.forEach(nodes, crash)
  yield* Effect.forEach(nodes, restart)
  yield* attempt(write(c, "x"), "1 second")
})

export const scripts: { readonly [Mistake in keyof typeof mutants]: Script } = {
  "waits for nothing": missedEntry,
  "takes conflicts for transitive": missedEntry,
  "loses the operation": (write) => write(b, "x"),
  "commits at once": overtaken,
  "executes a repeated entry": repeatedEntry,
  "forgets its entries": restartBetweenWrites,
  "does not replay": restartBetweenWrites,
  "never sends an entry again": missedEntry,
}
