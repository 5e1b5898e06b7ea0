/** What a signed-in user sees: the teams, and the one that is open. */
import { useEffect, useState } from "react"
import type { ErrorOf } from "@synod/synod/client"
import { useCall, useLive } from "@synod/synod/react"
import type { Person } from "../contracts.ts"
import { CallError, NameLine, QueryError } from "./parts.tsx"
import { signOut, synod } from "./synod.ts"
import { TeamView } from "./TeamView.tsx"

const NewTeam = ({ onCreated }: { onCreated: (team: string) => void }) => {
  const [error, setError] = useState<ErrorOf<ReturnType<typeof synod.Team>["Create"]>>()
  // A hook is bound to one actor, and this one's key is known only now. So this is a plain call.
  const create = async (team: string) => {
    const { error, status } = await synod.Team(team).Create.try()
    setError(error)
    if (status === "success") onCreated(team)
  }
  return (
    <>
      <NameLine label="New team" action="Create" onEnter={create} />
      <CallError error={error}>
        {error?.declared?._tag === "NameTaken" ? "That name is taken." : "The team was not created."}
      </CallError>
    </>
  )
}

export const Chat = ({ me }: { me: Person }) => {
  const user = synod.User(me.id)
  const teams = useLive(user.Teams)
  const [register, registering] = useCall(user.Register)
  const [chosen, choose] = useState("")
  const [isMenuOpen, setMenuOpen] = useState(false)
  const team = teams.data?.includes(chosen) ? chosen : teams.data?.[0]

  // From then on, owners can invite this user.
  useEffect(() => void register(), [register])

  return (
    <div className="chat" data-menu={isMenuOpen || team === undefined}>
      <header>
        <button type="button" className="menu" aria-expanded={isMenuOpen} onClick={() => setMenuOpen(!isMenuOpen)}>
          Menu
        </button>
        <h1>Chat</h1>
        <span>{me.name}</span>
        <button type="button" onClick={signOut}>Sign out</button>
      </header>
      <nav className="teams">
        <h3>Teams</h3>
        <QueryError query={teams} what="your teams" />
        {teams.data?.map((name) => (
          <button
            key={name}
            type="button"
            className="row"
            aria-current={name === team}
            onClick={() => choose(name)}
          >
            {name}
          </button>
        ))}
        <NewTeam onCreated={choose} />
        {teams.data?.length === 0 && <small>You are in no team. Create one, or ask for an invitation.</small>}
        <small>
          To be invited, give the owner your id: <code>{me.id}</code>
        </small>
        <CallError error={registering.error}>Nobody can invite you yet. Load the page again.</CallError>
      </nav>
      {team && <TeamView key={team} team={team} me={me} onRoomOpened={() => setMenuOpen(false)} />}
    </div>
  )
}
