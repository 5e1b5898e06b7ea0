/**
 * The processes and their members. A group exists while it has members. Messages are only changes, and are not kept here.
 *
 * @module
 */
import { Schema } from "effect"
import * as Table from "../../../model/Table.ts"
import { type Change, Peer } from "./messages.ts"

const Process = Schema.Struct({
  /** Known only to the process. */
  lease: Schema.String,
  /** Its topic. It is short, because each change lists those of its whole audience. */
  address: Schema.String,
  timeToLiveMs: Schema.Natural,
  expiresAtMs: Schema.Natural,
  /** The number of its last call that joined, sent or left. */
  turn: Schema.Natural,
})
export type Process = typeof Process.Type

const Member = Schema.Struct({ group: Schema.String, address: Schema.String, seat: Schema.Natural, peer: Peer })
export type Member = typeof Member.Type

const Processes = Table.schema(Process, { key: ({ lease }) => lease, due: ({ expiresAtMs }) => expiresAtMs })

const Members = Table.schema(Member, {
  key: ({ group, peer }) => [group, peer.id],
  indexes: { seat: ({ address, seat }) => [address, seat] },
})

export const State = Schema.Struct({
  processes: Processes,
  members: Members,
  /** How many processes and views there have been. */
  opened: Schema.Natural,
  views: Schema.Natural,
})
export type State = typeof State.Type

export const initial: State = { processes: Table.empty(Processes), members: Table.empty(Members), opened: 0, views: 0 }

/** The members of a group, the oldest first. */
export const membersOf = ({ members }: State, group: string): ReadonlyArray<Member> =>
  Array.from(Table.range(members, { prefix: [group] }))

/** The processes of these members, each once. */
export const audienceOf = (members: ReadonlyArray<Member>): string =>
  Array.from(new Set(members.map(({ address }) => address))).join(" ")

/** Removes members. Each of their groups gets one new view. */
export const remove = (state: State, leaving: ReadonlyArray<Member>): readonly [State, ReadonlyArray<Change>] => {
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
