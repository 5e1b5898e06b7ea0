import { useConnection } from "@synod/synod/react"
import { signIn, useSession } from "./session.ts"
import { signOut } from "./synod.ts"
import { TaskList } from "./TaskList.tsx"

const ConnectionNotice = () => {
  const { isOutdated, status } = useConnection()
  if (isOutdated) {
    return (
      <p role="status">
        There is a new version. <button type="button" onClick={() => location.reload()}>Reload</button>
      </p>
    )
  }
  return status === "reconnecting" && <p role="status">Reconnecting…</p>
}

const Welcome = () => (
  <section className="card welcome">
    <h2>Your tasks, on every screen</h2>
    <p>A change shows in all your windows at once, and survives the loss of a machine.</p>
    <button type="button" className="primary" onClick={signIn}>Sign in</button>
  </section>
)

export const App = () => {
  const { problem, user } = useSession()
  return (
    <main>
      <ConnectionNotice />
      <header>
        <h1>Tasks</h1>
        {user && <span>{user.name}</span>}
        {user && <button type="button" onClick={signOut}>Sign out</button>}
      </header>
      {problem && <p role="alert">{problem}</p>}
      {user === undefined && <p className="hint">Connecting…</p>}
      {user === null && <Welcome />}
      {user && <TaskList key={user.id} owner={user.id} />}
    </main>
  )
}
