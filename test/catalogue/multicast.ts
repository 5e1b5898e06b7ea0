/** Bugs in process groups: in their service, and between a process and its client. */
import { Effect, Predicate, Stream } from "effect"
import { Table } from "../../src/mod.ts"
import type { ReplicatedClientService } from "../../src/replicated/client/ReplicatedClientService.ts"
import type { Changed } from "../../src/replicated/wire/messages.ts"
import { expel, ProcessGroups } from "../../src/services/groups/service.ts"
import { multicast, withNodeCount } from "../../src/testing/campaign/mod.ts"
import type { Bug } from "./Bug.ts"
import { campaigning, type Mistake } from "./campaigning.ts"
import * as Groups from "./witnesses/groups.ts"

type Planted = Parameters<typeof multicast>[0]

/** None of these bugs needs more, and such days are short. */
const onOneNode = (bug?: Planted) => Effect.runSync(withNodeCount(multicast(bug), 1))

const planted = (
  name: string,
  bug: Planted,
  { script, ...told }: Pick<Mistake, "from" | "source" | "violation"> & { readonly script: Groups.Script },
): Bug =>
  campaigning(name, {
    ...told,
    seeds: 5,
    right: onOneNode(),
    wrong: onOneNode(bug),
    witness: { right: Groups.onGroups(script), wrong: Groups.onGroups(script, bug) },
  })

const { handlers } = ProcessGroups

const forgetsTurns: typeof ProcessGroups = {
  ...ProcessGroups,
  handlers: {
    ...handlers,
    Send: (state, payload, call) => {
      const processes = Table.modify(state.processes, payload.lease, (process) => ({ ...process, turn: 0 }))
      return handlers.Send({ ...state, processes }, payload, call)
    },
  },
}

/** The oldest member does not hear that another one was expelled, unless it is left alone. */
const skipsTheOldest: typeof ProcessGroups = {
  ...ProcessGroups,
  onDue: {
    *processes(state, process) {
      const [next, changes] = expel(state, process)
      return [next, changes.map((change) => ({ ...change, audience: change.audience.replace(/^\w+ /, "") }))]
    },
  },
}

const isLeaving = ({ changes }: Changed) =>
  changes.some((change) => Predicate.isObject(change) && change._tag === "Left")

/** Every other process takes the change after a view first. */
const lateViews = (client: ReplicatedClientService): ReplicatedClientService => ({
  ...client,
  watch: (service, from, options) =>
    Stream.mapAccum(
      client.watch(service, from, options),
      (): ReadonlyArray<Changed> => [],
      (held, changed) =>
        held.length === 0 && isLeaving(changed) && parseInt(String(options?.topics), 36) % 2 === 0
          ? [[changed], []]
          : [[], [changed, ...held]],
    ),
})

/** Each group has a watch of its own, and each watch has its own delay. */
const watchPerGroup = (client: ReplicatedClientService): ReplicatedClientService => ({
  ...client,
  watch: (...asked) =>
    Stream.mergeAll(
      ["a", "b", "c", "work"].map((group, at) =>
        client.watch(...asked).pipe(
          Stream.map((changed) => ({
            ...changed,
            changes: changed.changes.filter((change) => Predicate.isObject(change) && (change.group ?? "a") === group),
          })),
          Stream.tap(() => Effect.sleep(5 * at)),
        )
      ),
      { concurrency: "unbounded" },
    ),
})

/** The state that a member hands over lacks a message. */
const lossyState = (client: ReplicatedClientService): ReplicatedClientService => ({
  ...client,
  call: (call) =>
    client.call({
      ...call,
      payload: JSON.parse(
        JSON.stringify(call.payload).replace(/("kind":"piece".*?messages\\":\[)\\"[^\\]*\\",?/, "$1"),
      ),
    }),
})

export const ofMulticast: ReadonlyArray<Bug> = [
  planted("a repeated call that sends its messages again", { service: forgetsTurns }, {
    source: "Ongaro 2014, 6.3",
    script: Groups.repeatedSend,
    violation: /^sender's order/m,
  }),
  planted("a view that misses the oldest member", { service: skipsTheOldest }, {
    source: "JGroups, ReliableViewInstallation.txt",
    from: 5,
    script: Groups.expulsion,
    violation: /^(agreement|views)/m,
  }),
  planted("a view that is overtaken by the next change", { client: lateViews }, {
    source: "belaban/JGroups#1048",
    script: Groups.messageAfterLeaving,
    violation: /^(agreement|views)/m,
  }),
  planted("a watch for each group", { client: watchPerGroup }, {
    source: "Garcia-Molina and Spauster 1991",
    from: 2,
    script: Groups.twoGroupsAtOnce,
    violation: /^cycle/m,
  }),
  planted("a state that lacks a message of the old view", { client: lossyState }, {
    source: "Derecho-Project/derecho#22",
    script: Groups.newcomer,
    violation: /^state transfer/m,
  }),
]
