/**
 * The standard worlds of a log that bears lies. One member is a pair of twins, and only the others are judged.
 *
 * @module
 */
import { majority } from "../../../model/Quorum.ts"
import { Decided } from "../../../protocols/log/events.ts"
import { agree, valid } from "../../../protocols/log/invariants.ts"
import type { LogProtocol } from "../../../protocols/log/LogProtocol.ts"
import { Propose } from "../../../protocols/log/messages.ts"
import type { Role } from "../../../role/Role.ts"
import * as Model from "../../explore/Model.ts"
import { emittedIn } from "../../explore/narrow.ts"
import { always, type Property, sometimes, type View } from "../../explore/Property.ts"
import { small } from "../log.ts"
import { askedAtStart, client } from "./asked.ts"
import { type Cast, everyTimer, freeOf, hasten, names, type StandardWorld, world, type Worlds } from "./Cast.ts"
import { type Annals, annals, decision, isDecided } from "./logProperties.ts"
import { misfitOf } from "./misfit.ts"
import { outageOf } from "./outage.ts"
import { restarting } from "./restarting.ts"
import { endOfStorm, exposed, splitting } from "./storm.ts"
import { twins } from "./twins.ts"

const proposal = (command: string): Propose => Propose({ client, request: 0, command })

const awaited = (role: Role, command: string): Role => askedAtStart(role, () => [proposal(command)])

/** The twins report nothing, so the history holds only what correct replicas have decided. */
const safety: ReadonlyArray<Property<Annals>> = [
  always(
    "agreement: no two correct replicas decide different commands for a slot",
    ({ history }) => agree(history.decisions),
  ),
  always("validity: only proposed commands are decided", ({ history }) => valid(history.decisions, ["x", "y", "z"])),
]

const decides = (command: string): Property<Annals> => sometimes(`${command} is decided`, isDecided(command))

/** A leader that proposes two commands for one slot. */
const twoFaced = (role: Role) => twins(awaited(role, "x"), awaited(role, "y"))

const otherLies = ["a second liar", "messages that no correct replica would send"]

/** No leader changes, so the network can be the worst. A follower that forgot its vote would vote for both commands. */
const lyingLeader = (role: Role, { crashes, first, last, members }: Cast): StandardWorld =>
  world(
    `The leader ${first} proposes both x and y for the first slot, and votes for both.` +
      (crashes > 0 ? ` The follower ${last} crashes and restarts.` : ""),
    restarting(last, crashes, decision, {
      name: "lying-leader",
      nodes: { ...Model.everywhere(members, role), [first]: [twoFaced(role)] },
      network: "set",
      ...hasten({ local: false, nodes: [first] }),
      timers: everyTimer([role], 0),
      history: annals,
      properties: [...safety, decides("x"), decides("y")],
    }),
    otherLies,
  )

/** The leader changes after a storm, and the next one gets a command of its own. */
const takeover = (role: Role, { first, members, second }: Cast): StandardWorld => {
  const roleAt = (node: string) =>
    node === first ? splitting(twoFaced(role)) : exposed(role, { leadsNext: node === second })
  const history: Model.History<Annals & { readonly hasDecided: boolean }> = {
    initial: { ...annals.initial, hasDecided: false },
    record: (before, event) => ({
      ...annals.record(before, event),
      hasDecided: before.hasDecided ||
        (event._tag === "Handled" && event.self.node === second && emittedIn(event, Decided).length > 0),
    }),
  }
  // Otherwise its command could not compete for the first slot.
  const leadsAfresh = ({ history: { hasDecided, leaders } }: View<typeof history.initial>) =>
    !hasDecided && Object.values(leaders).flat().includes(second)
  const staged = world(
    `The leader ${first} proposes x to some members and y to the others, and any message may be lost. ` +
      `Then all time out, and ${second} takes over, without hearing one member, and proposes z unless it has decided a slot.`,
    {
      name: "takeover",
      nodes: Object.fromEntries(members.map((node) => [node, [roleAt(node)]])),
      network: "ordered",
      urgent: () => true,
      inTurn: true,
      timers: everyTimer([role], 0),
      clients: [
        endOfStorm(names.nodes.charAt(0), role),
        Model.client("z", { node: second, role, message: proposal("z"), when: leadsAfresh }),
      ],
      history,
      properties: [...safety, decides("x"), decides("y"), decides("z")],
    },
  )
  // The replicas lose messages themselves, so the usual words about the network would be wrong.
  const ofNetwork = ["delayed, repeated and reordered messages", "other losses after the timeouts", "all other timers"]
  return { ...staged, leftOut: [...ofNetwork, ...otherLies] }
}

/** Nodes stop for good, and the others must decide a command. */
const progress = (role: Role, cast: Cast): StandardWorld => {
  const { members } = cast
  const outage = outageOf(cast, [role])
  return world(`Commands are decided ${outage.about}.`, {
    ...outage.world,
    inTurn: true,
    timers: { ...everyTimer([role], 0), Election: Object.fromEntries(members.map((node) => [node, 1])) },
    nodes: Model.everywhere(members, role),
    clients: members.map((node) => Model.client("z", { node, role, message: proposal("z"), when: outage.asks(node) })),
    history: annals,
    properties: outage.goals("a command is decided", isDecided("z")),
  })
}

/** The worlds of a log that bears lies. */
export const ofLiars = (protocol: LogProtocol, cast: Cast): Worlds => {
  const { first, members } = cast
  const role = protocol.makeReplica({ ...small, quorums: majority(members.length) })
  const opening = progress(role, cast)
  return {
    standard: [opening, lyingLeader(role, cast), takeover(role, cast)],
    free: freeOf(cast, {
      nodes: { ...Model.everywhere(members, role), [first]: [twoFaced(role)] },
      clients: members.map((node) => Model.client("z", { node, role, message: proposal("z") })),
      history: annals,
      properties: safety,
    }),
    misfit: misfitOf(opening, cast),
  }
}
