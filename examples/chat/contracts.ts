/** What the page and the nodes agree on. The page imports only its types. */
import { Schema, Struct } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { Actor, Internal, ReadOnly, Table } from "@synod/synod"
import { Oidc } from "@synod/synod/oidc"

/** The name of a team or a room. */
export const Name = Schema.String.check(Schema.isPattern(/^[a-z0-9-]{1,24}$/))
export const Text = Schema.NonEmptyString.check(Schema.isMaxLength(2000))
const Minutes = Schema.Int.check(Schema.isBetween({ minimum: 1, maximum: 525_600 }))

/** The provider chooses a user's id. Two users may have the same name, so only the id decides anything. */
export const UserId = Schema.String
export const Person = Schema.Struct({ id: UserId, name: Schema.String })
export type Person = typeof Person.Type

export const RoomKey = Schema.Struct({ team: Name, name: Name })
export type RoomKey = typeof RoomKey.Type

export const Roster = Schema.Struct({ owner: Schema.String, members: Schema.Array(Person), rooms: Schema.Array(Name) })
export type Roster = typeof Roster.Type

export const Webhook = Schema.Struct({ url: Schema.NullOr(Text), error: Schema.NullOr(Schema.String) })

export const Post = Schema.Struct({
  id: Schema.Int,
  kind: Schema.Literals(["post", "edited", "mention", "reminder"]),
  by: Person,
  text: Text,
  date: Schema.Finite,
  /** The room in which a mention was written. */
  from: Schema.NullOr(Name),
})
export type Post = typeof Post.Type

export class NameTaken extends Schema.TaggedError<NameTaken>()("NameTaken", {}) {}

export const User = Actor.make("User", {
  key: UserId,
  rpcs: RpcGroup.make(
    Rpc.make("Register"),
    Rpc.make("Teams", { success: Schema.Array(Name) }).annotate(ReadOnly, true),
    Rpc.make("Joined", { payload: { team: Name } }).annotate(Internal, true),
    Rpc.make("Left", { payload: { team: Name } }).annotate(Internal, true),
  ).middleware(Oidc.Auth),
})

export const Team = Actor.make("Team", {
  key: Name,
  rpcs: RpcGroup.make(
    Rpc.make("Create", { error: NameTaken }),
    Rpc.make("Invite", { payload: { user: UserId.check(Schema.isBetweenLength(1, 255)) } }),
    Rpc.make("Introduce", { payload: Person }).annotate(Internal, true),
    Rpc.make("Remove", { payload: { user: UserId } }),
    Rpc.make("AddRoom", { payload: { name: Name } }),
    Rpc.make("Roster", { success: Roster }).annotate(ReadOnly, true),
  ).middleware(Oidc.Auth),
})

export const Room = Actor.make("Room", {
  key: RoomKey,
  // A room lives with its team, so it can ask the team directly.
  partitionKey: "team",
  rpcs: RpcGroup.make(
    Rpc.make("Post", { payload: { text: Text }, success: Schema.Int }),
    Rpc.make("Edit", { payload: { id: Schema.Int, text: Text } }),
    Rpc.make("Latest", { payload: Table.Paging, success: Table.Page(Post) }).annotate(ReadOnly, true),
    Rpc.make("MarkRead", { payload: { id: Schema.Int } }),
    Rpc.make("Unread", { success: Schema.Int }).annotate(ReadOnly, true),
    Rpc.make("Remind", { payload: { text: Text, minutes: Minutes } }),
    Rpc.make("Notice", { payload: Post.mapFields(Struct.pick(["kind", "text", "from"])) }).annotate(Internal, true),
    Rpc.make("SetWebhook", { payload: { url: Webhook.fields.url } }),
    Rpc.make("Webhook", { success: Webhook }).annotate(ReadOnly, true),
  ).middleware(Oidc.Auth),
})
