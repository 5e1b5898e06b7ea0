/**
 * The place of a node whose peers may lie. Its keys say who the members are, so nothing that a peer says of itself or of
 * this node changes anything.
 *
 * @module
 */
import { Clock, Effect } from "effect"
import { monotonicMs } from "../../internal/time/monotonicMs.ts"
import * as Membership from "../../model/Membership.ts"
import * as View from "../../model/View.ts"
import type { Admission } from "../../network/websocket/mod.ts"
import type { Signatories } from "../../replicated/wire/Signatories.ts"
import { SqliteDisk } from "../../storage/sqlite/SqliteDisk.ts"
import { ServerDisk } from "../disk/ServerDisk.ts"
import { AddressBook } from "../membership/AddressBook.ts"
import { checkDisk } from "../membership/checkDisk.ts"
import * as MembershipRecord from "../membership/MembershipRecord.ts"
import { Refusals } from "../membership/Refusals.ts"
import type { SeatService } from "../membership/Seat.ts"
import { InvalidSetting, selfOf } from "../settings/load.ts"
import { contactOf } from "../settings/Member.ts"
import type { Settings } from "../settings/settings.ts"
import { Version } from "../version.ts"

/** Binds the disk to the protocol and the keys, or checks that it is bound to them. */
const recordOf = Effect.fnUntraced(function* (settings: Settings, { id, nodes }: Signatories) {
  const { directory, protocol } = settings
  const [disk, { newId }] = [yield* SqliteDisk, yield* ServerDisk]
  yield* checkDisk(settings, disk)
  const recorded = (yield* disk.membership) ??
    { ...Membership.make(nodes, yield* newId), cluster: { id, ancestors: [] }, protocol }
  if (recorded.protocol === undefined) {
    const problem =
      `the disk in "${directory}" belongs to a cluster whose nodes trust each other, which cannot change to ` +
      `${protocol}: start the node with the protocol of that cluster, or name another directory`
    return yield* new InvalidSetting({ setting: "protocol", problem })
  }
  if (recorded.cluster?.id !== id) {
    const problem =
      `the disk in "${directory}" belongs to a cluster with other keys, and keys cannot change: name the ` +
      "file with which the node first started. For a new cluster, name another directory"
    return yield* new InvalidSetting({ setting: "publicKeys", problem })
  }
  if (yield* disk.isReplaced) {
    yield* Effect.logWarning(
      "this node has lost its disk, and may contradict its earlier votes: count it as faulty until it has caught up",
    )
    yield* disk.markWhole
  }
  return yield* MembershipRecord.begin(disk, recorded, yield* newId)
})

/** Takes the node's place. Also returns the reasons why it does not talk to some peers. */
export const make = Effect.fnUntraced(function* (settings: Settings, signatories: Signatories) {
  const { cluster: name, members, protocol } = settings
  const [clock, version] = [yield* Clock.Clock, yield* Version]
  const record = yield* recordOf(settings, signatories)
  const refusals = new Refusals(() => monotonicMs(clock))
  const admission: Admission = {
    introduce: () =>
      Effect.succeed({ members: signatories.nodes, disk: record.current().disk, past: "run", yours: null, protocol }),
    meet: (peer, told) =>
      Effect.suspend(() => {
        refusals.forget(peer)
        if (told?.protocol === protocol) return Effect.succeed(false)
        const problem = `${peer} does not run ${protocol}: give all nodes the same "protocol"`
        refusals.note(peer, problem)
        return Effect.fail(problem)
      }),
    rejected: (peer, problem) => refusals.note(peer, problem),
  }
  const seat: SeatService = {
    self: yield* selfOf(settings),
    book: new AddressBook(View.first(members.map(contactOf), protocol), members),
    identity: () => ({ name, id: signatories.id, ancestors: [] }),
    admission,
    conflict: record.failure,
    noteViolation: (problem) => record.modify((current) => ({ ...current, violation: { problem, version } })),
  }
  return { seat, warnings: Effect.sync(() => refusals.among(() => true)) }
})
