/** Actors that do whatever a test tells them, and the cluster in which they run. */
import { it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { Actor, Internal, ReadOnly, type ReplicatedClient, type ReplicatedService, Table } from "@synod/synod"
import { TestCluster } from "@synod/synod/testing"
import * as Admin from "../../src/actors/admin.ts"
import { programOf } from "../../src/replicated/machine/service/programOf.ts"

export class Refused extends Schema.TaggedError<Refused>()("Refused", {}) {}

const text = Schema.String

/** Keeps the texts that it gets. */
export const Inbox = Actor.make("Inbox", {
  key: Schema.String,
  rpcs: RpcGroup.make(
    Rpc.make("Put", { payload: { text }, error: Refused }),
    Rpc.make("Ring", { payload: { text }, error: Refused }).annotate(Internal, true),
    Rpc.make("Texts", { success: Schema.Array(text) }).annotate(ReadOnly, true),
  ),
})

/** `fate` says what its handlers do with a text, after they have kept it. */
export const inbox = (fate: (text: string) => Effect.Effect<void, Refused> = () => Effect.void) => {
  const keep = ({ text }: { text: string }, self: Actor.Self<typeof Inbox, ReadonlyArray<string>>) =>
    Effect.andThen(self.update((texts) => [...texts, text]), () => fate(text))
  return Actor.implement(Inbox, {
    state: Schema.Array(text),
    initial: [],
    handlers: { Put: keep, Ring: keep, Texts: (_, self) => self.state },
  })
}

/** What an inbox has, once the messages that are due have had some rounds of the log. */
export const textsOf = (key: string) => Effect.delay(Effect.flatMap(Inbox.client, (at) => at(key).Texts()), 50)

export const Room = Actor.make("Room", {
  key: Schema.Struct({ team: Schema.String, name: Schema.String }),
  partitionKey: ({ team }) => team,
  rpcs: RpcGroup.make(
    Rpc.make("Run", { payload: { script: Schema.Int }, success: Schema.Unknown, error: Refused }),
    Rpc.make("Look", { payload: { script: Schema.Int }, success: Schema.Unknown }).annotate(ReadOnly, true),
  ),
})

export const Line = Schema.Struct({ id: Schema.String, by: Schema.String })
export const Lines = Table.schema(Line, { key: ({ id }) => id, indexes: { by: ({ by }) => by } })
const State = Schema.Struct({ topic: Schema.String })

export type Room = Actor.Self<typeof Room, typeof State.Type, { lines: typeof Lines }>
export type Script = (room: Room) => ReplicatedService.Body<unknown, Refused, unknown>

const scripts: Array<Script> = []

/** The payload that makes a room run this code. */
export const script = (code: Script) => ({ script: scripts.push(code) - 1 })

const perform = ({ script }: { script: number }, room: Room) =>
  Effect.map(Effect.gen(() => programOf(scripts[script]!(room))), (result) => result ?? null) as Effect.Effect<unknown>

/** Runs scripts. */
export const room = (uses: ReadonlyArray<Actor.Usable> = [], more: object = {}) =>
  Actor.implement(Room, {
    state: State,
    initial: { topic: "none" },
    tables: { lines: Lines },
    indexes: { topic: ({ topic }) => topic },
    uses: [Inbox, ...uses],
    handlers: { Run: perform, Look: perform },
    ...more,
  })

export const hall = { team: "acme", name: "hall" }

export const run = (code: Script, key = hall) => Effect.flatMap(Room.client, (at) => at(key).Run(script(code)))
export const look = (code: Script, key = hall) => Effect.flatMap(Room.client, (at) => at(key).Look(script(code)))

/** The message of the defect with which a call dies. */
export const defectOf = <A, E, R>(call: Effect.Effect<A, E, R>) =>
  Effect.catchDefect(Effect.as(call, "it did not die"), (defect) => Effect.succeed(String(defect)))

export const admin = Admin.contractOf("Room").client
export const entries = Effect.flatMap(admin, ({ _messages }) => _messages({ limit: 1000, onlyFaulty: false })).pipe(
  Effect.map(({ rows }) => rows),
  Effect.delay(50),
)

type Options = Parameters<typeof TestCluster.layer>[0]

/** A test in a cluster of its own. */
export const inCluster = (
  name: string,
  body: () => Generator<Effect.Effect<unknown, unknown, TestCluster | ReplicatedClient>>,
  options: Options = {},
) =>
  it.effect(
    name,
    () => Effect.provide(Effect.gen(body), TestCluster.layer({ services: [room(), inbox()], ...options })),
  )
