/**
 * Three roles print a document on a printer that jams. `docs/plain-roles.md` explains it, and says how to run it in one
 * process and in two.
 *
 * @module
 */
import process from "node:process"
import { Console, Effect, Queue, Schema } from "effect"
import { Address, emit, Message, NodeId, Role, send, setTimer } from "@synod/synod/role"
import { Network, Node, Storage, WebSocketNetwork } from "@synod/synod/serve"

const pages = 3

const [office, basement] = [NodeId.NodeId.make("office"), NodeId.NodeId.make("basement")]
const clerk = Address.make(office, "Clerk")
const tray = Address.make(office, "Tray")
const printer = Address.make(basement, "Printer")

const Print = Message.make("Print", { page: Schema.Natural })
const Sheet = Message.make("Sheet", { page: Schema.Natural })
const Arrived = Message.make("Arrived", { page: Schema.Natural })

/** Asks for a page, and again until it has arrived. */
function* ask(page: number) {
  if (page > pages) return { page }
  yield* send(printer, Print({ page }))
  yield* setTimer("Retry", "500 millis")
  return { page }
}

const Clerk = Role.make("Clerk", {
  receives: [Arrived],
  sends: [Print],
  timers: ["Retry"],
  state: { page: Schema.Natural },
  initial: () => ({ page: 1 }),
  onStart: ({ page }) => ask(page),
  on: { Arrived: (state, { page }) => page === state.page ? ask(page + 1) : Role.ignore(state) },
  onTimer: { Retry: ({ page }) => ask(page) },
})

const Printer = Role.make("Printer", {
  receives: [Print],
  sends: [Sheet],
  state: { last: Schema.Natural, heat: Schema.Natural },
  durable: ["last"],
  initial: () => ({ last: 0, heat: 0 }),
  on: {
    *Print(state, { page }) {
      const isNew = page > state.last
      if (isNew && state.heat === 2) throw new Error("paper jam")
      yield* send(tray, Sheet({ page }))
      return isNew ? { last: page, heat: state.heat + 1 } : state
    },
  },
})

const Tray = Role.make("Tray", {
  receives: [Sheet],
  sends: [Arrived],
  emits: [Arrived],
  state: { top: Schema.Natural },
  initial: () => ({ top: 0 }),
  on: {
    *Sheet({ top }, { page }) {
      if (page > top) yield* emit(Arrived({ page }))
      yield* send(clerk, Arrived({ page }))
      return { top: Math.max(top, page) }
    },
  },
})

const members = [office, basement]

/** Runs the printer until its node fails. */
const runBasement = Effect.gen(function* () {
  const restarts = { max: 5, within: "1 minute" } as const
  const node = yield* Node.make({ id: basement, members, roles: [Printer], restarts })
  return yield* node.failure
}).pipe(Effect.scoped, Effect.provide(Storage.layerMemory()))

/** Runs the clerk and the tray until every page has arrived. */
const runOffice = Effect.gen(function* () {
  const events = yield* Queue.unbounded<Message.Any>()
  const onEvent = { Tray: (event: Message.Any) => Queue.offerUnsafe(events, event) }
  yield* Node.make({ id: office, members, roles: [Clerk, Tray], onEvent })
  for (let count = 0; count < pages; count++) {
    const event = yield* Queue.take(events)
    if (Message.is(Arrived, event)) yield* Console.log(`Page ${event.page} is in the tray`)
  }
}).pipe(Effect.scoped, Effect.provide(Storage.layerMemory()))

export const inMemory = Effect.raceFirst(runOffice, runBasement).pipe(Effect.provide(Network.layerMemory()))

const sockets = (self: NodeId.NodeId, port: number, peer: NodeId.NodeId, peerPort: number) =>
  WebSocketNetwork.layer({
    self,
    listen: { hostname: "127.0.0.1", port },
    peers: { [peer]: `ws://127.0.0.1:${peerPort}` },
    cluster: "printing",
    secret: "only for this tutorial",
  })

const inTwoProcesses = (name: string, port: number, peerPort: number) =>
  name === office
    ? Effect.provide(runOffice, sockets(office, port, basement, peerPort))
    : Effect.provide(runBasement, sockets(basement, port, office, peerPort))

if (import.meta.main) {
  const [name, port, peerPort] = process.argv.slice(2)
  await Effect.runPromise(name === undefined ? inMemory : inTwoProcesses(name, Number(port), Number(peerPort)))
}
