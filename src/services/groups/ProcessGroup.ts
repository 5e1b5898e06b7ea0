/**
 * Process groups: all members get the same messages and the same views, in the same order.
 *
 * @module
 */
import { Context, Duration, Effect, Exit, Layer, Scope, Stream } from "effect"
import { checkOptions } from "../../internal/options.ts"
import type { QueryError } from "../../replicated/client/errors.ts"
import type { ReplicatedClient } from "../../replicated/client/ReplicatedClient.ts"
import type * as ReplicatedService from "../../replicated/ReplicatedService.ts"
import { inFlatMemory } from "../../runtime/AsyncContext.ts"
import { type Connector, makeConnector } from "./Connection.ts"
import type { JoinError, MembershipError } from "./errors.ts"
import type { Definition, Event, JoinOptions, Listener, Member, Office, Peer } from "./Member.ts"
import { compile } from "./member/Codec.ts"
import { enter, type Role } from "./member/enter.ts"
import { read } from "./member/Inbox.ts"
import { ProcessGroups } from "./service.ts"

export * from "./errors.ts"
export * from "./Member.ts"

/** The work of a coordinator, or a defect if it is not an effect. */
const checkedWork = <A, E, R>(work: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.isEffect(work)
    ? work
    : Effect.die(new TypeError(`the function of "coordinate" must return an Effect: wrap a generator in Effect.gen`))

/** What every member requires: the lease and the watch of its process. `layer` provides it. */
export interface Process {
  readonly "~synod/ProcessGroup": "Process"
}

/** If the layer is missing, Effect's error shows this key. */
const ThisProcess = Context.Service<Process, Connector>("@synod/synod/ProcessGroup.layer()")

/** The options of a process. */
export interface ProcessOptions {
  /**
   * How long the process may be silent before its members are expelled, from 100 ms to an hour. A live one renews its lease
   * three times in this period. Default: 10 seconds.
   */
  readonly timeToLive?: Duration.Input | undefined
}

/** Provide it once per process. All members under it share one lease, one watch and one order of events. */
export const layer = (options: ProcessOptions = {}): Layer.Layer<Process, never, ReplicatedClient> => {
  checkOptions("ProcessGroup.layer", options, { timeToLive: "duration" }, "all")
  const { timeToLive = "10 seconds" } = options
  return Layer.effect(ThisProcess, inFlatMemory(makeConnector(Math.round(Duration.toMillis(timeToLive)))))
}

/** A group of processes. It exists while it has members. */
export interface Group<Name extends string, Message, State = undefined, Question = never, Answer = never> {
  readonly name: Name
  /** Joins until the scope closes. Returns when the member has its first view and its state. Read its `events`. */
  readonly join: <R = never>(options?: JoinOptions<State, Question, Answer, R>) => Effect.Effect<
    Member<Message, State, Question, Answer> & Listener<Event<Message, Name>>,
    JoinError,
    Process | Scope.Scope | R
  >
  /** Joins as a member that needs no events, because it only sends, asks, answers or reads the state. */
  readonly enlist: <R = never>(
    options?: JoinOptions<State, Question, Answer, R>,
  ) => Effect.Effect<Member<Message, State, Question, Answer>, JoinError, Process | Scope.Scope | R>
  /**
   * Joins, waits until all older candidates have gone, runs an effect as the coordinator, and leaves. If the membership is
   * lost, the effect is interrupted. With the option `answer`, the member is a worker while it waits.
   */
  readonly coordinate: <A, E, R, R2 = never>(
    lead: (office: Office<Message, State, Question, Answer>) => Effect.Effect<A, E, R>,
    options?: JoinOptions<State, Question, Answer, R2>,
  ) => Effect.Effect<A, E | JoinError, Process | Exclude<R | R2, Scope.Scope>>
  /** Reads the present members, the oldest first, without joining. */
  readonly members: Effect.Effect<ReadonlyArray<Peer>, QueryError, ReplicatedClient>
}

/** Runs an effect in its own scope. The scope closes when the effect fails, or with the outer scope. */
const inOwnScope = <A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R | Scope.Scope> =>
  Effect.flatMap(
    Effect.flatMap(Effect.scope, (outer) => Scope.fork(outer)),
    (scope) => Effect.onError(Scope.provide(effect, scope), (cause) => Scope.close(scope, Exit.failCause(cause))),
  )

/**
 * Defines a group.
 *
 * @example
 * ```ts
 * import { ProcessGroup } from "@synod/synod"
 * import { Effect, Schema, Stream } from "effect"
 *
 * const Chat = ProcessGroup.make("chat", { message: Schema.String })
 *
 * const visit = Effect.gen(function* () {
 *   const member = yield* Chat.join({ name: "Ada" })
 *   yield* member.send("hello")
 *   yield* Stream.runForEach(member.events, Effect.log)
 * }).pipe(Effect.scoped, Effect.provide(ProcessGroup.layer()))
 * ```
 */
export const make = <const Name extends string, Message = never, State = undefined, Question = never, Answer = never>(
  name: Name,
  definition: Definition<Message, State, Question, Answer>,
): Group<Name, Message, State, Question, Answer> => {
  checkOptions(`the group "${name}"`, definition, {
    message: "object",
    state: "object",
    question: "object",
    answer: "object",
  }, "all")
  checkOptions(`the state of the group "${name}"`, definition.state, {
    schema: "object",
    initial: "any",
    apply: "function",
  }, "all")
  const compiled = compile(name, definition)
  const as = <R>(
    role: Pick<Role<State, Question, Answer, R>, "listens" | "coordinates">,
    options: JoinOptions<State, Question, Answer, R> = {},
  ) =>
    ThisProcess.use(({ connect, order }) => {
      checkOptions(`a member of "${name}"`, options, { name: "string", answer: "function", capacity: "number" }, "all")
      return Effect.flatMap(
        connect,
        (connection) => inOwnScope(inFlatMemory(enter(connection, order, compiled, { ...options, ...role }))),
      )
    })
  return {
    name,
    join: (options) =>
      Effect.map(
        as({ listens: true, coordinates: false }, options),
        ({ listener, member }) => ({ ...member, ...listener }),
      ),
    enlist: (options) => Effect.map(as({ listens: false, coordinates: false }, options), ({ member }) => member),
    coordinate: (lead, options) =>
      Effect.scoped(Effect.flatMap(
        as({ listens: false, coordinates: true }, options),
        ({ member, office }) =>
          Effect.raceFirst(member.lost, Effect.flatMap(office, (held) => checkedWork(lead(held)))),
      )),
    members: Effect.flatMap(ProcessGroups.client, ({ Members }) => Members({ group: name })).pipe(
      Effect.catchTag(["OutcomeUnknown", "SessionExpired"], Effect.die),
    ),
  }
}

const gotList = `"merge" got a list: pass each member as an argument of its own`
const gotNoEvents = `"merge" got a member that has no events: use "join" instead of "enlist"`

/**
 * The events of several members under one layer as one stream, in the order that every process sees. Separate readers of
 * their `events` would each go at their own pace. The stream fails as soon as one membership is lost.
 */
export const merge = <const Events extends ReadonlyArray<unknown>>(
  ...members: { readonly [Index in keyof Events]: Listener<Events[Index]> }
): Stream.Stream<Events[number], MembershipError> =>
  Stream.suspend(() =>
    members.every((member) => "~feed" in member)
      ? read(members.map((member) => member["~feed"]))
      : Stream.die(new TypeError(members.some(Array.isArray) ? gotList : gotNoEvents))
  )

/**
 * The replicated service behind all groups. Every deployed node runs it. Only a `Replica.layer` of your own needs this.
 */
export const service: ReplicatedService.Any = ProcessGroups
