/**
 * Signs in the requests of a client that has the option `userToken`.
 *
 * @module
 */
import { Clock, type Duration, Effect, PubSub, type Scope, type Stream, SubscriptionRef } from "effect"
import { takesToken, TokenConnection } from "../../client/TokenConnection.ts"
import { type GetToken, type Token, Tokens } from "../../client/Tokens.ts"
import { Timers } from "../../internal/time/Timers.ts"
import type { Exit } from "../wire/calls.ts"
import type { Procedure } from "./calls.ts"
import { Unavailable } from "./errors.ts"
import { asOneUser, ownerAt, untie } from "./owners.ts"
import type { ReplicatedClientService } from "./ReplicatedClientService.ts"
import type { Listener, Transport } from "./Transport.ts"

type Requests = Pick<ReplicatedClientService, "call" | "query">

const userChanged = new Unavailable({ problem: "another user signed in before it was sent" })

/** The tokens of one client, for all its partitions. */
export class UserTokens {
  /** The number of the present user, and of each later one. */
  readonly users: Stream.Stream<number>
  private isClosed = false
  private readonly tokens: Tokens

  private constructor(tokens: Tokens, users: Stream.Stream<number>) {
    this.tokens = tokens
    this.users = users
  }

  /** `onStall` hears why requests wait for a token, and when they no longer do. */
  static readonly make: (
    getToken: GetToken,
    onStall: (problem: string | undefined) => void,
  ) => Effect.Effect<UserTokens, never, Scope.Scope> = Effect.fnUntraced(
    function* (getToken, onStall) {
      const clock = yield* Clock.Clock
      const { after } = yield* Timers
      const fork = Effect.runForkWith(yield* Effect.context<never>())
      const user = yield* SubscriptionRef.make(0)
      const tokens = new Tokens(getToken, { after, nowMs: () => clock.currentTimeMillisUnsafe() }, onStall)
      tokens.subscribe(({ identity }, isNewUser) => isNewUser && fork(SubscriptionRef.set(user, identity)))
      const made = new UserTokens(tokens, SubscriptionRef.changes(user))
      yield* Effect.addFinalizer(() => Effect.andThen(Effect.sync(() => made.close()), PubSub.shutdown(user.pubsub)))
      return made
    },
  )

  readonly refresh: Effect.Effect<void> = Effect.suspend(() => {
    this.tokens.refresh()
    return untie(this.tokens)
  })

  /** Ties an effect to the present user. It gets a function that says whether another user has come since. */
  asPresentUser<A, E, R>(use: (isOfFormerUser: () => boolean) => Effect.Effect<A, E, R>): Effect.Effect<A, E, R> {
    const { tokens } = this
    return asOneUser(Effect.flatMap(ownerAt(tokens), (owner) => use(() => tokens.isFormer(owner))))
  }

  /** Waits for a token that differs from the present one. */
  readonly next: Effect.Effect<void> = Effect.callback((resume) => {
    const unsubscribe = this.tokens.subscribe(() => {
      unsubscribe()
      resume(Effect.void)
    })
    return Effect.sync(unsubscribe)
  })

  /** Calls and reads that keep their user when they move to another partition. */
  tying({ call, query }: Requests): Requests {
    const tied = <A, E>(procedure: Procedure, request: Effect.Effect<A, E>) =>
      takesToken(procedure) ? this.asPresentUser(() => request) : request
    return {
      call: (procedure) => tied(procedure, call(procedure)),
      query: (procedure, consistency) => tied(procedure, query(procedure, consistency)),
    }
  }

  /** Why requests wait for a token, if the function that returns it fails. */
  get problem(): string | undefined {
    return this.tokens.problem
  }

  /** A transport whose live queries and watches carry the token. */
  around(transport: Transport): Transport {
    const connect: Transport["connect"] = (listener, clusterId) => {
      let connection: TokenConnection | undefined
      const opened: Listener["opened"] = (node, send, cluster) => {
        const own = connection = new TokenConnection(this.tokens, { send, receive: listener.responded })
        listener.opened(node, (request) => own.send(request), cluster)
      }
      const responded: Listener["responded"] = (response) => connection?.receive(response)
      const lost: Listener["lost"] = (problem) => {
        connection?.close()
        listener.lost(problem)
      }
      const disconnect = transport.connect({ ...listener, opened, responded, lost }, clusterId)
      return () => {
        connection?.close()
        disconnect()
      }
    }
    return { ...transport, connect }
  }

  /** Calls and reads that carry the token. Each waits for one for at most `timeout`. */
  signing({ call, query }: Requests, timeout: Duration.Input): Requests {
    return {
      call: (procedure) => this.signed(procedure, call, (exit) => exit, timeout),
      query: (procedure, consistency) =>
        this.signed(procedure, (signed) => query(signed, consistency), ({ exit }) => exit, timeout),
    }
  }

  private close(): void {
    this.isClosed = true
    this.tokens.close()
  }

  /** A request keeps its user through all attempts. A denied one has had no effect, so it may be repeated with a new token. */
  private signed<A, E>(
    procedure: Procedure,
    send: (procedure: Procedure) => Effect.Effect<A, E>,
    exitOf: (answer: A) => Exit,
    duration: Duration.Input,
  ): Effect.Effect<A, E | Unavailable> {
    const { tokens } = this
    const sendWith = ({ headers }: Token) => send({ ...procedure, headers: { ...procedure.headers, ...headers } })
    const awaiting = (ask: Tokens["get"]) =>
      Effect.callback<Token | undefined>((resume) => Effect.sync(ask((token) => resume(Effect.succeed(token)))))
    const noToken = () => Effect.fail(new Unavailable({ problem: tokens.problem ?? "the user's token has not come" }))
    return Effect.gen({ self: this }, function* () {
      if (this.isClosed || !takesToken(procedure)) return yield* send(procedure)
      const owner = yield* ownerAt(tokens)
      const first = awaiting((then) => tokens.get(then, owner))
      const token = yield* Effect.timeoutOrElse(first, { duration, orElse: noToken })
      if (token === undefined) return yield* userChanged
      const answer = yield* sendWith(token)
      const exit = exitOf(answer)
      if (exit._tag !== "Failure" || exit.isDenial !== true) return answer
      const replaced = awaiting((then) => tokens.replace(token, then))
      const next = yield* Effect.timeoutOrElse(replaced, { duration, orElse: noToken })
      return next === undefined ? answer : yield* sendWith(next)
    })
  }
}
