/** The posts of one room, and the field for the next. */
import { useEffect, useRef, useState, useSyncExternalStore } from "react"
import { useCall, usePages } from "@synod/synod/react"
import type { Person, Post, RoomKey } from "../contracts.ts"
import { CallError, Line, QueryError } from "./parts.tsx"
import { synod } from "./synod.ts"

const paging = { limit: 30 }

let drafts = 0

/** A post that shows until the cluster has stored it, or has refused it. Its id is negative. */
const draftOf = (text: string, by: Person): Post => ({
  id: -++drafts,
  kind: "post",
  by,
  text,
  date: Date.now(),
  from: null,
})

const isDraft = ({ id }: Post) => id < 0

const captionOf = (post: Post): string => {
  if (isDraft(post)) return "sending…"
  const time = new Date(post.date).toLocaleString([], {
    month: "short",
    day: "numeric",
    hour: "numeric",
    minute: "2-digit",
  })
  switch (post.kind) {
    case "post":
      return time
    case "edited":
      return `${time} · edited`
    case "mention":
      return `${time} · wrote in #${post.from}`
    case "reminder":
      return `${time} · set a reminder`
  }
}

const PostItem = ({ me, post, room }: { me: Person; post: Post; room: RoomKey }) => {
  const { by, id, kind, text } = post
  const [edit, editing] = useCall(synod.Room(room).Edit)
  const [remind, reminding] = useCall(synod.Room(room).Remind)
  const [isEditorOpen, setEditorOpen] = useState(false)
  const [hasReminder, setHasReminder] = useState(false)

  const save = (text: string) => {
    edit({ id, text })
    setEditorOpen(false)
  }
  const setReminder = async () => {
    const { status } = await remind({ text, minutes: 1 })
    setHasReminder(status === "success")
  }

  return (
    <li className={kind} aria-busy={isDraft(post)}>
      <header>
        <b title={by.id}>{by.name}</b>
        <small>{captionOf(post)}</small>
        {!isDraft(post) && (kind === "post" || kind === "edited") && (
          <span className="actions">
            {by.id === me.id && (
              <button type="button" onClick={() => setEditorOpen(!isEditorOpen)}>
                {isEditorOpen ? "Cancel" : "Edit"}
              </button>
            )}
            <button type="button" title="Repeats this post in a minute" onClick={setReminder}>
              {hasReminder ? "Reminder set" : "Remind"}
            </button>
          </span>
        )}
      </header>
      {isEditorOpen
        ? <Line label="New text" action="Save" defaultValue={text} autoFocus onEnter={save} />
        : <p>{text}</p>}
      <CallError error={editing.error}>The post was not changed.</CallError>
      <CallError error={reminding.error}>The reminder was not set.</CallError>
    </li>
  )
}

const onVisibilityChange = (listener: () => void) => {
  document.addEventListener("visibilitychange", listener)
  return () => document.removeEventListener("visibilitychange", listener)
}

/** Marks the room as read up to this post, while the page is visible. */
const useMarkRead = (room: RoomKey, newest: Post | undefined) => {
  const isVisible = useSyncExternalStore(onVisibilityChange, () => !document.hidden)
  const [markRead] = useCall(synod.Room(room).MarkRead)
  const id = newest?.id
  useEffect(() => {
    if (id !== undefined && isVisible) markRead({ id })
  }, [id, isVisible, markRead])
}

export const Posts = ({ me, room }: { me: Person; room: RoomKey }) => {
  const { Latest, Post } = synod.Room(room)
  const posts = usePages(Latest, paging)
  const [post, { error }] = useCall(Post, {
    optimistic: ({ text }, update) => {
      const draft = draftOf(text, me)
      update(Latest.pages(paging), (list) => ({ ...list, rows: [draft, ...list.rows] }))
    },
  })
  const [unsent, setUnsent] = useState("")
  const scroller = useRef<HTMLDivElement>(null)
  useMarkRead(room, posts.data?.rows.find((post) => !isDraft(post)))

  const send = async (text: string) => {
    scroller.current?.scrollTo(0, 0)
    const { status } = await post({ text })
    if (status === "failure") setUnsent(text)
  }

  return (
    <>
      <div className="posts" ref={scroller}>
        <QueryError query={posts} what="this room" />
        <ol aria-label="Posts">
          {posts.data?.hasMore && (
            <li className="hint">
              <button type="button" disabled={posts.data.isLoadingMore} onClick={posts.loadMore}>
                Load older posts
              </button>
            </li>
          )}
          {posts.data?.rows.length === 0 && <li className="hint">No posts yet. Write #name to tell another room.</li>}
          {posts.data?.rows.toReversed().map((post) => <PostItem key={post.id} post={post} room={room} me={me} />)}
        </ol>
      </div>
      <CallError error={error}>{`This was not sent: ${unsent}`}</CallError>
      <Line label={`Write in #${room.name}`} action="Send" onEnter={send} />
    </>
  )
}
