/**
 * The replicated service behind process groups. The log puts its changes into one order, and each change names the
 * processes that are in the group at that moment. That is all that virtual synchrony needs.
 *
 * @module
 */
import { Clock, Effect, Option, Random, Schema } from "effect"
import * as Rpc from "effect/rpc/Rpc"
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as Table from "../../model/Table.ts"
import { NonTransactional } from "../../replicated/machine/service/annotations.ts"
import * as ReplicatedService from "../../replicated/ReplicatedService.ts"
import { LimitExceeded } from "../LimitExceeded.ts"
import * as Limits from "./limits.ts"

// ---------------------------------------------------------------------------------------------------------------------
// What processes send to the service, and the changes that they receive from it.

/** A member, as the others see it. */
const Peer = Schema.Struct({
  id: Schema.Natural,
  name: Schema.String,
  answers: Schema.Boolean,
  coordinates: Schema.Boolean,
  hasState: Schema.Boolean,
})

/**
 * What one member tells others. The service does not look inside. The sender numbers its messages, questions and jobs. An
 * answer, a failure or a cancellation has the number of its question. A piece of a state, and the handover that
 * follows the last piece, have the id of the newcomer.
 */
export const Letter = Schema.Struct({
  kind: Schema.Literals(["message", "question", "job", "answer", "failure", "cancel", "piece", "handover"]),
  number: Schema.Natural,
  text: Schema.String.check(Schema.isMaxLength(Limits.maxMessageLength)),
})
export type Letter = typeof Letter.Type

/** The id of the only recipient, or `null` for the whole group. */
const To = Schema.NullOr(Schema.Natural)

/** Letters from the member in one seat. A process numbers its members by seats, because it learns their ids only later. */
export const Parcel = Schema.Struct({
  seat: Schema.Natural,
  to: To,
  letters: Schema.Array(Letter).check(Schema.isMaxLength(Limits.maxLetters)),
})
export type Parcel = typeof Parcel.Type

/** The addresses of the processes that receive a change, with spaces between them. Each is a topic. */
const audience = Schema.String

const inGroup = { audience, group: Schema.String }

/** Tells a newcomer the members before it. Its own `Joined` follows. */
const Welcomed = Schema.TaggedStruct("Welcomed", { ...inGroup, seat: Schema.Natural, elders: Schema.Array(Peer) })

/** A view is sent as a difference, so that its length does not grow with the group. */
const Joined = Schema.TaggedStruct("Joined", { ...inGroup, member: Peer })
const Left = Schema.TaggedStruct("Left", { ...inGroup, view: Schema.Natural, members: Schema.Array(Schema.Natural) })

const Sent = Schema.TaggedStruct("Sent", { ...inGroup, from: Schema.Natural, to: To, letters: Schema.Array(Letter) })

/** Tells a process that its lease has ended. */
const Expired = Schema.TaggedStruct("Expired", { audience })

export const Change = Schema.Union([Sent, Joined, Left, Welcomed, Expired])
export type Change = typeof Change.Type

/** The changes that a member receives. */
export type Notice = Exclude<Change, typeof Expired.Type>

/** The service does not know the lease of a process. */
export class ProcessExpired extends Schema.TaggedError<ProcessExpired>()("ProcessExpired", {}) {
  override get message(): string {
    return "the lease of this process has ended, and its members have left their groups: open a new one"
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// The processes and their members. A group exists while it has members. Messages are only changes, and are not kept here.

const Process = Schema.Struct({
  /** Known only to the process. */
  lease: Schema.String,
  /** The process's topic. It is short, because each change lists those of its whole audience. */
  address: Schema.String,
  timeToLiveMs: Schema.Natural,
  expiresAtMs: Schema.Natural,
  /** The number of its last call that joined, sent or left. */
  turn: Schema.Natural,
})
type Process = typeof Process.Type

const Member = Schema.Struct({ group: Schema.String, address: Schema.String, seat: Schema.Natural, peer: Peer })
type Member = typeof Member.Type

const Processes = Table.schema(Process, {
  key: ({ lease }) => lease,
  due: ({ expiresAtMs }) => expiresAtMs,
  protected: true,
})

const Members = Table.schema(Member, {
  key: ({ group, peer }) => [group, peer.id],
  indexes: { seat: ({ address, seat }) => [address, seat] },
  protected: true,
})

const State = Schema.Struct({
  processes: Processes,
  members: Members,
  /** How many processes and views there have been. */
  opened: Schema.Natural,
  views: Schema.Natural,
})
type State = typeof State.Type

const initial: State = { processes: Table.empty(Processes), members: Table.empty(Members), opened: 0, views: 0 }

/** The members of a group, the oldest first. */
const membersOf = ({ members }: State, group: string): ReadonlyArray<Member> =>
  Array.from(Table.range(members, { prefix: [group] }))

/** The processes of these members, each once. */
const audienceOf = (members: ReadonlyArray<Member>): string =>
  Array.from(new Set(members.map(({ address }) => address))).join(" ")

/** Removes members. Each of their groups gets one new view. */
const remove = (state: State, leaving: ReadonlyArray<Member>): readonly [State, ReadonlyArray<Change>] => {
  const members = Table.removeMany(state.members, leaving.map((member) => Table.keyOf(state.members, member)))
  const next = { ...state, members, views: state.views + 1 }
  const changes = Array.from(Map.groupBy(leaving, ({ group }) => group), ([group, gone]): Change => ({
    _tag: "Left",
    audience: audienceOf(membersOf(next, group)),
    group,
    view: next.views,
    members: gone.map(({ peer }) => peer.id),
  }))
  return [next, changes.filter(({ audience }) => audience !== "")]
}

/** Removes a process with all its members. */
export const expel = (state: State, { address, lease }: Process): readonly [State, ReadonlyArray<Change>] => {
  const own = Array.from(Table.range(state.members, { index: "seat", prefix: [address] }))
  const [next, changes] = remove({ ...state, processes: Table.remove(state.processes, lease) }, own)
  return [next, [{ _tag: "Expired", audience: address }, ...changes]]
}

// ---------------------------------------------------------------------------------------------------------------------
// The procedures and their handlers.

const leased = { lease: Schema.String }

/** A process makes these calls one at a time, and numbers them. So it can repeat one whose outcome it does not know. */
const inTurn = { ...leased, turn: Schema.Natural }

const rpcs = RpcGroup.make(
  Rpc.make("Open", {
    payload: { timeToLiveMs: Schema.Int },
    success: Schema.Struct({ ...leased, address: Schema.String, from: Schema.Natural }),
    error: LimitExceeded,
  }),
  Rpc.make("Renew", { payload: leased, error: ProcessExpired }),
  Rpc.make("Close", { payload: leased, error: ProcessExpired }),
  Rpc.make("Join", {
    payload: {
      ...inTurn,
      seat: Schema.Natural,
      group: Schema.String,
      name: Schema.String,
      answers: Schema.Boolean,
      coordinates: Schema.Boolean,
      hasState: Schema.Boolean,
    },
    error: Schema.Union([ProcessExpired, LimitExceeded]),
  }),
  Rpc.make("Send", {
    payload: { ...inTurn, parcels: Schema.Array(Parcel).check(Schema.isMaxLength(Limits.maxParcels)) },
    error: ProcessExpired,
  }),
  Rpc.make("Leave", { payload: { ...inTurn, seat: Schema.Natural }, error: ProcessExpired }),
  Rpc.make("Members", { payload: { group: Schema.String }, success: Schema.Array(Peer) })
    .annotate(ReplicatedService.ReadOnly, true),
).annotateRpcs(NonTransactional, true)

const processOf = ({ processes }: State, lease: string): Effect.Effect<Process, ProcessExpired> =>
  Effect.fromOption(Table.get(processes, lease), () => new ProcessExpired())

const seated = ({ members }: State, { address }: Process, seat: number): Option.Option<Member> =>
  Table.getBy(members, "seat", [address, seat])

/** Does something for a process, unless this turn or a later one has been taken. */
function* takeTurn<E>(
  state: State,
  { lease, turn }: { readonly lease: string; readonly turn: number },
  act: (state: State, process: Process) => Effect.Effect<readonly [State, ReadonlyArray<Change>], E>,
): ReplicatedService.Program<ReplicatedService.Outcome<State, void, Change>, E | ProcessExpired> {
  const process = yield* processOf(state, lease)
  if (turn <= process.turn) return [state, undefined]
  const [next, changes] = yield* act({ ...state, processes: Table.set(state.processes, { ...process, turn }) }, process)
  return [next, undefined, changes]
}

/** A parcel is dropped if its sender or its only recipient is not in the group. */
const deliver = (state: State, process: Process, { letters, seat, to }: Parcel): ReadonlyArray<Change> =>
  Option.toArray(seated(state, process, seat)).flatMap(({ group, peer }) => {
    const recipients = to === null ? membersOf(state, group) : Option.toArray(Table.get(state.members, [group, to]))
    if (recipients.length === 0) return []
    return [{ _tag: "Sent", audience: audienceOf(recipients), group, from: peer.id, to, letters }]
  })

const randomText = Effect.map(Random.nextInt, (number) => Math.abs(number).toString(36))

const noRoom = (_: unknown, { isDisk, keptBytes, mostBytes, node }: ReplicatedService.Fullness) =>
  new LimitExceeded({
    what: `the ${isDisk ? "disk space" : "memory"} for data on node "${node}", in bytes,`,
    given: keptBytes,
    least: 0,
    most: mostBytes,
    cure: `delete data, or give the node ${isDisk ? "a larger disk" : "more memory"}`,
  })

/** Existing groups go on while a node is full. Their messages take only the bounded room of the kept changes. */
const letIn = () => undefined

export const ProcessGroups = ReplicatedService.make("ProcessGroups", {
  rpcs,
  state: State,
  initial,
  changes: Change,
  topics: ({ audience }) => audience.split(" "),
  whenFull: { Open: noRoom, Join: noRoom, Renew: letIn, Close: letIn, Send: letIn, Leave: letIn },
  onDue: {
    *processes(state, process) {
      return expel(state, process)
    },
  },
  handlers: {
    *Open(state, { timeToLiveMs }, { index }) {
      yield* Limits.checkTimeToLive(timeToLiveMs)
      yield* Limits.checkProcesses(Table.size(state.processes) + 1)
      const opened = state.opened + 1
      const address = opened.toString(36)
      const lease = `${address}-${yield* randomText}${yield* randomText}`
      const expiresAtMs = (yield* Clock.currentTimeMillis) + timeToLiveMs
      const processes = Table.set(state.processes, { lease, address, timeToLiveMs, expiresAtMs, turn: 0 })
      return [{ ...state, processes, opened }, { lease, address, from: index }]
    },
    *Renew(state, { lease }) {
      const process = yield* processOf(state, lease)
      const expiresAtMs = (yield* Clock.currentTimeMillis) + process.timeToLiveMs
      return [{ ...state, processes: Table.set(state.processes, { ...process, expiresAtMs }) }, undefined]
    },
    *Close(state, { lease }) {
      const [next, changes] = expel(state, yield* processOf(state, lease))
      return [next, undefined, changes]
    },
    Join: (state, { answers, coordinates, group, hasState, name, seat, ...call }) =>
      takeTurn(state, call, (state, process) =>
        Effect.gen(function* () {
          if (Option.isSome(seated(state, process, seat))) return [state, []]
          const [{ address }, elders] = [process, membersOf(state, group)]
          yield* Limits.checkGroupName(group.length)
          yield* Limits.checkMemberName(name.length)
          yield* Limits.checkGroupSize(elders.length + 1)
          yield* Limits.checkProcessSize(Table.count(state.members, { index: "seat", prefix: [address] }) + 1)
          yield* Limits.checkMembers(Table.size(state.members) + 1)
          const peer = { id: state.views + 1, name, answers, coordinates, hasState }
          const member = { group, address, seat, peer }
          return [{ ...state, members: Table.set(state.members, member), views: peer.id }, [
            { _tag: "Welcomed", audience: address, group, seat, elders: elders.map(({ peer }) => peer) },
            { _tag: "Joined", audience: audienceOf([...elders, member]), group, member: peer },
          ]]
        })),
    Send: (state, { parcels, ...call }) =>
      takeTurn(
        state,
        call,
        (state, process) => Effect.succeed([state, parcels.flatMap((parcel) => deliver(state, process, parcel))]),
      ),
    Leave: (state, { seat, ...call }) =>
      takeTurn(
        state,
        call,
        (state, process) => Effect.succeed(remove(state, Option.toArray(seated(state, process, seat)))),
      ),
    *Members(state, { group }) {
      return [state, membersOf(state, group).map(({ peer }) => peer)]
    },
  },
})

/** A typed client of the service. */
export type Client = Effect.Success<typeof ProcessGroups.client>
