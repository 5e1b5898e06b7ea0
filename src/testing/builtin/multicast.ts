/**
 * Process groups as the subject of a campaign, with the checks of virtual synchrony.
 *
 * @module
 */
import { Array, Clock, Effect, Fiber, Layer, Option, Random, Scheduler, Schema, Semaphore, Stream } from "effect"
import { checkOptions } from "../../internal/options.ts"
import { OutcomeUnknown } from "../../replicated/client/errors.ts"
import { ReplicatedClient } from "../../replicated/client/ReplicatedClient.ts"
import type { ReplicatedClientService } from "../../replicated/client/ReplicatedClientService.ts"
import type * as ReplicatedService from "../../replicated/ReplicatedService.ts"
import { maxMessageLength } from "../../services/groups/limits.ts"
import type { Event, View } from "../../services/groups/Member.ts"
import * as ProcessGroup from "../../services/groups/ProcessGroup.ts"
import { ProcessGroups } from "../../services/groups/service.ts"
import { between, oneOf, pick, together } from "../campaign/chance.ts"
import { ofService } from "../campaign/services/subject.ts"
import type { Stage, Subject } from "../campaign/Subject.ts"
import { valueIn } from "../campaign/watchedCluster.ts"
import { LockHistory } from "../checking/mod.ts"
import type { Dice } from "../faults/Dice.ts"
import { drawKeptChanges, drawShaped, type Shape, someOf, withDice, withSmallDays } from "./workloads/shape.ts"

// ---------------------------------------------------------------------------------------------------------------------
// What the members have observed, and its checks.

/** A sender counts its messages over all its groups. */
export const Message = Schema.Struct({ sender: Schema.String, count: Schema.Int })
export type Message = typeof Message.Type

/** The state of a group: the process that began it, and all messages since. */
const State = Schema.Struct({
  founder: Schema.String,
  messages: Schema.Array(Schema.String),
  padding: Schema.optionalKey(Schema.String),
})
type State = typeof State.Type

/** One process. It is in each group at most once. */
export interface ProcessHistory {
  readonly name: string
  /** The process's id and first state, by group. */
  readonly members: Map<string, { readonly id: number; readonly state: State }>
  /** In the order in which it read them. */
  readonly events: Array<Event<Message>>
}

const textOf = ({ count, sender }: Message): string => `${sender}#${count}`

const stateAfter = ({ messages, ...rest }: State, message: Message): State => ({
  ...rest,
  messages: [...messages, textOf(message)],
})

const keyOf = (event: Event<Message>): string =>
  event._tag === "View" ? `view ${event.id} of ${event.group}` : textOf(event.message)

/** Finds out whether two processes say different things about one subject. */
class Agreement {
  private readonly first = new Map<string, { readonly by: string; readonly said: string }>()
  private readonly check: string
  readonly conflicts: Array<string> = []

  constructor(check: string) {
    this.check = check
  }

  note(subject: string, by: string, said: string): void {
    const first = valueIn(this.first, subject, () => ({ by, said }))
    if (first.said === said) return
    this.conflicts.push(`${this.check}: ${subject} is ${first.said} for ${first.by}, but ${said} for ${by}`)
  }
}

/** What each member has read in its own group. */
function* membershipsOf(histories: ReadonlyArray<ProcessHistory>) {
  for (const { events, members, name } of histories) {
    for (const [group, member] of members) {
      yield { ...member, name, events: events.filter((event) => event.group === group) }
    }
  }
}

const pairsOf = <A>(all: ReadonlyArray<A>): ReadonlyArray<readonly [A, A]> => Array.zip(all, all.slice(1))

/** All members read stretches of one sequence: whoever reads on after an event reads the same next one. */
const disagreements = (histories: ReadonlyArray<ProcessHistory>): ReadonlyArray<string> => {
  const agreement = new Agreement("agreement")
  for (const { events, name } of membershipsOf(histories)) {
    for (const [before, next] of pairsOf(events.map(keyOf))) {
      agreement.note(`the event after ${before}`, name, next)
      agreement.note(`the event before ${next}`, name, before)
    }
  }
  return agreement.conflicts
}

/** A process reads the messages of each sender once, and in the order of sending. */
function* reorderings(histories: ReadonlyArray<ProcessHistory>): Generator<string> {
  for (const { events, name } of histories) {
    const messages = events.flatMap((event) => event._tag === "Delivery" ? [event.message] : [])
    for (const own of Map.groupBy(messages, ({ sender }) => sender).values()) {
      for (const [before, next] of pairsOf(own)) {
        if (next.count <= before.count) yield `sender's order: ${name} read ${textOf(next)} after ${textOf(before)}`
      }
    }
  }
}

/** Views rise, include their reader, and are the same for all. A message comes from a member of the present view. */
function* wrongViews(histories: ReadonlyArray<ProcessHistory>): Generator<string> {
  const agreement = new Agreement("views")
  for (const { events, id, name } of membershipsOf(histories)) {
    let view: View | undefined
    for (const event of events) {
      const isRight = event._tag === "View"
        ? (view === undefined ? event.id === id : event.id > view.id) && event.members.some((peer) => peer.id === id)
        : view?.members.some((peer) => peer.id === event.from.id && peer.name === event.message.sender)
      if (isRight !== true) {
        yield `views: ${name} read ${keyOf(event)} in ${view === undefined ? "no view" : keyOf(view)}`
      }
      if (event._tag !== "View") continue
      view = event
      agreement.note(keyOf(view), name, `[${view.members.map((peer) => peer.name).join(" ")}]`)
    }
  }
  yield* agreement.conflicts
}

/** A view names its difference from the one before. */
function* wrongDifferences(histories: ReadonlyArray<ProcessHistory>): Generator<string> {
  const idsOf = (peers: View["members"]) => peers.map(({ id }) => id)
  for (const { events, name } of membershipsOf(histories)) {
    for (const [before, next] of pairsOf(events.filter((event) => event._tag === "View"))) {
      const due = [...Array.difference(idsOf(before.members), idsOf(next.left)), ...idsOf(next.joined)]
      if (`${due}` !== `${idsOf(next.members)}`) {
        yield `views: ${name} was not told who joined or left in ${keyOf(next)}`
      }
    }
  }
}

/** In each view, a newcomer has the state that the older members have computed, unless the state began anew. */
const wrongStates = (histories: ReadonlyArray<ProcessHistory>): ReadonlyArray<string> => {
  const agreement = new Agreement("state transfer")
  for (const { events, name, state: first } of membershipsOf(histories)) {
    let state = first
    for (const event of events) {
      if (event._tag === "Delivery") state = stateAfter(state, event.message)
      else agreement.note(`the state from ${state.founder} in ${keyOf(event)}`, name, `[${state.messages.join(" ")}]`)
    }
  }
  return agreement.conflicts
}

/** Three processes can form a cycle although each pair agrees, so this looks at all orders together. */
const cycles = (histories: ReadonlyArray<ProcessHistory>): ReadonlyArray<string> => {
  const earlier = new Map<string, Set<string>>()
  const later = new Map<string, Set<string>>()
  for (const { events } of histories) {
    for (const [before, next] of pairsOf(events.map(keyOf))) {
      valueIn(later, before, () => new Set<string>()).add(next)
      valueIn(earlier, next, () => new Set<string>()).add(before)
    }
  }
  // Kahn's algorithm. Each event that it leaves has an earlier one that it leaves too.
  const free = [...later.keys()].filter((key) => !earlier.has(key))
  for (const key of free) {
    later.get(key)?.forEach((next) => {
      const others = earlier.get(next)
      others?.delete(key)
      if (others?.size === 0 && earlier.delete(next)) free.push(next)
    })
  }
  const path: Array<string> = []
  for (let key = earlier.keys().next().value; key !== undefined; key = earlier.get(key)?.values().next().value) {
    const isClosed = path.includes(key)
    path.unshift(key)
    if (isClosed) return [`cycle: ${path.slice(0, path.lastIndexOf(key) + 1).join(" before ")}`]
  }
  return []
}

/** All violations in what these processes have observed. */
export const violations = (histories: ReadonlyArray<ProcessHistory>): ReadonlyArray<string> => [
  ...disagreements(histories),
  ...reorderings(histories),
  ...wrongViews(histories),
  ...wrongStates(histories),
  ...cycles(histories),
]

// ---------------------------------------------------------------------------------------------------------------------
// The processes, and the subject.

/** A client that loses some answers, and can go silent for good. The faults of a day strike only nodes. */
class FaultyConnection {
  isCut = false
  readonly client: ReplicatedClientService

  constructor(own: ReplicatedClientService, onLostAnswer: () => void) {
    const passes = Effect.suspend(() => this.isCut ? Effect.never : Effect.void)
    const mayLose = Effect.fnUntraced(function* (service: string, procedure: string) {
      if (procedure === "Open" || (yield* Random.next) > 0.05) return
      onLostAnswer()
      return yield* new OutcomeUnknown({ service, procedure, problem: "the simulation lost the answer" })
    })
    this.client = {
      ...own,
      call: (call) => Effect.tap(Effect.andThen(passes, own.call(call)), mayLose(call.service, call.procedure)),
      watch: (...asked) => Stream.tap(own.watch(...asked), () => passes),
    }
  }
}

const situations = [
  "a newcomer that inherited a state",
  "a newcomer whose elders all left before it had the state",
  "a member that learned of its expulsion",
  "a member that left because it was too slow",
  "a question whose member left without an answer",
  "a call of a process that was repeated after a lost answer",
  "work that a coordinator assigned",
  "a coordinator that lost its office",
] as const

const timeToLiveMs = 2000

const schemas = { message: Message, question: Schema.Null, answer: State }

/** Each process brings an initial state with its own name, so the checks can tell where a state began. */
const groupOf = (name: string, founder: string, isLarge = false) =>
  ProcessGroup.make(name, {
    ...schemas,
    state: {
      schema: State,
      initial: { founder, messages: [], ...isLarge && { padding: "x".repeat(maxMessageLength) } },
      apply: stateAfter,
    },
  })

type Member = ProcessGroup.Member<Message, State, null, State>

const Work = ProcessGroup.make("work", { question: Schema.Null, answer: Schema.NullOr(Schema.Int) })

/** Three pairs of groups, so that processes can form a cycle although no two share more than one group. */
const overlaps = [["a", "b"], ["b", "c"], ["c", "a"], ["a"], ["a", "b", "c"]] as const

/** What the processes of a day do. Times are in milliseconds, and each is the longest of its kind. */
interface GroupShape extends Shape {
  readonly overlaps: Array.NonEmptyReadonlyArray<ReadonlyArray<string>>
  /** How many processes of a round are in each of their groups once, and how many are `crowded`. */
  readonly plain: number
  readonly crowded: number
  readonly pauseMs: number
  readonly staysMs: Array.NonEmptyReadonlyArray<number>
  /** How many more messages a member sends at once. */
  readonly burst: number
  /** Whether the state takes several letters. */
  readonly isLarge: boolean
}

const usualShape: GroupShape = {
  keptChanges: null,
  overlaps,
  plain: 4,
  crowded: 0,
  pauseMs: 100,
  // Some stay long enough to see a silent member expelled.
  staysMs: [300, 2 * timeToLiveMs, 2 * timeToLiveMs],
  burst: 0,
  isLarge: false,
}

const drawShape = (dice: Dice): GroupShape => {
  const isLarge = dice.isDrawn(1 / 16)
  return {
    keptChanges: isLarge ? 10 : drawKeptChanges(dice),
    overlaps: isLarge || dice.isDrawn(2 / 3) ? [["a"]] : someOf<ReadonlyArray<string>>(dice, ...overlaps),
    plain: dice.oneOf(1, 1, 2),
    crowded: isLarge ? 1 : dice.oneOf(1, 1, 2),
    pauseMs: dice.oneOf(5, 30, 100),
    staysMs: [2 * timeToLiveMs, ...someOf(dice, 0, 50, 300)],
    burst: dice.oneOf(0, 0, 2, 5),
    isLarge,
  }
}

const upTo = (ms: number) => Effect.flatMap(Random.next, (drawn) => Effect.sleep(drawn * ms))

/** The processes of one day. Each joins some groups, takes part for a moment, and then leaves or goes silent. */
class GroupClients {
  private readonly histories: Array<ProcessHistory> = []
  private readonly offices: Array<LockHistory.Held> = []
  private processes = 0
  private rounds = 0
  private lastGoodRound = 0
  private readonly turns = Semaphore.makeUnsafe(1)
  private readonly stage: Stage
  private readonly tamper: (client: ReplicatedClientService) => ReplicatedClientService
  private readonly shape: GroupShape

  constructor(stage: Stage, tamper: GroupClients["tamper"], shape: GroupShape) {
    this.shape = shape
    this.stage = stage
    this.tamper = tamper
  }

  /** Fails unless one of its processes in overlapping groups does all its work. */
  private readonly round = Effect.gen({ self: this }, function* () {
    const number = ++this.rounds
    const member = Effect.isSuccess(this.process((name, connection) => this.takePart(name, connection)))
    const candidate = Effect.as(Effect.ignore(this.process((name, connection) => this.lead(name, connection))), false)
    const processes = [
      ...Effect.replicate(member, this.shape.plain),
      ...Effect.replicate(Effect.isSuccess(this.crowded), this.shape.crowded),
      ...Effect.replicate(candidate, yield* oneOf(0, 0, 3)),
    ]
    const ended = yield* Effect.all(processes, { concurrency: "unbounded" })
    if (!ended.includes(true)) return yield* Effect.fail("no process did all its work")
    this.lastGoodRound = number
  })

  /**
   * A process with several members in the same groups, some without a state. They come and go, and may be interrupted
   * at any point. Its layer may close before they have left, so that they leave in one view.
   */
  private readonly crowded = withDice(Effect.fnUntraced({ self: this }, function* (dice) {
    const [outer, { pauseMs }] = [yield* Effect.scope, this.shape]
    const briefly = <E, R>(effect: Effect.Effect<unknown, E, R>) =>
      Effect.timeoutOption(effect, dice.isDrawn(1 / 3) ? dice.spread(5, 1000) : Infinity)
    const bystander = Effect.scoped(Effect.andThen(ProcessGroup.make("a", schemas).enlist(), upTo(1000)))
    yield* this.process(Effect.fnUntraced({ self: this }, function* (name, connection) {
      const members = Array.makeBy(2 + dice.below(3), (seat) =>
        Effect.delay(
          dice.isDrawn(1 / 5) ? bystander : briefly(this.takePart(`${name}.${seat}`, connection)),
          dice.oneOf(0, dice.below(5 * pauseMs)),
        ))
      const working = yield* Effect.forkIn(Effect.all(members, together), outer)
      // A silent process would wait for a new lease for ever.
      const silence = Effect.repeat(Effect.sleep(timeToLiveMs), { until: () => connection.isCut })
      yield* briefly(Effect.raceFirst(Fiber.join(working), silence))
    }))
  }, Effect.scoped))

  /** Returns once a new round has succeeded. Clients that wait share it, which keeps a day short. */
  readonly act = Effect.suspend(() => {
    const before = this.rounds
    return this.turns.withPermit(Effect.suspend(() => this.lastGoodRound > before ? Effect.void : this.round))
  })

  /** Fails while a group has a member. Those of processes that have ended must be expelled. */
  readonly look = Effect.forEach(
    [...["a", "b", "c"].map((name) => groupOf(name, "")), Work],
    ({ members }) => Effect.filterOrFail(members, ({ length }) => length === 0),
  ).pipe(Effect.andThen(this.act))

  verdict(): ReadonlyArray<string> {
    return [
      ...violations(this.histories),
      ...wrongDifferences(this.histories),
      ...LockHistory.violations({ held: this.offices, accepted: [] }),
    ]
  }

  private reached(situation: typeof situations[number]): void {
    this.stage.situations.reached(situation)
  }

  /** Runs a process with a lease of its own. */
  private process<E extends { readonly _tag: string }>(
    run: (name: string, connection: FaultyConnection) => Effect.Effect<void, E, ProcessGroup.Process>,
  ): Effect.Effect<void, E, ReplicatedClient> {
    return Effect.gen({ self: this }, function* () {
      const name = `p${this.processes++}`
      const onLostAnswer = () => this.reached("a call of a process that was repeated after a lost answer")
      const connection = new FaultyConnection(this.tamper(yield* ReplicatedClient), onLostAnswer)
      const layer = Layer.provide(
        ProcessGroup.layer({ timeToLive: timeToLiveMs }),
        Layer.succeed(ReplicatedClient, connection.client),
      )
      yield* upTo(2 * this.shape.pauseMs)
      yield* run(name, connection).pipe(
        Effect.tapError(({ _tag }) =>
          Effect.sync(() => {
            if (_tag === "Expelled") this.reached("a member that learned of its expulsion")
            if (_tag === "TooSlow") this.reached("a member that left because it was too slow")
            if (_tag === "NoAnswer") {
              this.stage.violated(`answers: ${name} got none, although no member fails a question`)
            }
            if (_tag === "Undecodable") this.stage.violated(`state transfer: ${name} could not decode what it got`)
          })
        ),
        Effect.provide(layer),
      )
    })
  }

  /** Ends one process in eight by silence. It must learn that it is out. */
  private mayGoSilent(name: string, connection: FaultyConnection, { lost }: Pick<Member, "lost">) {
    return Effect.gen({ self: this }, function* () {
      if ((yield* between(1, 8)) > 1) return yield* Effect.never
      yield* upTo(300)
      connection.isCut = true
      yield* Effect.timeoutOption(lost, timeToLiveMs)
      this.stage.violated(`${name} was silent for its whole lease, and did not learn that it is out`, "liveness")
    })
  }

  private takePart(name: string, connection: FaultyConnection) {
    return Effect.scoped(Effect.gen({ self: this }, function* () {
      const history: ProcessHistory = { name, members: new Map(), events: [] }
      this.histories.push(history)
      const isSlow = (yield* between(1, 10)) === 1
      const members = yield* Effect.forEach(
        yield* oneOf<ReadonlyArray<string>>(...this.shape.overlaps),
        (group) => this.join(history, group, isSlow),
        {
          concurrency: "unbounded",
        },
      )
      const reading = yield* Effect.forkScoped(
        Stream.runForEach(ProcessGroup.merge(...members), (event) => {
          history.events.push(event)
          const own = history.members.get(event.group)
          if (event._tag === "View" && event.id === own?.id && event.members.length > 1 && own.state.founder === name) {
            this.reached("a newcomer whose elders all left before it had the state")
          }
          return isSlow ? upTo(300) : Effect.void
        }),
      )
      const steps = yield* between(1, 5)
      const work = Effect.gen({ self: this }, function* () {
        const { burst, pauseMs, staysMs } = this.shape
        for (let step = 0, count = 1; step < steps; step++, count += 1 + burst) {
          const member = yield* Effect.andThen(upTo(pauseMs), pick(members))
          yield* member.send({ sender: name, count })
          if (yield* Random.nextBoolean) yield* this.ask(member, { sender: name, count })
          if (burst > 0) {
            yield* this.sendAtOnce(member, Array.makeBy(burst, (at) => ({ sender: name, count: count + 1 + at })))
          }
        }
        yield* upTo(yield* oneOf(...staysMs))
        if (connection.isCut) return yield* Effect.never
      })
      yield* Effect.raceAllFirst([work, Fiber.join(reading), this.mayGoSilent(name, connection, yield* pick(members))])
    }))
  }

  private join({ members, name }: ProcessHistory, group: string, isSlow: boolean) {
    return Effect.gen({ self: this }, function* () {
      const answer = (_: null, { state: { founder, messages } }: ProcessGroup.Asked<State>) =>
        Effect.as(upTo(20), { founder, messages })
      const member = yield* groupOf(group, name, this.shape.isLarge).join({
        name,
        answer,
        capacity: isSlow ? 4 : undefined,
      })
      const { inherited, self } = member
      members.set(group, { id: self.id, state: Option.getOrElse(inherited, () => ({ founder: name, messages: [] })) })
      const oldest = (yield* member.view).members.find(({ hasState }) => hasState)
      if (Option.isSome(inherited)) this.reached("a newcomer that inherited a state")
      else if (oldest?.id !== self.id) this.stage.violated(`state transfer: ${name} got no state from ${oldest?.name}`)
      return member
    })
  }

  /** Some senders are interrupted. The others must find their messages, in their own state or in an answer. */
  private sendAtOnce(member: Member, messages: ReadonlyArray<Message>) {
    const send = Effect.fnUntraced({ self: this }, function* (message: Message, dice: Dice) {
      const sending = yield* Effect.forkChild(member.send(message), { startImmediately: true })
      const limitMs = dice.isDrawn(1 / 5) ? dice.spread(1, 50) : Infinity
      if (Option.isNone(yield* Effect.timeoutOption(Fiber.join(sending), limitMs))) return
      const byMajority = Effect.catchTag(member.askMajority(null), "NoAnswer", () => member.state)
      const state = yield* dice.isDrawn(3 / 4) ? member.state : dice.oneOf(member.askFirst(null), byMajority)
      if (state.messages.includes(textOf(message))) return
      this.stage.violated(`answers: after ${textOf(message)}, a member has the state [${state.messages.join(" ")}]`)
    })
    // The sends must start in the order of their counts.
    return withDice((dice) => Effect.forEach(messages, (message) => send(message, dice), together)).pipe(
      Effect.provideService(Scheduler.PreventSchedulerYield, true),
    )
  }

  /** Every member answers with its state. All must be equal, and have the asker's last message. */
  private ask(member: Member, sent: Message) {
    return Effect.gen({ self: this }, function* () {
      const before = (yield* member.view).members.filter(({ answers }) => answers)
      const replies = yield* member.askAll(null)
      if (replies.length < before.length) this.reached("a question whose member left without an answer")
      const silent = before.filter(({ id }) => !replies.some(({ from }) => from.id === id))
      const missed = this.shape.crowded > 0 ? Array.intersection(silent, (yield* member.view).members) : []
      for (const { name } of missed) this.stage.violated(`answers: ${sent.sender} did not wait for ${name}`)
      const { founder } = yield* member.state
      const states = replies.filter(({ answer }) => answer.founder === founder).map(({ answer }) => answer.messages)
      if (new Set(states.map(String)).size === 1 && states[0]?.includes(textOf(sent))) return
      this.stage.violated(`answers: after ${textOf(sent)}, the members have the states ${JSON.stringify(states)}`)
    })
  }

  private lead(owner: string, connection: FaultyConnection) {
    return Effect.gen({ self: this }, function* () {
      const askedMs = yield* Clock.currentTimeMillis
      const work = Effect.fnUntraced(
        { self: this },
        function* (office: ProcessGroup.Office<never, undefined, null, number | null>) {
          const seen = yield* Effect.timeoutOption(office.assign(null), 200)
          if (Option.isSome(seen)) this.reached("work that a coordinator assigned")
          if (Option.exists(seen, (token) => token !== office.token)) {
            this.stage.violated(`tokens: a worker of ${owner} got another`)
          }
          yield* connection.isCut ? Effect.never : upTo(100)
        },
      )
      yield* Work.coordinate((office) =>
        Effect.acquireUseRelease(
          Clock.currentTimeMillis,
          () => Effect.raceFirst(work(office), this.mayGoSilent(owner, connection, office)),
          (fromMs) =>
            Effect.map(Clock.currentTimeMillis, (toMs) => {
              this.offices.push({ lock: "the office", owner, token: office.token, askedMs, fromMs, toMs })
              if (connection.isCut) this.reached("a coordinator that lost its office")
            }),
        ), { answer: (_, { token }) => Effect.as(upTo(20), token ?? null) })
    })
  }
}

/** How far clock rates may differ. Coordinators still take turns then, because a process relies on only 0.9 of its lease. */
const maxDrift = 0.02

/** Ordered multicast as a subject. `bug` can plant a bug in the service, or between a process and its client. */
export const multicast = (
  bug: {
    readonly service?: ReplicatedService.Any
    readonly client?: (client: ReplicatedClientService) => ReplicatedClientService
  } = {},
): Subject => {
  checkOptions("multicast", bug, { service: "object", client: "function" }, "misspellings")
  const of = (shape: GroupShape) =>
    ofService(bug.service ?? ProcessGroups, {
      situations,
      maxDrift,
      workload: (stage) => {
        const clients = new GroupClients(stage, bug.client ?? ((same) => same), shape)
        return { act: () => clients.act, look: () => clients.look, verdict: () => clients.verdict() }
      },
    })
  return { ...withSmallDays(of(usualShape), drawShaped(drawShape, of)), name: "multicast" }
}
