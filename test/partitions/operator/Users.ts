/** The clients of a day. They call while the operator works, and afterwards check that every actor is there for each of them. */
import { Array as Arr, Effect, Equal, Exit, Fiber, Result, Schedule, Scope, Stream } from "effect"
import { contractOf } from "../../../src/actors/contract.ts"
import type { CallError } from "../../../src/replicated/client/errors.ts"
import { ReplicatedClient } from "../../../src/replicated/client/ReplicatedClient.ts"
import type { ReplicatedClientService as Client } from "../../../src/replicated/client/ReplicatedClientService.ts"
import { between, oneOf, pick, sleepAbout, together } from "../../../src/testing/campaign/chance.ts"
import { type Address, type Call, type Fate, type Ledger, nameOf } from "./Ledger.ts"
import { entranceOf, type Machines } from "./Machines.ts"
import type { Operator } from "./Operator.ts"
import { contracts, type Key, roomsByName, type State, type Type, types } from "./program.ts"
import type { Story } from "./Story.ts"

interface User {
  readonly name: string
  readonly entrance: string
  readonly client: Client
  readonly scope: Scope.Closeable
}

const timeoutMs = 4000

/** How long a client may take to find an actor, and a message to arrive, once the operator has finished. */
const [findMs, arriveMs] = [30_000, 120_000]

const actorsPerType = 3

const addressOf = (type: Type, key: Key): Address => {
  const versions = type === "Room" ? [contracts.Room, roomsByName] : [contracts[type]]
  return { type, key, buckets: versions.map((contract) => contractOf(contract, type).bucketOf(key)) }
}

export const drawActors: Effect.Effect<ReadonlyArray<Address>> = Effect.forEach(
  Arr.cartesian(types, Arr.range(1, actorsPerType)),
  ([type, at]) =>
    Effect.map(between(0, 999), (n) => addressOf(type, { region: "eu", team: `t${n}`, name: `n${n}-${at}` })),
)

const handleOf = ({ client }: User, { key, type }: Address) =>
  Effect.map(Effect.provideService(contracts[type].client, ReplicatedClient, client), (handles) => handles(key))

/** A caller by HTTP may write the fields of a key in any order, and knows no buckets. */
const sendAsJson = ({ client }: User, { actor: { key: { name, region, team }, type }, id }: Call) =>
  client.call({ service: type, procedure: "Note", payload: { key: { team, name, region }, payload: { id } } })

const send = Effect.fnUntraced(function* (user: User, call: Call) {
  const { actor, id, procedure, to } = call
  if (procedure === "Note" && id % 2 === 0) return yield* Effect.asVoid(sendAsJson(user, call))
  const handle = yield* handleOf(user, actor)
  yield* procedure === "Note" ? handle.Note({ id }) : handle[procedure]({ id, to: to.key })
})

const fateAfter = ({ _tag }: CallError): Fate =>
  _tag === "OutcomeUnknown" || _tag === "SessionExpired" ? "either" : "out"

export class Users {
  /** The types that get calls. */
  called: ReadonlyArray<Type> = []
  /** Whether trials send messages. They then hold up a split even after they were deleted. */
  private readonly trialsTell: boolean
  private users: ReadonlyArray<User> = []
  /** What a client with nothing but live queries has last seen. */
  private readonly seen = new Map<Address, State>()
  private readonly actors: ReadonlyArray<Address>
  private readonly machines: Machines
  private readonly ledger: Ledger
  private readonly story: Story
  private readonly scope: Scope.Scope
  private joined = 0

  constructor(
    { actors, trialsTell }: { readonly actors: ReadonlyArray<Address>; readonly trialsTell: boolean },
    { ledger, machines, story }: Operator,
    scope: Scope.Scope,
  ) {
    this.actors = actors
    this.trialsTell = trialsTell
    this.machines = machines
    this.ledger = ledger
    this.story = story
    this.scope = scope
  }

  /** Starts a new client. The first stays all day. Of the others, the two latest stay while their partitions exist. */
  readonly join = Effect.fnUntraced({ self: this }, function* () {
    const { entrances } = this.machines
    const entrance = this.users.length === 0 ? entranceOf(0) : yield* pick([...entrances.keys()])
    const scope = yield* Scope.fork(this.scope)
    const client = yield* Scope.provide(this.machines.connect(entrance, timeoutMs), scope)
    const staying = this.users.filter((user, at, all) =>
      entrances.has(user.entrance) && (at === 0 || at === all.length - 1)
    )
    for (const { scope } of Arr.difference(this.users, staying)) yield* Scope.close(scope, Exit.void)
    this.users = [...staying, { name: `client ${++this.joined} at ${entrance}`, entrance, client, scope }]
  })

  /** Follows all accounts for the rest of the day. That client makes no calls, since those would teach it the way. */
  readonly watch = Effect.fnUntraced({ self: this }, function* () {
    const client = yield* this.machines.connect(entranceOf(0), timeoutMs)
    for (const actor of this.actorsOf(["Account"])) {
      const answers = Stream.provideService(contracts.Account.live(actor.key).Read(), ReplicatedClient, client)
      const follow = Stream.runForEach(answers, (state) => Effect.sync(() => this.seen.set(actor, state)))
      yield* Effect.forkScoped(Effect.retry(follow, Schedule.spaced("2 seconds")))
    }
  })

  /** Makes calls while an effect runs, and then waits for their ends. */
  readonly during = Effect.fnUntraced({ self: this }, function* (work: Effect.Effect<void>, thinkMs: number = 800) {
    const calls: Array<Fiber.Fiber<unknown>> = []
    const one = Effect.gen({ self: this }, function* () {
      yield* sleepAbout(thinkMs)
      const actor = yield* pick(this.actorsOf(this.called))
      calls.push(yield* Effect.forkIn(this.call(yield* pick(this.users), actor), this.scope))
    })
    yield* Effect.raceFirst(work, Effect.forever(one))
    yield* Fiber.awaitAll(calls)
  })

  /** Judges the actors of these types. Call it while nobody else calls them. */
  readonly check = Effect.fnUntraced({ self: this }, function* (served: ReadonlyArray<Type>) {
    yield* this.join()
    const actors = this.actorsOf(served)
    const visits = Arr.cartesian(this.users, actors)
    yield* Effect.forEach(visits, ([user, actor]) => this.find(user, actor), together)
    const callOnce = (actor: Address) => Effect.flatMap(pick(this.users), (user) => this.callOnce(user, actor))
    yield* Effect.forEach(actors.filter(({ type }) => this.called.includes(type)), callOnce, together)
    yield* this.awaitMessages(actors)
  })

  /** Deletes all actors of a type. Call it after a check, so that no message brings one back. */
  readonly deleteAll = Effect.fnUntraced({ self: this }, function* (type: Type) {
    const user = yield* pick(this.users)
    for (const actor of this.actorsOf([type])) {
      yield* this.orViolated(user, actor, Effect.flatMap(handleOf(user, actor), (handle) => handle.Close()))
    }
    this.ledger.deleted(type)
  })

  private actorsOf(wanted: ReadonlyArray<Type>): ReadonlyArray<Address> {
    return this.actors.filter(({ type }) => wanted.includes(type))
  }

  private readonly call = Effect.fnUntraced({ self: this }, function* (user: User, actor: Address) {
    const procedure = actor.type === "Account"
      ? yield* oneOf<Call["procedure"]>("Note", "Tell", "Order", "Order")
      : yield* oneOf<Call["procedure"]>("Note", actor.type !== "Trial" || this.trialsTell ? "Tell" : "Note")
    const call = this.ledger.begin(procedure, actor, yield* pick(this.actorsOf([actor.type])))
    const result = yield* Effect.result(send(user, call))
    this.ledger.end(call, Result.isSuccess(result) ? "in" : fateAfter(result.failure))
    return result
  })

  /** A client that has found an actor must not lose it again. */
  private callOnce(user: User, actor: Address): Effect.Effect<void> {
    return this.orViolated(user, actor, Effect.flatMap(this.call(user, actor), Effect.fromResult))
  }

  private readonly find = Effect.fnUntraced({ self: this }, function* (user: User, actor: Address) {
    const patiently = Schedule.upTo(Schedule.spaced("500 millis"), { duration: findMs })
    const read = Effect.flatMap(handleOf(user, actor), (handle) => handle.Read())
    const state = yield* this.orViolated(user, actor, Effect.retry(read, patiently))
    const fault = this.ledger.faultOf(actor, state)
    return fault === undefined ? state : yield* this.story.violated(`for ${user.name}, ${fault}`)
  })

  private readonly awaitMessages = Effect.fnUntraced({ self: this }, function* (actors: ReadonlyArray<Address>) {
    const user = yield* pick(this.users)
    const entryOf = (actor: Address) => Effect.map(this.find(user, actor), (state) => [actor, state] as const)
    const states = Effect.forEach(actors, entryOf, { concurrency: "unbounded" })
    const look = Effect.map(states, (all) => this.ledger.faultBetween(new Map(all)) ?? this.faultOfWatch(all))
    const fault = yield* Effect.repeat(Effect.delay(look, "500 millis"), {
      while: (fault) => fault !== undefined,
      schedule: Schedule.upTo(Schedule.exponential("500 millis", 1.5), { duration: arriveMs }),
    })
    if (fault !== undefined) return yield* this.story.violated(fault)
  })

  private faultOfWatch(states: ReadonlyArray<readonly [Address, State]>): string | undefined {
    const [actor] =
      states.find(([actor, { calls }]) =>
        actor.type === "Account" && !Equal.equals(this.seen.get(actor)?.calls, calls)
      ) ?? []
    return actor && `the live query of an old client stays behind ${nameOf(actor)}`
  }

  private orViolated<A>(user: User, actor: Address, request: Effect.Effect<A, Error>): Effect.Effect<A> {
    return Effect.catch(
      request,
      ({ message }) => this.story.violated(`${user.name} cannot reach ${nameOf(actor)}: ${message}`),
    )
  }
}
