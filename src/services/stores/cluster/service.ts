/**
 * The runners, locks and messages of Effect Cluster. They are one replicated service, so that the entry of the log that
 * saves a reply also checks the lock of its shard.
 *
 * @module
 */
import { Iterable, Record, Struct } from "effect"
import * as Table from "../../../model/Table.ts"
import { NonTransactional } from "../../../replicated/machine/NonTransactional.ts"
import { ReplicatedService } from "../../../replicated/mod.ts"
import { fromReserve, letIn, whileReserveIsAmple } from "../letIn.ts"
import { without } from "../rows.ts"
import * as Admin from "./admin.ts"
import { Locks } from "./locks.ts"
import { noMail } from "./Mail.ts"
import { ofMessages } from "./ofMessages.ts"
import { ofRunners } from "./ofRunners.ts"
import * as Older from "./older.ts"
import { OfMessages, OfRunners } from "./procedures.ts"
import { expire, Runners } from "./runners.ts"
import { State } from "./State.ts"

const handlers = { ...ofRunners, ...ofMessages, ...Admin.handlers, ...Older.handlers }

/** The service behind `RunnerStorage` and `MessageStorage`. */
export const Shards = ReplicatedService.make("EffectShards", {
  rpcs: OfRunners.merge(OfMessages, Admin.Procedures, Older.Procedures).annotateRpcs(NonTransactional, true),
  state: State,
  initial: { runners: Table.empty(Runners), lastMachineId: 0, locks: Table.empty(Locks), mail: noMail },
  handlers,
  onDue: {
    *runners(state, runner) {
      return [{ ...state, runners: expire(state.runners, runner) }]
    },
  },
  deadlines: {
    isReplaced: true,
    next: ({ runners }) => Table.nextDueMs(runners),
    *onDue(state) {
      return [{
        ...state,
        runners: without(state.runners, Iterable.take(Table.range(state.runners, { index: "due" }), 1)),
      }]
    },
  },
  // New messages wait for room.
  whenFull: {
    ...Record.map(Struct.omit(handlers, ["Post", "Save"]), () => letIn),
    Answer: fromReserve,
    SaveReplies: fromReserve,
    Deliver: whileReserveIsAmple,
    Claim: whileReserveIsAmple,
  },
})
