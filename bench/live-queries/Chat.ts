/**
 * A chat with rooms, and the program that serves it.
 *
 * @module
 */
import { Iterable, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { ReadOnly, ReplicatedService, Table } from "@synod/synod"
import { main } from "@synod/synod/cli"

/** A query shows so many messages. */
export const shown = 20

const Message = Schema.Struct({ room: Schema.Int, number: Schema.Int, text: Schema.String })
const Messages = Table.schema(Message, { key: ({ number, room }) => [room, number] as const })

/** Messages by their room. Each post also changes a counter outside the table. */
export const Chat = ReplicatedService.make("Chat", {
  rpcs: RpcGroup.make(
    Rpc.make("Post", { payload: { room: Schema.Int, count: Schema.Int }, success: Schema.Int }),
    Rpc.make("Put", { payload: Message }),
    Rpc.make("Latest", { payload: { room: Schema.Int }, success: Schema.Array(Message) }).annotate(ReadOnly, true),
  ),
  state: Schema.Struct({ last: Schema.Int, messages: Messages }),
  initial: { last: 0, messages: Table.empty(Messages) },
  handlers: {
    *Post({ last, messages }, { count, room }) {
      const text = "Shall we meet at the usual place at eight?"
      const added = Array.from({ length: count }, (_, at) => ({ room, number: last + at + 1, text }))
      return [{ last: last + count, messages: Table.setMany(messages, added) }, last + count]
    },
    *Put({ last, messages }, message) {
      return [{ last, messages: Table.set(messages, message) }, undefined]
    },
    *Latest(state, { room }) {
      return [state, [...Iterable.take(Table.range(state.messages, { prefix: [room], reverse: true }), shown)]]
    },
  },
})

if (import.meta.main) main({ services: [Chat] })
