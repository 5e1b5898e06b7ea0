/**
 * Small worlds for primary/backup. They begin in view 1, with the primary `a`. The network loses, duplicates and reorders
 * messages, and any server may be taken for dead at any moment.
 *
 * @module
 */
import { Equal } from "effect"
import { checkOptions, type Forms } from "../../../internal/options.ts"
import * as Log from "../../../model/Log.ts"
import { NodeId } from "../../../model/NodeId.ts"
import { Slot } from "../../../model/Slot.ts"
import type { Common } from "../../../protocols/log/Action.ts"
import { Leading } from "../../../protocols/log/events.ts"
import { agree, logsMatch } from "../../../protocols/log/invariants.ts"
import { ProposalsDecided, Propose, ReadAt, ReadIndex } from "../../../protocols/log/messages.ts"
import type { Paxos } from "../../../protocols/primary-backup/Decree.ts"
import { makeMember } from "../../../protocols/primary-backup/Member.ts"
import { NewView, Ping, StartView, viewService } from "../../../protocols/primary-backup/messages.ts"
import * as Roster from "../../../protocols/primary-backup/Roster.ts"
import {
  makeServer,
  type Own,
  pingOf,
  type ServerOptions,
  type ServerState,
} from "../../../protocols/primary-backup/Server.ts"
import { nextView } from "../../../protocols/primary-backup/succession.ts"
import { type ServerId, View } from "../../../protocols/primary-backup/View.ts"
import { randomInt, reply, send } from "../../../role/Command.ts"
import * as Role from "../../../role/Role.ts"
import { emittedIn, sentIn } from "../../explore/Event.ts"
import * as Model from "../../explore/Model.ts"
import { always, type Property, sometimes } from "../../explore/Property.ts"
import { small } from "../../worlds/log.ts"
import { isAnswered, isCurrent, type Readings, readings } from "../../worlds/logProperties.ts"
import { client } from "../../worlds/standard/WorldConfig.ts"

/** A server, or a member. */
export type Server = Role.Role<ServerState, Common | Own | Paxos>

/** A small world. */
export interface World {
  /** The backups of view 1. Later views have no more than that. Default: `b`. */
  readonly backups?: ReadonlyArray<string>
  /** The servers that are idle in view 1. Default: none. */
  readonly idle?: ReadonlyArray<string>
  /** The command that a client sends to each server, at any moment. Default: `x` to `a`, `y` to `b`. */
  readonly writes?: { readonly [node: string]: string }
  /** The servers at which a client reads, at any moment. Default: none. */
  readonly reads?: ReadonlyArray<string>
  /** How many times the view may change. Default: 1. */
  readonly changes?: number
  /**
   * Lets the members decide the views by Paxos. Each member named here may take one other for dead. Default: a view
   * service decides.
   */
  readonly suspects?: { readonly [node: string]: string }
  /** Default: none. */
  readonly faults?: Model.Faults
  /** The node that may lose its disk, once. Default: none. */
  readonly wiped?: string
  /** Messages that never arrive, as in "Heartbeat" or "Accept to b". That makes a world smaller. Default: none. */
  readonly lost?: ReadonlyArray<string>
  readonly ackEarly?: boolean
  /** Plants a mistake in the servers. */
  readonly mistake?: (server: Server) => Server
}

const forms: Forms<World> = {
  backups: "array",
  idle: "array",
  writes: "object",
  reads: "array",
  changes: "number",
  suspects: "object",
  faults: "object",
  wiped: "string",
  lost: "array",
  ackEarly: "boolean",
  mistake: "function",
}

/** Everything that the servers have said. */
export interface History extends Readings {
  /** The latest view that a primary has begun. */
  readonly begun: number
  /** The slot of each acknowledged write, by its request number. */
  readonly acknowledged: { readonly [request: number]: number }
}

/** @deprecated Use `History`. */
export type Told = History

const history: Model.History<History> = {
  initial: { ...readings.initial, begun: 0, acknowledged: {} },
  record: (history, event) => {
    if (event._tag !== "Handled") return history
    const begun = Math.max(history.begun, ...emittedIn(event, Leading).map(({ ballot }) => ballot.round))
    const answers = sentIn(event, ProposalsDecided).map(({ message }) => message)
    const slots = answers.flatMap(({ requests, slot }) => requests.map(({ request }) => [request, slot] as const))
    return {
      ...readings.record(history, event),
      begun,
      acknowledged: { ...history.acknowledged, ...Object.fromEntries(slots) },
    }
  },
}

const settings: Omit<ServerOptions, "ackEarly"> = {
  ...small,
  quorums: { phase1: 1, phase2: 1 },
  pingMs: 1,
  missedPings: 1,
  window: 4,
  maxPending: 1,
  maxTransfer: 4,
}

const onFirstDisk = (node: string): ServerId => ({ node: NodeId.make(node), disk: 1 })

/** A view service with the real rules, which takes any of the other servers for dead. */
const suspectingViewService = (first: View, servers: ReadonlyArray<ServerId>, changes: number): Role.Role =>
  Role.make(viewService.role, {
    receives: [Ping],
    sends: [NewView],
    state: { view: View },
    durable: ["view"],
    initial: () => ({ view: first }),
    on: {
      *Ping(state, ping) {
        if (state.view.number > changes) return state
        const alive: Array<ServerId> = []
        for (const server of servers) if (server.node !== ping.server.node && (yield* randomInt(2))) alive.push(server)
        const view = nextView(state.view, ping, Roster.hear(Roster.presume(alive), ping), first.backups.length)
        if (view === undefined) return state
        yield* reply(NewView({ view }))
        return { view }
      },
    },
  })

/** A server that starts in the first view. Clients reach it only while it is primary, which keeps the world small. */
const staged = (server: Server, view: View, lost: ReadonlyArray<string>): Server => ({
  ...server,
  *handle(state, stimulus, context) {
    if (stimulus._tag === "Message") {
      const { _tag } = stimulus.message._tag === "Paxos" ? stimulus.message.message : stimulus.message
      const isRequest = _tag === "Propose" || _tag === "ReadIndex"
      const isServed = state.mode._tag === "Leader" && context.from.node === Model.environment
      const isLost = lost.includes(_tag) || lost.includes(`${_tag} to ${context.self.node}`)
      if (isRequest ? !isServed : isLost) return state
    }
    const next = yield* server.handle(state, stimulus, context) ?? Role.ignore(state)
    if (state.disk > 0) return next
    const message = context.self.node === "a" ? NewView({ view }) : StartView({ view, start: Slot.make(0) })
    return yield* server.handle(next, { _tag: "Message", message }, context) ?? Role.ignore(next)
  },
})

/** The mistake of a primary that answers a read without asking its backups. */
export const readsAlone = (server: Server): Server => ({
  ...server,
  *handle(state, stimulus, context) {
    if (stimulus._tag !== "Message" || stimulus.message._tag !== "ReadIndex") {
      return yield* server.handle(state, stimulus, context) ?? Role.ignore(state)
    }
    yield* send(client, ReadAt({ slot: state.chosen, requests: [stimulus.message.request] }))
    return state
  },
})

const safety = (server: Server, commands: ReadonlyArray<string>): ReadonlyArray<Property<History>> => [
  always("agreement: no two servers decide different commands for a slot", ({ history }) => agree(history.decisions)),
  always("the latest primary holds every acknowledged write", ({ history, states }) => {
    const latest = states(server).filter(({ mode, view }) => mode._tag === "Leader" && view.number === history.begun)
    return latest.every(({ log }) =>
      commands.every((command, request) => {
        const slot = history.acknowledged[request]
        return slot === undefined || Log.get(log, slot)?.commands[0] === command
      })
    )
  }),
  always(
    "a read sees every write that was decided before it",
    ({ history }) => Object.values(history.reads).every(isCurrent),
  ),
  always("a number names one view", ({ states }) => {
    const views = states(server).map(({ view }) => view)
    return views.every((one) => views.every((other) => one.number !== other.number || Equal.equals(one, other)))
  }),
  always("logs match", ({ states }) => logsMatch(states(server))),
]

/** Servers that take over from each other while clients write and read. */
export const failOver = (name: string, world: World = {}): Model.Model<History> => {
  checkOptions("PrimaryBackupWorlds.failOver", world, forms, "misspellings")
  const { ackEarly = false, backups = ["b"], changes = 1, faults = {}, idle = [], lost = [], reads = [] } = world
  const { mistake = (same) => same, suspects, wiped, writes = { a: "x", b: "y" } } = world
  const members = ["a", ...backups, ...idle]
  const servers = members.map(onFirstDisk)
  const first: View = { number: 1, primary: onFirstDisk("a"), backups: backups.map(onFirstDisk) }
  const options = { ...settings, ackEarly, backups: backups.length }
  const member = makeMember(options)
  const role = staged(mistake(suspects === undefined ? makeServer(options) : member), first, lost)

  const suspect = Model.action("takes a member for dead", member, function* (state, context) {
    const dead = suspects?.[context.self.node]
    if (dead === undefined || state.decree.proposer.round > 0 || state.disk > 1 || state.view.number > changes) {
      return state
    }
    const roster = Roster.presume(servers.filter(({ node }) => node !== dead))
    const ping = { _tag: "Message", message: pingOf(state, context) } as const
    return {
      ...yield* member.handle({ ...state, roster }, ping, context) ?? Role.ignore(state),
      roster: state.roster,
    }
  })
  const wipe = Model.action("loses its disk", role, function* (state, context) {
    return context.self.node === wiped && state.disk === 1 ? { ...role.initial(context), disk: 2 } : state
  })
  const replaced = wiped === undefined ? [] : [{ ...onFirstDisk(wiped), disk: 2 }]
  const service = { [viewService.node]: [suspectingViewService(first, [...servers, ...replaced], changes)] }
  const commands = Object.values(writes)

  return Model.make({
    name,
    nodes: { ...Model.everywhere(members, role), ...suspects === undefined ? service : {} },
    members,
    network: "set",
    faults,
    timers: { Election: 0, Heartbeat: 0, ...suspects === undefined ? { Ping: changes } : { Ping: 0, Retry: 0 } },
    actions: suspects === undefined ? [wipe] : [wipe, suspect],
    clients: [
      ...Object.entries(writes).map(([node, command], request) =>
        Model.client(`write ${command}`, { node, role, message: Propose({ client, request, command }) })
      ),
      ...reads.map((node, request) =>
        Model.client("read", { node, role, message: ReadIndex({ client, request, askedMs: 0 }) })
      ),
    ],
    history,
    properties: [
      ...safety(role, commands),
      sometimes(
        "the last view begins, and every client is answered",
        ({ history }) =>
          history.begun > changes && Object.keys(history.acknowledged).length === commands.length &&
          Object.values(history.reads).filter(isAnswered).length === reads.length,
      ),
    ],
  })
}
