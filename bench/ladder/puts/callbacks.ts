/**
 * The three lowest rungs: replication in plain callbacks, over sockets and a disk that are either bare or Synod's.
 *
 * @module
 */
import { Context, Effect, Exit, type Scope } from "effect"
import { DatabaseSync } from "node:sqlite"
import * as Address from "../../../src/model/Address.ts"
import { Network } from "../../../src/network/Network.ts"
import { Storage } from "../../../src/storage/Storage.ts"
import { networkOf, storageOf, untilConnected } from "./parts.ts"
import { connect, listen, type Send } from "./plainSockets.ts"
import type { Settings, Stack } from "./Stack.ts"

/** Passes on the texts of peers. Returns the way to all followers. */
type Sockets = (
  settings: Settings,
  onText: (text: string, reply: Send) => void,
) => Effect.Effect<Send, unknown, Scope.Scope>

/** Returns the way to store a text in the next slot. It has been synced before the next message is read. */
type Disk = (
  settings: Settings,
) => Effect.Effect<(slot: number, text: string, onSynced: () => void) => void, unknown, Scope.Scope>

const bareSockets: Sockets = Effect.fnUntraced(function* ({ members: [leader, ...followers], peerPort, self }, onText) {
  yield* listen(peerPort, onText)
  const sends: ReadonlyArray<Send> = yield* Effect.forEach(
    self === leader.node ? followers : [],
    ({ address }) => connect(address, (text) => onText(text, broadcast)),
  )
  const broadcast: Send = (text) => sends.forEach((send) => send(text))
  return broadcast
})

const ownSockets: Sockets = Effect.fnUntraced(function* (settings, onText) {
  const { attach, flush, send } = Context.get(yield* networkOf(settings), Network)
  const self = Address.make(settings.self, "Copy")
  const followers = settings.members.slice(1).map(({ node }) => Address.make(node, "Copy"))
  const sendTo = (all: ReadonlyArray<Address.Address>, message: unknown) => {
    for (const to of all) send({ from: self, to, message })
    flush?.()
  }
  yield* attach(self.node, ({ from, message }) => onText(String(message), (text) => sendTo([from], text)))
  yield* untilConnected(settings)
  // The network encodes an object only once for all peers.
  return (text: string) => sendTo(followers, [text])
})

const bareDisk: Disk = ({ directory }) =>
  Effect.sync(() => {
    const db = new DatabaseSync(`${directory}.db`)
    for (const pragma of ["locking_mode = EXCLUSIVE", "journal_mode = WAL", "synchronous = FULL"]) {
      db.exec(`PRAGMA ${pragma}`)
    }
    db.exec("CREATE TABLE entries (slot INTEGER PRIMARY KEY, text TEXT)")
    const insert = db.prepare("INSERT INTO entries VALUES (?, ?)")
    return (slot, text, onSynced) => {
      insert.run(slot, text)
      onSynced()
    }
  })

const ownDisk: Disk = (settings) =>
  Effect.map(storageOf(settings), (context) => {
    const { sync, write } = Context.get(context, Storage)
    return (index, value, onSynced) => {
      write([{ _tag: "ChangeLog", log: "entries", firstIndex: 0, endIndex: index + 1, writes: [{ index, value }] }])
      Effect.runFork(sync).addObserver((exit) => {
        if (Exit.isFailure(exit)) throw new Error("the disk has failed", { cause: exit.cause })
        onSynced()
      })
    }
  })

const stackOf = (sockets: Sockets, disk: Disk): Stack =>
  Effect.fnUntraced(function* (settings, apply) {
    const store = yield* disk(settings)
    const undecided = new Map<string, string>()
    let end = 0
    const decide = (slot: string) => {
      const text = undecided.get(slot)
      undecided.delete(slot)
      if (text !== undefined) apply(text)
    }
    const accept = (text: string, reply: Send) => {
      const slot = end++
      store(slot, text, () => {
        reply(`${slot}`)
        apply(text)
      })
    }
    const broadcast = yield* sockets(settings, settings.self === settings.members[0].node ? decide : accept)
    return (text: string) => {
      const slot = end++
      broadcast(text)
      store(slot, text, () => undecided.set(`${slot}`, text))
    }
  })

export const floor: Stack = stackOf(bareSockets, bareDisk)
export const sockets: Stack = stackOf(ownSockets, bareDisk)
export const storage: Stack = stackOf(ownSockets, ownDisk)
