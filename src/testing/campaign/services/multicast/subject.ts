/**
 * Process groups as the subject of a campaign.
 *
 * @module
 */
import { Clock, Effect, Fiber, Layer, Option, Random, Schema, Semaphore, Stream } from "effect"
import { OutcomeUnknown } from "../../../../replicated/client/errors.ts"
import { ReplicatedClient } from "../../../../replicated/client/ReplicatedClient.ts"
import type { ReplicatedClientService } from "../../../../replicated/client/ReplicatedClientService.ts"
import type * as ReplicatedService from "../../../../replicated/ReplicatedService.ts"
import * as ProcessGroup from "../../../../services/groups/ProcessGroup.ts"
import { ProcessGroups } from "../../../../services/groups/service.ts"
import { LockHistory } from "../../../checking/mod.ts"
import { between, oneOf, pick } from "../../chance.ts"
import type { Stage, Subject } from "../../Subject.ts"
import { ofService } from "../subject.ts"
import { after, type Life, type Message, type State, textOf, violations } from "./History.ts"

// ---------------------------------------------------------------------------------------------------------------------
// What can go wrong between one process and the cluster. The faults of a day strike only nodes.

/** A client that loses some answers, and can go silent for good. */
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

// ---------------------------------------------------------------------------------------------------------------------
// The processes of one day. Each joins some groups, takes part for a moment, and then leaves or goes silent.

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

const Message = Schema.Struct({ sender: Schema.String, count: Schema.Int })
const State = Schema.Struct({ founder: Schema.String, messages: Schema.Array(Schema.String) })
const schemas = { message: Message, question: Schema.Null, answer: State }

/** Each process brings an initial state with its own name, so the checks can tell where a state began. */
const groupOf = (name: string, founder: string) =>
  ProcessGroup.make(name, { ...schemas, state: { schema: State, initial: { founder, messages: [] }, apply: after } })

type Member = ProcessGroup.Member<Message, State, null, State>

const Work = ProcessGroup.make("work", { question: Schema.Null, answer: Schema.NullOr(Schema.Int) })

/** Three pairs of groups, so that processes can form a cycle although no two share more than one group. */
const overlaps = [["a", "b"], ["b", "c"], ["c", "a"], ["a"], ["a", "b", "c"]] as const

const upTo = (ms: number) => Effect.flatMap(Random.next, (drawn) => Effect.sleep(drawn * ms))

class GroupClients {
  private readonly lives: Array<Life> = []
  private readonly offices: Array<LockHistory.Held> = []
  private processes = 0
  private rounds = 0
  private lastGoodRound = 0
  private readonly turns = Semaphore.makeUnsafe(1)
  private readonly stage: Stage
  private readonly tamper: (client: ReplicatedClientService) => ReplicatedClientService

  constructor(stage: Stage, tamper: GroupClients["tamper"]) {
    this.stage = stage
    this.tamper = tamper
  }

  /** Fails unless one of its processes in overlapping groups does all its work. */
  private readonly round = Effect.gen({ self: this }, function* () {
    const number = ++this.rounds
    const member = Effect.isSuccess(this.process((name, line) => this.takePart(name, line)))
    const candidate = Effect.as(Effect.ignore(this.process((name, line) => this.lead(name, line))), false)
    const processes = [...Effect.replicate(member, 4), ...Effect.replicate(candidate, yield* oneOf(0, 0, 3))]
    const ended = yield* Effect.all(processes, { concurrency: "unbounded" })
    if (!ended.includes(true)) return yield* Effect.fail("no process did all its work")
    this.lastGoodRound = number
  })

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
    return [...violations(this.lives), ...LockHistory.violations({ held: this.offices, accepted: [] })]
  }

  private reached(situation: typeof situations[number]): void {
    this.stage.situations.reached(situation)
  }

  /** Runs a process with a lease of its own. */
  private process<E extends { readonly _tag: string }>(
    run: (name: string, line: FaultyConnection) => Effect.Effect<void, E, ProcessGroup.Process>,
  ): Effect.Effect<void, E, ReplicatedClient> {
    return Effect.gen({ self: this }, function* () {
      const name = `p${this.processes++}`
      const onLostAnswer = () => this.reached("a call of a process that was repeated after a lost answer")
      const line = new FaultyConnection(this.tamper(yield* ReplicatedClient), onLostAnswer)
      const layer = Layer.provide(
        ProcessGroup.layer({ timeToLive: timeToLiveMs }),
        Layer.succeed(ReplicatedClient, line.client),
      )
      yield* upTo(200)
      yield* run(name, line).pipe(
        Effect.tapError(({ _tag }) =>
          Effect.sync(() => {
            if (_tag === "Expelled") this.reached("a member that learned of its expulsion")
            if (_tag === "TooSlow") this.reached("a member that left because it was too slow")
            if (_tag === "Undecodable") this.stage.violated(`state transfer: ${name} could not decode what it got`)
          })
        ),
        Effect.provide(layer),
      )
    })
  }

  /** Ends one process in eight by silence. It must learn that it is out. */
  private mayGoSilent(name: string, line: FaultyConnection, { lost }: Pick<Member, "lost">) {
    return Effect.gen({ self: this }, function* () {
      if ((yield* between(1, 8)) > 1) return yield* Effect.never
      yield* upTo(300)
      line.isCut = true
      yield* Effect.timeoutOption(lost, timeToLiveMs)
      this.stage.violated(`${name} was silent for its whole lease, and did not learn that it is out`, "liveness")
    })
  }

  private takePart(name: string, line: FaultyConnection) {
    return Effect.scoped(Effect.gen({ self: this }, function* () {
      const life: Life = { name, members: new Map(), events: [] }
      this.lives.push(life)
      const isSlow = (yield* between(1, 10)) === 1
      const members = yield* Effect.forEach(
        yield* oneOf<ReadonlyArray<string>>(...overlaps),
        (group) => this.join(life, group, isSlow),
        {
          concurrency: "unbounded",
        },
      )
      const reading = yield* Effect.forkScoped(
        Stream.runForEach(ProcessGroup.merge(...members), (event) => {
          life.events.push(event)
          const own = life.members.get(event.group)
          if (event._tag === "View" && event.id === own?.id && event.members.length > 1 && own.state.founder === name) {
            this.reached("a newcomer whose elders all left before it had the state")
          }
          return isSlow ? upTo(300) : Effect.void
        }),
      )
      const steps = yield* between(1, 5)
      const work = Effect.gen({ self: this }, function* () {
        for (let count = 1; count <= steps; count++) {
          const member = yield* Effect.andThen(upTo(100), pick(members))
          yield* member.send({ sender: name, count })
          if (yield* Random.nextBoolean) yield* this.ask(member, { sender: name, count })
        }
        // Some stay long enough to see a silent member expelled.
        yield* upTo(yield* oneOf(300, 2 * timeToLiveMs, 2 * timeToLiveMs))
        if (line.isCut) return yield* Effect.never
      })
      yield* Effect.raceAllFirst([work, Fiber.join(reading), this.mayGoSilent(name, line, yield* pick(members))])
    }))
  }

  private join({ members, name }: Life, group: string, isSlow: boolean) {
    return Effect.gen({ self: this }, function* () {
      const answer = (_: null, { state }: ProcessGroup.Asked<State>) => Effect.as(upTo(20), state)
      const member = yield* groupOf(group, name).join({ name, answer, capacity: isSlow ? 4 : undefined })
      const { inherited, self } = member
      members.set(group, { id: self.id, state: Option.getOrElse(inherited, () => ({ founder: name, messages: [] })) })
      const [oldest] = (yield* member.view).members
      if (Option.isSome(inherited)) this.reached("a newcomer that inherited a state")
      else if (oldest?.id !== self.id) this.stage.violated(`state transfer: ${name} got no state from ${oldest?.name}`)
      return member
    })
  }

  /** Every member answers with its state. All must be equal, and have the asker's last message. */
  private ask(member: Member, sent: Message) {
    return Effect.gen({ self: this }, function* () {
      const before = (yield* member.view).members.length
      const replies = yield* member.askAll(null)
      if (replies.length < before) this.reached("a question whose member left without an answer")
      const { founder } = yield* member.state
      const states = replies.filter(({ answer }) => answer.founder === founder).map(({ answer }) => answer.messages)
      if (new Set(states.map(String)).size === 1 && states[0]?.includes(textOf(sent))) return
      this.stage.violated(`answers: after ${textOf(sent)}, the members have the states ${JSON.stringify(states)}`)
    })
  }

  private lead(owner: string, line: FaultyConnection) {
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
          yield* line.isCut ? Effect.never : upTo(100)
        },
      )
      yield* Work.coordinate((office) =>
        Effect.acquireUseRelease(
          Clock.currentTimeMillis,
          () => Effect.raceFirst(work(office), this.mayGoSilent(owner, line, office)),
          (fromMs) =>
            Effect.map(Clock.currentTimeMillis, (toMs) => {
              this.offices.push({ lock: "the office", owner, token: office.token, askedMs, fromMs, toMs })
              if (line.isCut) this.reached("a coordinator that lost its office")
            }),
        ), { answer: (_, { token }) => Effect.as(upTo(20), token ?? null) })
    })
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// Process groups as the subject of a campaign.

/** How far clock rates may differ. Coordinators still take turns then, because a process relies on only 0.9 of its lease. */
const maxDrift = 0.02

/** Ordered multicast as a subject. `bug` can plant a bug in the service, or between a process and its client. */
export const multicast = (
  bug: {
    readonly service?: ReplicatedService.Any
    readonly client?: (client: ReplicatedClientService) => ReplicatedClientService
  } = {},
): Subject => ({
  ...ofService(bug.service ?? ProcessGroups, {
    situations,
    maxDrift,
    workload: (stage) => {
      const crowd = new GroupClients(stage, bug.client ?? ((same) => same))
      return { act: () => crowd.act, look: () => crowd.look, verdict: () => crowd.verdict() }
    },
  }),
  name: "multicast",
})
