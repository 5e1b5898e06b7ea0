/** One team: its part of the menu, and its open room. */
import { useState } from "react"
import { useCall, useLive } from "@synod/synod/react"
import type { Person, RoomKey, Roster } from "../contracts.ts"
import { CallError, Line, NameLine, QueryError } from "./parts.tsx"
import { Posts } from "./Posts.tsx"
import { synod } from "./synod.ts"

const Unread = ({ room }: { room: RoomKey }) => {
  const { data: count = 0 } = useLive(synod.Room(room).Unread)
  return count > 0 && <mark>{count}</mark>
}

const Rooms = ({ current, onOpen, roster }: { current: RoomKey; onOpen: (name: string) => void; roster: Roster }) => {
  const { team } = current
  const [addRoom, { error }] = useCall(synod.Team(team).AddRoom)
  return (
    <>
      <h3>Rooms</h3>
      {roster.rooms.map((name) => (
        <button
          key={name}
          type="button"
          className="row"
          aria-current={name === current.name}
          onClick={() => onOpen(name)}
        >
          #{name} <Unread room={{ team, name }} />
        </button>
      ))}
      <NameLine label="New room" action="Add" onEnter={(name) => addRoom({ name })} />
      <CallError error={error}>The room was not added.</CallError>
    </>
  )
}

const Members = ({ isOwner, roster, team }: { isOwner: boolean; roster: Roster; team: string }) => {
  const [remove, { error }] = useCall(synod.Team(team).Remove)
  return (
    <>
      <h3>Members</h3>
      {roster.members.map(({ id, name }) => (
        <div key={id} className="row">
          <span title={id}>{name}</span>
          {id === roster.owner && <small>owner</small>}
          {id !== roster.owner && isOwner && (
            <button
              type="button"
              aria-label={`Remove ${name}`}
              onClick={() => remove({ user: id })}
            >
              Remove
            </button>
          )}
        </div>
      ))}
      <CallError error={error}>The member was not removed.</CallError>
    </>
  )
}

const Invitation = ({ team }: { team: string }) => {
  const [invite, { error }] = useCall(synod.Team(team).Invite)
  return (
    <>
      <Line
        label="Id of a user"
        action="Invite"
        maxLength={255}
        autoCapitalize="off"
        onEnter={(id) => invite({ user: id.trim() })}
      />
      <small>They must have signed in once.</small>
      <CallError error={error}>The user was not invited.</CallError>
    </>
  )
}

const Webhook = ({ room }: { room: RoomKey }) => {
  const { data: webhook } = useLive(synod.Room(room).Webhook)
  const [setWebhook, { error }] = useCall(synod.Room(room).SetWebhook)
  return (
    <>
      <h3>Webhook of #{room.name}</h3>
      {webhook?.url
        ? (
          <div className="row">
            <span>{webhook.url}</span>
            <button type="button" onClick={() => setWebhook({ url: null })}>Remove</button>
          </div>
        )
        : <Line label="Webhook URL" action="Set" type="url" onEnter={(url) => setWebhook({ url })} />}
      {webhook?.error && <small>It was turned off. {webhook.error}</small>}
      <CallError error={error}>The webhook was not changed.</CallError>
    </>
  )
}

export const TeamView = ({ me, onRoomOpened, team }: { me: Person; onRoomOpened: () => void; team: string }) => {
  const roster = useLive(synod.Team(team).Roster)
  const [room, setRoom] = useState({ team, name: "general" })
  const open = (name: string) => {
    setRoom({ team, name })
    onRoomOpened()
  }

  if (roster.status !== "success") {
    return (
      <main>
        <QueryError query={roster} what="this team" />
      </main>
    )
  }
  const isOwner = roster.data.owner === me.id
  return (
    <>
      <nav className="team">
        <Rooms roster={roster.data} current={room} onOpen={open} />
        <Members roster={roster.data} team={team} isOwner={isOwner} />
        {isOwner && <Invitation team={team} />}
        {isOwner && <Webhook room={room} />}
      </nav>
      <main>
        <h2>
          #{room.name} <small>{team}</small>
        </h2>
        <Posts key={room.name} room={room} me={me} />
      </main>
    </>
  )
}
