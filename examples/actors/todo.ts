/** To-do lists whose tasks remind their owners. docs/actors.md explains it. */
import { Effect, Option, Result, Schedule, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { Actor, Internal, Job, ReadOnly, Table } from "@synod/synod"
import { main } from "@synod/synod/cli"

export class NoTask extends Schema.TaggedError<NoTask>()("NoTask", {}) {}
const Task = Schema.Struct({ id: Schema.Int, text: Schema.String })

export const List = Actor.make("List", {
  key: Schema.Struct({ user: Schema.String, name: Schema.String }),
  partitionKey: "user",
  rpcs: RpcGroup.make(
    Rpc.make("Add", { payload: { text: Schema.String }, success: Schema.Int }),
    Rpc.make("Finish", { payload: { id: Schema.Int }, error: NoTask }),
    Rpc.make("Tasks", { success: Schema.Array(Task) }).annotate(ReadOnly, true),
    Rpc.make("Remind", { payload: Task }).annotate(Internal, true),
  ),
})

export const User = Actor.make("User", {
  key: Schema.String,
  rpcs: RpcGroup.make(
    Rpc.make("Tell", { payload: { text: Schema.String } }).annotate(Internal, true),
    Rpc.make("LastError", { success: Schema.NullOr(Schema.String) }).annotate(ReadOnly, true),
  ),
})

export const ListServer = Actor.implement(List, {
  state: Schema.Struct({ last: Schema.Int }),
  initial: { last: 0 },
  tables: { tasks: Table.schema(Task, { key: "id" }) },
  uses: [User],
  handlers: {
    *Add({ text }, list) {
      const { last: id } = yield* list.update(({ last }) => ({ last: last + 1 }))
      yield* list.tasks.set({ id, text })
      yield* list.timer(`task ${id}`, { every: "1 day" }).Remind({ id, text })
      return id
    },
    *Finish({ id }, list) {
      if (Option.isNone(yield* list.tasks.get(id))) return yield* new NoTask()
      yield* list.tasks.remove(id)
      yield* list.cancel(`task ${id}`)
    },
    Tasks: (_, list) => list.tasks.range({ limit: 100 }),
    Remind: ({ text }, list) => User.send(list.key.user).Tell({ text: `Still to do: ${text}` }),
  },
})

/** Stands for a real service. That would use `id` to drop a mail that it has sent before. */
const sendMail = (to: string, text: string, id: string) => Effect.log(`mail ${id} to ${to}: ${text}`)

export const Mail = Job.make("Mail", {
  payload: Schema.Struct({ to: Schema.String, text: Schema.String }),
  retry: Schedule.upTo(Schedule.exponential("1 second"), { times: 5 }),
  concurrency: 4,
  timeout: "10 seconds",
  run: ({ text, to }, { id }) => sendMail(to, text, id),
})

export const UserServer = Actor.implement(User, {
  state: Schema.NullOr(Schema.String),
  initial: null,
  uses: [Mail],
  handlers: {
    Tell: ({ text }, user) => Mail.enqueue({ to: user.key, text }, { orderBy: "mail" }),
    LastError: (_, user) => user.state,
  },
  onResult: {
    Mail: ({ result }, user) => user.set(Result.isFailure(result) ? result.failure.message : null),
  },
})

if (import.meta.main) main({ services: [ListServer, UserServer] })
