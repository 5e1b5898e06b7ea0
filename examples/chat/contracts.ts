/** What the page and the nodes agree on. It has no handler, so the page can import it. */
import { Context, Schema, Struct } from "effect"
import { Rpc, RpcGroup, RpcMiddleware } from "effect/rpc"
import { Actor, Internal, NeedsToken, ReadOnly, Table } from "@synod/synod"

export class SignedOut extends Schema.TaggedError<SignedOut>()("SignedOut", {}) {}
export class Forbidden extends Schema.TaggedError<Forbidden>()("Forbidden", {}) {}

/** The name of the user who calls. */
export class Caller extends Context.Service<Caller, string>()("Caller") {}
export class Auth extends RpcMiddleware.Service<Auth, { provides: Caller }>()("Auth", { error: SignedOut }) {}

export const Name = Schema.String.check(Schema.isPattern(/^[a-z0-9-]{1,24}$/))
export const Text = Schema.NonEmptyString.check(Schema.isMaxLength(2000))
const Minutes = Schema.Int.check(Schema.isBetween({ minimum: 1, maximum: 525_600 }))

export const Roster = Schema.Struct({ owner: Schema.String, members: Schema.Array(Name), rooms: Schema.Array(Name) })
export const Webhook = Schema.Struct({ url: Schema.NullOr(Text), error: Schema.NullOr(Schema.String) })
export const Post = Schema.Struct({
  id: Schema.Int,
  kind: Schema.Literals(["post", "edited", "mention", "reminder"]),
  by: Name,
  text: Text,
  date: Schema.Finite,
  /** The room in which a mention was written. */
  from: Schema.optionalKey(Name),
})

export const User = Actor.make("User", {
  key: Name,
  rpcs: RpcGroup.make(
    Rpc.make("Teams", { success: Schema.Array(Name), error: Forbidden }).annotate(ReadOnly, true),
    Rpc.make("Joined", { payload: { team: Name } }).annotate(Internal, true),
    Rpc.make("Left", { payload: { team: Name } }).annotate(Internal, true),
  ).middleware(Auth).add(
    // Only the sign-in route, which runs on a node, may call these.
    Rpc.make("Hash", { success: Schema.String }).annotate(ReadOnly, true).annotate(NeedsToken, true),
    Rpc.make("Register", { payload: { hash: Schema.String }, success: Schema.String }).annotate(NeedsToken, true),
  ),
})

export const Team = Actor.make("Team", {
  key: Name,
  rpcs: RpcGroup.make(
    Rpc.make("Create", { error: Forbidden }),
    Rpc.make("Invite", { payload: { user: Name }, error: Forbidden }),
    Rpc.make("Remove", { payload: { user: Name }, error: Forbidden }),
    Rpc.make("AddRoom", { payload: { name: Name }, error: Forbidden }),
    Rpc.make("Roster", { success: Roster, error: Forbidden }).annotate(ReadOnly, true),
  ).middleware(Auth),
})

export const Room = Actor.make("Room", {
  key: Schema.Struct({ team: Name, name: Name }),
  // A room lives with its team, so it can ask the team directly.
  partitionKey: "team",
  rpcs: RpcGroup.make(
    Rpc.make("Post", { payload: { text: Text }, success: Schema.Int, error: Forbidden }),
    Rpc.make("Edit", { payload: { id: Schema.Int, text: Text }, error: Forbidden }),
    Rpc.make("Latest", { payload: Table.Paging, success: Table.Page(Post), error: Forbidden }).annotate(ReadOnly, true),
    Rpc.make("MarkRead", { payload: { id: Schema.Int }, error: Forbidden }),
    Rpc.make("Unread", { success: Schema.Int, error: Forbidden }).annotate(ReadOnly, true),
    Rpc.make("Remind", { payload: { text: Text, minutes: Minutes }, error: Forbidden }),
    Rpc.make("Notice", { payload: Post.mapFields(Struct.pick(["kind", "text", "from"])) }).annotate(Internal, true),
    Rpc.make("SetWebhook", { payload: { url: Webhook.fields.url }, error: Forbidden }),
    Rpc.make("Webhook", { success: Webhook, error: Forbidden }).annotate(ReadOnly, true),
  ).middleware(Auth),
})
