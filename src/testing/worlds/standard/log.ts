/**
 * The standard worlds of a replicated log.
 *
 * @module
 */
import { Equal, Schema } from "effect"
import { majority } from "../../../model/Quorum.ts"
import type { Engine } from "../../../protocols/log/Engine.ts"
import type { LogProtocol } from "../../../protocols/log/LogProtocol.ts"
import { Propose, ReadIndex } from "../../../protocols/log/messages.ts"
import type { Replaceable } from "../../../protocols/log/restore.ts"
import { PreCandidate } from "../../../protocols/log/state.ts"
import { cancelTimer } from "../../../role/Command.ts"
import { ignore, type Role } from "../../../role/Role.ts"
import * as Model from "../../explore/Model.ts"
import type { View } from "../../explore/Property.ts"
import { impatient, small } from "../log.ts"
import { compaction, ofSnapshots } from "../logSnapshots.ts"
import { wipeable } from "../wipeable.ts"
import { askedAtStart, client } from "./asked.ts"
import { type Cast, freeOf, hasten, type Sketch, type StandardWorld, world, type Worlds, worstNetwork } from "./Cast.ts"
import {
  type Annals,
  annals,
  decision,
  isAnswered,
  isDecided,
  ofDecisions,
  ofReads,
  reaches,
  takesOver,
} from "./logProperties.ts"
import { misfitOf } from "./misfit.ts"
import { type Scene, scenesOf } from "./logScenes.ts"
import { outageOf } from "./outage.ts"
import { restarting } from "./restarting.ts"

/** The command that a client proposes after its node has restarted. */
const again = (command: string): string => `${command} again`

/**
 * A replica that never gets the proposals and reads that others pass on, since a network that repeats them would fill
 * the log without end. It may get no heartbeats either.
 */
const deaf = (replica: Role<Replaceable>, heartbeats: boolean): Role<Replaceable> => ({
  ...replica,
  handle(state, stimulus, situation) {
    const tag = stimulus._tag === "Message" && situation.from.node !== Model.environment && stimulus.message._tag
    const isLost = tag === "Propose" || tag === "ReadIndex" || (tag === "Heartbeat" && !heartbeats)
    return isLost ? undefined : replica.handle(state, stimulus, situation)
  },
})

/** Whether a replica holds its elections as the common parts of logs do. Only then can a world skip their first phase. */
const hasPreVotes = ({ fields: { mode } }: Role): boolean =>
  mode !== undefined && Schema.is(mode)(PreCandidate({ nonce: 0, agreed: [] }))

/** A replica that stands only in the first election. Apart from the names of the nodes, little is lost by that. */
const firstOnly = (replica: Role<Replaceable>, { ballotOf }: Engine): Role<Replaceable> => ({
  ...replica,
  *handle(state, stimulus, situation) {
    const next = yield* replica.handle(state, stimulus, situation) ?? ignore(state)
    if (ballotOf(next, situation).round > 0 && replica.timers.includes("Election")) yield* cancelTimer("Election")
    return next
  },
})

/** A replica at which these commands wait. After a restart they are different ones. */
const awaited = (replica: Role<Replaceable>, commands: ReadonlyArray<string>): Role<Replaceable> =>
  askedAtStart(replica, (state, situation) => {
    const isNew = Equal.equals(state, replica.initial(situation))
    return commands.map((command, request) => Propose({ client, request, command: isNew ? command : again(command) }))
  })

/** Clients that read one after the other. The last one waits for a decision, since only then can its read be stale. */
const readersOf = (role: Role<Replaceable>, nodes: ReadonlyArray<string>): ReadonlyArray<Model.Client> =>
  nodes.map((node, request) =>
    Model.client(`read ${request + 1}`, {
      node,
      role,
      message: ReadIndex({ client, request, askedMs: 0 }),
      when: ({ history: { decisions, reads } }: View<Annals>) =>
        (request === 0 || isAnswered(reads[request - 1])) && (request < nodes.length - 1 || decisions.length > 0),
    })
  )

/** The timers of the common parts of logs that never begin an election. */
const routine = ["Heartbeat", "Lease", "Rejoin"]

/** The network and the timers of a scene. */
const conditionsOf = (
  { claims, first, second }: Cast,
  role: Role,
  { elections, prompt = [], timers = 0, wiped }: Scene,
): Pick<Sketch, "network" | "timely" | "urgent" | "urgentOnes" | "timers"> => {
  // An election of the protocol's own may begin with any timer, and no phase of it can be skipped. It is too large for
  // a network that reorders.
  const hasOwnElection = claims.failOver && !hasPreVotes(role) && elections === undefined
  const firingsOf = (timer: string): Model.Firings => {
    if (timer === "Election") return elections ?? { [first]: 1, [second]: 1 }
    return hasOwnElection && !routine.includes(timer) ? { [second]: 1 } : timers
  }
  return {
    ...worstNetwork(claims),
    // A replica that rejoins tells repeated answers from new ones by a nonce, and a small world has only one nonce.
    ...(hasOwnElection || wiped !== undefined) && { network: "ordered" },
    ...(hasOwnElection || prompt.length > 0) && hasten({ local: true, nodes: prompt }),
    timers: Object.fromEntries(role.timers.map((timer) => [timer, firingsOf(timer)])),
  }
}

/** On how many disks a decision must be, for the protocol to survive what it claims. */
const copiesOf = ({ nodesThatMayFail }: LogProtocol, size: number): number => Math.min(nodesThatMayFail(size) + 1, size)

/** What the replicas of a scene never get or do. */
function* omissionsOf({ first, members }: Cast, { elections, heartbeats = [] }: Scene, skipsPreVotes: boolean) {
  const unheard = members.filter((node) => !heartbeats.includes(node))
  yield "forwarded requests"
  if (unheard.length > 0) yield `heartbeats to ${unheard.join(", ")}`
  if (skipsPreVotes) yield "pre-votes"
  if (elections === undefined) yield `elections that node ${first} begins after the first round`
}

const staged = (protocol: LogProtocol, cast: Cast, scene: Scene): StandardWorld => {
  const { crashes, first, members } = cast
  const { commands, compacts, elections, heartbeats = [], readers = [], requests = [], restarts, wiped } = scene
  const { maxTransfer = 10, quorums = majority(members.length) } = scene
  const options = { ...small, maxPending: commands.length + requests.length + readers.length, maxTransfer, quorums }
  const engine = protocol.engineOf(options)
  const { role } = engine
  const skipsPreVotes = protocol.failOver && hasPreVotes(role)
  const replicaAt = (node: string) => {
    const eager = deaf(skipsPreVotes ? impatient(role) : role, heartbeats.includes(node))
    const replica = awaited(
      node === first && elections === undefined ? firstOnly(eager, engine) : eager,
      commands.flatMap(([at, command]) => at === node ? [command] : []),
    )
    return node === wiped ? wipeable(replica, protocol.engineOf({ ...options, rejoin: true }).role) : replica
  }
  const proposed = [...requests, ...commands.flatMap(([, command]) => [command, again(command)])]
  const copies = scene.quorums?.phase2 ?? copiesOf(protocol, members.length)
  const definition = {
    name: scene.name,
    takesCommands: scene.takesCommands === true,
    nodes: Object.fromEntries(members.map((node) => [node, [replicaAt(node)]])),
    ...conditionsOf(cast, role, scene),
    clients: [
      ...requests.map((command, request) =>
        Model.client(command, { node: first, role, message: Propose({ client, request, command }) })
      ),
      ...readersOf(role, readers),
    ],
    actions: compacts === undefined ? [] : [compaction(role, { [compacts]: 1 })],
    history: annals,
    properties: [
      ...ofDecisions(engine, proposed, copies),
      ...readers.length > 0 ? ofReads : [],
      ...scene.takesOver === true ? [takesOver] : [],
      ...compacts === undefined ? [] : [
        ...ofSnapshots(role, ({ decisions }: Annals) => decisions),
        reaches(`${compacts} makes a snapshot`, engine, compacts, ({ snapshot }) => snapshot.end > 0),
      ],
      ...wiped === undefined ? [] : [reaches(`${wiped} rejoins`, engine, wiped, ({ hasRejoined }) => hasRejoined)],
    ],
  }
  return world(
    scene.about,
    restarts === undefined ? definition : restarting(restarts, crashes, decision, definition),
    [...omissionsOf(cast, scene, skipsPreVotes)],
  )
}

/** The first leader decides a command, nodes stop for good, and the others must decide another one. */
const progress = (protocol: LogProtocol, cast: Cast): StandardWorld => {
  const { first, members } = cast
  const { role } = protocol.engineOf({ ...small, quorums: majority(members.length) })
  const outage = outageOf(cast, [role])
  const message = Propose({ client, request: 1, command: "y" })
  const isFirstAlone = ({ history }: View<Annals>) =>
    protocol.firstLeader === "nobody" || Object.values(history.leaders).flat().every((node) => node === first)
  return world(`Commands are decided ${outage.about}.`, {
    ...outage.world,
    nodes: { ...Model.everywhere(members, role), [first]: [awaited(role, ["x"])] },
    clients: members.map((node) => Model.client("y", { node, role, message, when: outage.asks(node) })),
    history: annals,
    // Otherwise the first leader might be replaced before it stops, and then nobody would have to take over.
    constraint: (view) =>
      (outage.stopped(view) === 0 || isDecided("x")(view)) && (outage.isFull(view) || isFirstAlone(view)),
    properties: outage.goals("a command is decided", isDecided("y")),
  })
}

/** The replicas as they are, with a client for each command at each node. */
const free = (protocol: LogProtocol, cast: Cast): StandardWorld => {
  const { members, values } = cast
  const maxPending = members.length * values.length
  const engine = protocol.engineOf({ ...small, maxPending, quorums: majority(members.length) })
  const { role } = engine
  return freeOf(cast, {
    nodes: Model.everywhere(members, role),
    clients: members.flatMap((node) =>
      values.map((command, request) =>
        Model.client(command, { node, role, message: Propose({ client, request, command }) })
      )
    ),
    history: annals,
    properties: ofDecisions(engine, values, copiesOf(protocol, members.length)),
  })
}

/** The worlds of a log. */
export const ofLog = (protocol: LogProtocol, cast: Cast): Worlds => {
  const opening = progress(protocol, cast)
  return {
    standard: [opening, ...Array.from(scenesOf(protocol, cast), (scene) => staged(protocol, cast, scene))],
    free: free(protocol, cast),
    misfit: misfitOf(opening, cast),
  }
}
