/** @jsxRuntime automatic */
/** @jsxImportSource react */
/** @jsxImportSourceTypes @types/react */
/** The chat's page. It keeps no copy of the data: each component draws a live query. */
import { useAtom, useAtomRefresh, useAtomSet, useAtomValue } from "@effect/atom-react"
import { Effect, Option } from "effect"
import { AsyncResult, Atom } from "effect/reactivity"
// @ts-types="@types/react"
import { type ComponentProps, type SubmitEvent, useEffect, useRef, useState, useSyncExternalStore } from "react"
// @ts-types="@types/react-dom/client"
import { createRoot } from "react-dom/client"
import {
  type Call,
  calls,
  type Draft,
  outage,
  postsOf,
  type RoomKey,
  rosterOf,
  teamsOf,
  unreadOf,
  webhookOf,
} from "./atoms.ts"
import { type Post, Room, Team } from "./contracts.ts"

const me: string | undefined = localStorage.name
const problem = Atom.make("")
const nameRules = {
  pattern: "[a-z0-9\\-]{1,24}",
  title: "Up to 24 small letters, digits and hyphens",
  autoCapitalize: "off",
}

const signOut = () => {
  localStorage.clear()
  location.reload()
}

/** The latest answer. A query that has failed shows nothing, not even what it showed before. */
const useAnswer = <A,>(result: AsyncResult.AsyncResult<A, { readonly _tag: string }>) => {
  const isSignedOut = Option.exists(AsyncResult.error(result), ({ _tag }) => _tag === "SignedOut")
  useEffect(() => void (isSignedOut && signOut()), [isSignedOut])
  return AsyncResult.isSuccess(result) ? result.value : undefined
}

/** Tells the user if a query has failed, since it then stays silent until it is started again. */
const Failed = ({ query, what }: { query: Atom.Atom<AsyncResult.AsyncResult<unknown, unknown>>; what: string }) => {
  const [result, retry] = [useAtomValue(query), useAtomRefresh(query)]
  return AsyncResult.isFailure(result) && (
    <p className="hint">
      You cannot see {what}. <button type="button" onClick={retry}>Try again</button>
    </p>
  )
}

const inTeam = (team: string, call: (client: ReturnType<Effect.Success<typeof Team.client>>) => Call): Call =>
  Effect.flatMap(Team.client, (at) => call(at(team)))
const inRoom = (room: RoomKey, call: (client: ReturnType<Effect.Success<typeof Room.client>>) => Call): Call =>
  Effect.flatMap(Room.client, (at) => call(at(room)))

/** Gives a function that makes a call, and tells the user if it fails. */
const useCall = () => {
  const [start, tell] = [useAtomSet(calls), useAtomSet(problem)]
  return (call: Call, failure: string, draft?: Draft) => {
    const told = ({ _tag }: Effect.Error<Call>) => {
      if (_tag === "SignedOut") return signOut()
      tell(_tag === "OutcomeUnknown" ? "The connection was lost. Check whether that worked." : failure)
    }
    start({ call: Effect.tapError(call, (error) => Effect.sync(() => told(error))), draft })
  }
}

const useIsVisible = () => useSyncExternalStore(onVisibilityChange, () => !document.hidden)
const onVisibilityChange = (listener: () => void) => {
  document.addEventListener("visibilitychange", listener)
  return () => document.removeEventListener("visibilitychange", listener)
}

type LineProps = ComponentProps<"input"> & { label: string; action: string; onEnter: (text: string) => void }

/** A form with one field. */
const Line = ({ action, label, onEnter, ...input }: LineProps) => {
  const submit = (event: SubmitEvent<HTMLFormElement>) => {
    event.preventDefault()
    onEnter(String(new FormData(event.currentTarget).get("text")))
    event.currentTarget.reset()
  }
  return (
    <form className="line" onSubmit={submit}>
      <input
        name="text"
        aria-label={label}
        placeholder={label}
        autoComplete="off"
        maxLength={2000}
        required
        {...input}
      />
      <button type="submit">{action}</button>
    </form>
  )
}

const SignIn = () => {
  const tell = useAtomSet(problem)
  const submit = async (event: SubmitEvent<HTMLFormElement>) => {
    event.preventDefault()
    const fields = Object.fromEntries(new FormData(event.currentTarget))
    const answer = await fetch("/sign-in", { method: "POST", body: JSON.stringify(fields) }).catch(() => undefined)
    if (answer?.status === 401) return tell("That name has another password.")
    if (!answer?.ok) return tell("The sign-in has failed. Try again.")
    Object.assign(localStorage, { name: fields.name, ticket: await answer.text() })
    location.reload()
  }
  return (
    <form className="card" onSubmit={submit}>
      <h1>Chat</h1>
      <p>If the name is free, it becomes yours.</p>
      <label>
        Name <input name="name" autoComplete="username" required {...nameRules} />
      </label>
      <label>
        Password{" "}
        <input name="password" type="password" autoComplete="current-password" minLength={8} maxLength={200} required />
      </label>
      <button type="submit">Sign in</button>
    </form>
  )
}

const PostItem = ({ post: { by, date, from, id, kind, text }, room }: Draft) => {
  const [call, [isEditing, setEditing]] = [useCall(), useState(false)]
  const [isPending, [isReminding, setReminding]] = [id < 0, useState(false)]
  const edit = (text: string) => {
    call(inRoom(room, ({ Edit }) => Edit({ id, text })), "The post was not changed.")
    setEditing(false)
  }
  const remind = () => {
    const set = inRoom(room, ({ Remind }) => Remind({ text, minutes: 1 }))
    call(Effect.tap(set, () => Effect.sync(() => setReminding(true))), "The reminder was not set.")
  }
  const note = { post: "", edited: "edited", mention: `wrote in #${from}`, reminder: "set a reminder" }[kind]
  const time = new Date(date).toLocaleString([], { month: "short", day: "numeric", hour: "numeric", minute: "2-digit" })
  return (
    <li className={kind} aria-busy={isPending}>
      <header>
        <b>{by}</b>
        <small>{[isPending ? "sending…" : time, note].filter(Boolean).join(" · ")}</small>
        {!isPending && (kind === "post" || kind === "edited") && (
          <span className="actions">
            {by === me && (
              <button type="button" onClick={() => setEditing(!isEditing)}>{isEditing ? "Cancel" : "Edit"}</button>
            )}
            <button type="button" title="Repeats this post in a minute" onClick={remind}>
              {isReminding ? "Reminder set" : "Remind"}
            </button>
          </span>
        )}
      </header>
      {isEditing ? <Line label="New text" action="Save" defaultValue={text} autoFocus onEnter={edit} /> : <p>{text}</p>}
    </li>
  )
}

let drafts = 0

const Posts = ({ room, user }: { room: RoomKey; user: string }) => {
  const [[result, loadMore], call, isVisible] = [useAtom(postsOf(room)), useCall(), useIsVisible()]
  const [posts, scroller] = [useAnswer(result), useRef<HTMLDivElement>(null)]
  const newest = posts?.rows.find(({ id }) => id > 0)?.id
  useEffect(() => {
    if (newest && isVisible) call(Effect.ignore(inRoom(room, ({ MarkRead }) => MarkRead({ id: newest }))), "")
  }, [newest, isVisible])
  const send = (text: string) => {
    const post: typeof Post.Type = { id: -++drafts, kind: "post", by: user, text, date: Date.now() }
    call(inRoom(room, ({ Post }) => Post({ text })), `This was not sent: ${text}`, { room, post })
    scroller.current?.scrollTo(0, 0)
  }
  return (
    <>
      <div className="posts" ref={scroller}>
        <Failed query={postsOf(room)} what="this room" />
        <ol aria-label="Posts">
          {posts?.hasMore && (
            <li className="hint">
              <button type="button" onClick={() => loadMore()}>Load older posts</button>
            </li>
          )}
          {posts?.rows.length === 0 && <li className="hint">No posts yet. Write #name to tell another room.</li>}
          {posts?.rows.toReversed().map((post) => <PostItem key={post.id} post={post} room={room} />)}
        </ol>
      </div>
      <Line label={`Write in #${room.name}`} action="Send" onEnter={send} />
    </>
  )
}

const Unread = ({ room }: { room: RoomKey }) => {
  const count = useAnswer(useAtomValue(unreadOf(room)))
  return count ? <mark>{count}</mark> : null
}

const Webhook = ({ room }: { room: RoomKey }) => {
  const [webhook, call] = [useAnswer(useAtomValue(webhookOf(room))), useCall()]
  const set = (url: string | null) =>
    call(inRoom(room, ({ SetWebhook }) => SetWebhook({ url })), "The webhook was not changed.")
  return (
    <>
      <h3>Webhook of #{room.name}</h3>
      {webhook?.url
        ? (
          <div className="row">
            <span>{webhook.url}</span>
            <button type="button" onClick={() => set(null)}>Remove</button>
          </div>
        )
        : <Line label="Webhook URL" action="Set" type="url" onEnter={set} />}
      {webhook?.error && <small>It was turned off. {webhook.error}</small>}
    </>
  )
}

/** The menu's part for one team, and its open room. */
const TeamView = ({ onPick, team, user }: { onPick: () => void; team: string; user: string }) => {
  const [roster, call] = [useAnswer(useAtomValue(rosterOf(team))), useCall()]
  const [room, setRoom] = useState({ team, name: "general" })
  if (roster === undefined) {
    return (
      <main>
        <Failed query={rosterOf(team)} what="this team" />
      </main>
    )
  }
  const { members, owner, rooms } = roster
  const addRoom = (name: string) => call(inTeam(team, ({ AddRoom }) => AddRoom({ name })), "The room was not added.")
  const invite = (user: string) => call(inTeam(team, ({ Invite }) => Invite({ user })), `${user} was not invited.`)
  const remove = (user: string) => call(inTeam(team, ({ Remove }) => Remove({ user })), `${user} was not removed.`)
  const open = (name: string) => {
    setRoom({ team, name })
    onPick()
  }
  return (
    <>
      <nav className="team">
        <h3>Rooms</h3>
        {rooms.map((name) => (
          <button
            key={name}
            type="button"
            className="row"
            aria-current={name === room.name}
            onClick={() => open(name)}
          >
            #{name} <Unread room={{ team, name }} />
          </button>
        ))}
        <Line label="New room" action="Add" onEnter={addRoom} {...nameRules} />
        <h3>Members</h3>
        {members.map((member) => (
          <div key={member} className="row">
            <span>{member}</span>
            {member === owner
              ? <small>owner</small>
              : user === owner && (
                <button type="button" aria-label={`Remove ${member}`} onClick={() => remove(member)}>Remove</button>
              )}
          </div>
        ))}
        {user === owner && (
          <>
            <Line label="Name of a user" action="Invite" onEnter={invite} {...nameRules} />
            <small>They must have signed in once.</small>
            <Webhook room={room} />
          </>
        )}
      </nav>
      <main>
        <h2>
          #{room.name} <small>{team}</small>
        </h2>
        <Posts key={room.name} room={room} user={user} />
      </main>
    </>
  )
}

const Chat = ({ user }: { user: string }) => {
  const [teams, call] = [useAnswer(useAtomValue(teamsOf(user))), useCall()]
  const [[chosen, choose], [isMenuOpen, setMenuOpen]] = [useState(""), useState(false)]
  const team = teams?.includes(chosen) ? chosen : teams?.[0]
  const create = (name: string) => {
    call(inTeam(name, ({ Create }) => Create()), `The team ${name} was not created. Its name may be taken.`)
    choose(name)
  }
  return (
    <div className="chat" data-menu={isMenuOpen || team === undefined}>
      <header>
        <button type="button" className="menu" aria-expanded={isMenuOpen} onClick={() => setMenuOpen(!isMenuOpen)}>
          Menu
        </button>
        <h1>Chat</h1>
        <span>{user}</span>
        <button type="button" onClick={signOut}>Sign out</button>
      </header>
      <nav className="teams">
        <h3>Teams</h3>
        <Failed query={teamsOf(user)} what="your teams" />
        {teams?.map((name) => (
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
        <Line label="New team" action="Create" onEnter={create} {...nameRules} />
        {teams?.length === 0 && <small>You are in no team. Create one, or ask for an invitation.</small>}
      </nav>
      {team && <TeamView key={team} team={team} user={user} onPick={() => setMenuOpen(false)} />}
    </div>
  )
}

const Page = () => {
  const [text, tell] = useAtom(problem)
  return (
    <>
      {useAtomValue(outage) && <p role="status">The chat cannot be reached. Trying again…</p>}
      {text && (
        <p role="alert">
          <span>{text}</span> <button type="button" onClick={() => tell("")}>Close</button>
        </p>
      )}
      {me === undefined ? <SignIn /> : <Chat user={me} />}
    </>
  )
}

createRoot(document.body).render(<Page />)
