/**
 * Reads and writes the disk of a node with views while its replica is not running.
 *
 * @module
 */
import { Effect } from "effect"
import * as Address from "../../model/Address.ts"
import * as Log from "../../model/Log.ts"
import type { NodeId } from "../../model/NodeId.ts"
import { majority } from "../../model/Quorum.ts"
import * as Text from "../../model/Text.ts"
import * as View from "../../model/View.ts"
import type { StepContext } from "../../role/Step.ts"
import { Durable, holdsTexts } from "../../runtime/Durable.ts"
import type { Contents, StorageError, Write } from "../../storage/Storage.ts"
import { adopt, type Kept } from "../log/Engine.ts"
import { settle } from "../log/settings.ts"
import { ProtocolMissing } from "./claims.ts"
import { makeReplica } from "./Replica.ts"
import * as Seal from "./seal.ts"
import type { Cluster } from "./Setup.ts"
import type { State } from "./state.ts"

/** The contents of a node's disk. */
export interface Stored extends Kept {
  readonly state: State
  /** The protocol of the node's view; `undefined` if the node has never run. */
  readonly protocol: string | undefined
}

/** The disk of one node. */
export interface Disk {
  /** The names of all cells and logs that the node may write. */
  readonly keys: ReadonlyArray<string>
  /** Decodes the contents. Without the logs, it still finds the view, the protocol and the ballot. */
  readonly read: (contents: Contents) => Effect.Effect<Stored, StorageError | ProtocolMissing>
  /** The writes that let a founder of a new cluster start with the decided slots of an old one. */
  readonly found: (kept: Kept, protocol: string) => Effect.Effect<ReadonlyArray<Write>, ProtocolMissing>
}

/** Writes that read each part only when it is used. Together they may not fit into memory. */
const writesOf = (parts: Log.Log<Text.Text>) =>
  Array.from(parts, (text, offset) => ({
    index: Log.firstIndex(parts) + offset,
    get value() {
      return Text.read(text)
    },
  }))

/** The disk of a node that knows these protocols. */
export const make: (protocols: Cluster["protocols"], node: NodeId) => Effect.Effect<Disk> = Effect.fnUntraced(
  function* (protocols, node) {
    // The state on a disk depends on no other settings.
    const options = yield* Effect.orDie(settle(majority(1)))
    const [defaultProtocol] = protocols
    const role = makeReplica({ protocols, first: View.first([], defaultProtocol.name), address: "" }, options)
    const self = Address.make(node, role.name)
    const context: StepContext = { self, from: self, members: [node] }
    const initial = role.initial(context)
    const durable = new Durable(role, initial)
    const engineOf = (protocol: string, isPast = false) => {
      const engine = protocols.find(({ name }) => name === protocol)?.engineOf(options)
      return engine === undefined
        ? Effect.fail(new ProtocolMissing({ node, protocol, isPast }))
        : Effect.succeed(engine)
    }
    return {
      keys: [...role.durable, ...role.lazy].map((field) => `${role.name}.${field}/`),
      read: Effect.fnUntraced(function* (contents) {
        const restored = (yield* durable.restore(contents)).get("")
        const state: State = { ...initial, ...restored }
        // Programs without views ran the first protocol, and did not record that.
        const protocol = state.current?.protocol ?? (state.firstProtocol || defaultProtocol.name)
        const ballot = (yield* engineOf(protocol)).ballotOf(state, context)
        for (const past of state.pastProtocols) yield* engineOf(past, true)
        return { state, ballot, protocol: restored === undefined ? undefined : protocol }
      }),
      found: Effect.fnUntraced(function* ({ ballot, state }, protocol) {
        // The new cluster starts in view 1, and must not follow the old one's seals.
        const entries = Array.from(state.log, (entry) => ({ ...entry, commands: Seal.hide(entry.commands) }))
        const log = Log.fromIterable(entries, Log.firstIndex(state.log))
        const adopted = adopt<Kept["state"]>(initial, { ballot, state: { ...state, log } }, yield* engineOf(protocol))
        const parts = Log.fromIterable(Array.from(state.parts, () => ""), Log.firstIndex(state.parts))
        return durable.allChanges("", durable.held("", initial, undefined), {
          ...adopted,
          parts,
          firstProtocol: protocol,
        })
          .map((write) =>
            write._tag === "ChangeLog" && holdsTexts(role, write.log)
              ? { ...write, writes: writesOf(state.parts) }
              : write
          )
      }),
    }
  },
)
