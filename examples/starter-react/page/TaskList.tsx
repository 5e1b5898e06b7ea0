/** The list keeps no copy of the tasks. It draws a live query, which changes whenever the actor does. */
import { type SubmitEvent, useState } from "react"
import { useCall, useLive } from "@synod/synod/react"
import type { Task } from "../server/contracts.ts"
import { synod } from "./synod.ts"

const NewTask = ({ owner }: { owner: string }) => {
  const [text, setText] = useState("")
  const [add, { error }] = useCall(synod.Tasks(owner).Add)

  const submit = async (event: SubmitEvent) => {
    event.preventDefault()
    setText("")
    const { status } = await add({ text })
    // After "unknown" the task may have been added, so it is not offered again.
    if (status === "failure") setText((typed) => typed || text)
  }

  return (
    <form onSubmit={submit}>
      <input
        aria-label="New task"
        placeholder="What needs doing?"
        value={text}
        onChange={(event) => setText(event.target.value)}
        maxLength={200}
        required
      />
      <button type="submit" className="primary">Add</button>
      {error && (
        <p role="alert">
          {error.declared?._tag === "ListIsFull"
            ? `A list holds at most ${error.declared.limit} tasks.`
            : error.message}
        </p>
      )}
    </form>
  )
}

const TaskRow = ({ owner, task }: { owner: string; task: Task }) => {
  const list = synod.Tasks(owner)
  const [remove, removing] = useCall(list.Remove)
  const [setDone, settingDone] = useCall(list.SetDone, {
    // The tick shows at once. If the call fails, it goes away again.
    optimistic: ({ id, isDone }, update) =>
      update(list.List.live(), (tasks) => tasks.map((task) => task.id === id ? { ...task, isDone } : task)),
  })
  const { id, isDone, text } = task
  const error = removing.error ?? settingDone.error

  return (
    <li aria-busy={removing.isPending}>
      <label>
        <input type="checkbox" checked={isDone} onChange={() => setDone({ id, isDone: !isDone })} />
        <span>{text}</span>
      </label>
      <button type="button" aria-label={`Remove ${text}`} onClick={() => remove({ id })}>Remove</button>
      {error && <p role="alert">{error.message}</p>}
    </li>
  )
}

export const TaskList = ({ owner }: { owner: string }) => {
  const { data: tasks, error, retry, status } = useLive(synod.Tasks(owner).List)

  return (
    <section className="card">
      <NewTask owner={owner} />
      {status === "loading" && <p className="hint">Loading…</p>}
      {error && (
        <p role="alert">
          {error.message} <button type="button" onClick={retry}>Try again</button>
        </p>
      )}
      {tasks?.length === 0 && <p className="hint">No tasks yet. Open a second window, and add one.</p>}
      <ul>{tasks?.map((task) => <TaskRow key={task.id} owner={owner} task={task} />)}</ul>
    </section>
  )
}
