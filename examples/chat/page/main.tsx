/** The chat's page. It keeps no copy of the data: each component draws a live query. */
import { createRoot } from "react-dom/client"
import { SynodProvider, useConnection } from "@synod/synod/react"
import { Chat } from "./Chat.tsx"
import { signIn, synod, useSession } from "./synod.ts"

const ConnectionNotice = () => {
  const { isOutdated, status } = useConnection()
  if (isOutdated) {
    return (
      <p role="status">
        There is a new version. <button type="button" onClick={() => location.reload()}>Reload</button>
      </p>
    )
  }
  return status === "reconnecting" && <p role="status">The chat cannot be reached. Trying again…</p>
}

const Welcome = () => (
  <div className="card">
    <h1>Chat</h1>
    <p>Rooms for your team, with reminders and webhooks.</p>
    <button type="button" onClick={signIn}>Sign in</button>
  </div>
)

const Page = () => {
  const { problem, user } = useSession()
  return (
    <>
      <ConnectionNotice />
      {problem && <p role="alert">{problem}</p>}
      {user === undefined && <p className="hint">Connecting…</p>}
      {user === null && <Welcome />}
      {user && <Chat key={user.id} me={user} />}
    </>
  )
}

createRoot(document.body).render(
  <SynodProvider client={synod}>
    <Page />
  </SynodProvider>,
)
