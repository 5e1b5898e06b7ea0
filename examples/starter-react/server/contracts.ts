/**
 * What the page may call. A `Schema` describes a value: the nodes check each call against it, and the page gets its
 * types from it.
 */
import { Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { Actor, ReadOnly } from "@synod/synod"
import { Oidc } from "@synod/synod/oidc"

const Text = Schema.NonEmptyString.check(Schema.isMaxLength(200))

export const Task = Schema.Struct({ id: Schema.Int, text: Text, isDone: Schema.Boolean })
export type Task = typeof Task.Type

/** An error that the page can handle. */
export class ListIsFull extends Schema.TaggedError<ListIsFull>()("ListIsFull", { limit: Schema.Int }) {}

/** One actor per user. Its key is the user's id. */
export const Tasks = Actor.make("Tasks", {
  key: Schema.String,
  rpcs: RpcGroup.make(
    // A page can follow any read-only procedure live.
    Rpc.make("List", { success: Schema.Array(Task) }).annotate(ReadOnly, true),
    Rpc.make("Add", { payload: { text: Text }, error: ListIsFull }),
    Rpc.make("SetDone", { payload: { id: Schema.Int, isDone: Schema.Boolean } }),
    Rpc.make("Remove", { payload: { id: Schema.Int } }),
  ).middleware(Oidc.Auth),
})
