/**
 * The messages by which nodes find out which records they may delete, and the role that carries them.
 *
 * @module
 */
import { Schema } from "effect"
import * as Address from "../../model/Address.ts"
import { NodeId } from "../../model/NodeId.ts"
import { send } from "../../role/Command.ts"
import * as Message from "../../role/Message.ts"
import * as Role from "../../role/Role.ts"
import { Ended, Numbered } from "./numbers.ts"

/** An initiator asks a member to finish transactions whose outcome it knows, and says which have ended everywhere. */
export const Finish = Message.make("Finish", { transactions: Schema.Array(Numbered), ended: Ended })
export type Finish = typeof Finish.Type

/** A member has the outcomes of these transactions on its disk and in its resource. It has `ended` on its disk too. */
export const Finished = Message.make("Finished", { transactions: Schema.Array(Numbered), ended: Ended })
export type Finished = typeof Finished.Type

/** A collector hands its courier a message for the collector of a member. */
export const Post = Message.make("Post", { to: NodeId, message: Message.union([Finish, Finished]) })
export type Post = typeof Post.Type

/** A collector waits for resources, so it is no role, and only a role can send to another node. */
export const Courier: Role.Role<object, Post> = Role.make("Courier", {
  receives: [Post],
  sends: [Finish, Finished],
  state: {},
  initial: () => ({}),
  on: {
    *Post(state, { message, to }) {
      yield* send(Address.make(to, "Collector"), message)
      return state
    },
  },
})
