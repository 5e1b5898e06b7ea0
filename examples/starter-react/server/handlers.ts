/**
 * What the nodes do for each call. Read a function with a `*` as an `async` one, and `yield*` as `await`.
 * Each handler is one transaction: if it fails, nothing has changed.
 */
import { Schema } from "effect"
import { Actor, Invariant } from "@synod/synod"
import { Oidc } from "@synod/synod/oidc"
import { ListIsFull, Task, Tasks } from "./contracts.ts"

/** An actor's state is stored as one value, so keep it small. For long lists, use a table. */
const limit = 100

export const TasksServer = Actor.implement(Tasks, {
  // Pages may call it, and its handlers can ask who is signed in.
  open: true,
  provided: Oidc.provided,

  state: Schema.Struct({ lastId: Schema.Int, tasks: Schema.Array(Task) }),
  initial: { lastId: 0, tasks: [] },

  // A page can name any key. This runs before each call and live query, and `false` refuses it.
  *mayReach(list) {
    const user = yield* Oidc.User
    return user.id === list.key
  },

  handlers: {
    *List(_, list) {
      const { tasks } = yield* list.state
      return tasks
    },
    *Add({ text }, list) {
      const { lastId, tasks } = yield* list.state
      if (tasks.length >= limit) return yield* new ListIsFull({ limit })
      const id = lastId + 1
      yield* list.set({ lastId: id, tasks: [...tasks, { id, text, isDone: false }] })
    },
    *SetDone({ id, isDone }, list) {
      const state = yield* list.state
      const tasks = state.tasks.map((task) => task.id === id ? { ...task, isDone } : task)
      yield* list.set({ ...state, tasks })
    },
    *Remove({ id }, list) {
      const state = yield* list.state
      const tasks = state.tasks.filter((task) => task.id !== id)
      yield* list.set({ ...state, tasks })
    },
  },
})

/** `check` tests these after every call. */
export const invariants = [
  Invariant.make(
    "no two tasks of a list have the same id",
    [TasksServer],
    ({ actors }) => [...actors].every(({ tasks }) => new Set(tasks.map(({ id }) => id)).size === tasks.length),
  ),
]
