/** The rules of the chat. Each handler is one transaction, with the messages, timers and jobs that it starts. */
import { Array, Effect, Option, Result, Schema } from "effect"
import { Actor, Table } from "@synod/synod"
import { Caller, Forbidden, Name, Post, Room, Roster, Team, User, Webhook } from "./contracts.ts"
import { Deliver } from "./webhook.ts"

/** Users need no token of the cluster. The middleware says who they are. */
const forUsers = { open: true, provided: { Caller: Name } }

const allow = (isAllowed: boolean) => isAllowed ? Effect.void : Effect.fail(new Forbidden())
const only = (user: string) => Effect.flatMap(Caller, (me) => allow(me === user))

/** Asks a room's team for its roster. It fails unless the caller is a member, and the team has that room. */
const enter = ({ team, name }: { team: string; name: string }) =>
  Effect.tap(Team.local(team).Roster(), ({ rooms }) => allow(rooms.includes(name)))

export const UserServer = Actor.implement(User, {
  ...forUsers,
  // The salted hash of the user's password.
  state: Schema.String,
  initial: "",
  tables: { teams: Table.schema(Name, { key: (team) => team }) },
  uses: [Team],
  handlers: {
    Teams: (_, user) => Effect.andThen(only(user.key), user.teams.range()),
    *Joined({ team }, user) {
      if (yield* user.exists) return yield* user.teams.set(team)
      // Nobody has this name yet. Anybody could take it, so it must not stay in the team.
      yield* Team.send(team).Remove({ user: user.key })
    },
    Left: ({ team }, user) => user.teams.remove(team),
    Hash: (_, user) => user.state,
    Register: ({ hash }, user) => user.update((known) => known || hash),
  },
})

export const TeamServer = Actor.implement(Team, {
  ...forUsers,
  state: Roster,
  initial: { owner: "", members: [], rooms: [] },
  uses: [User],
  handlers: {
    *Create(_, team) {
      const owner = yield* Caller
      yield* allow(!(yield* team.exists))
      yield* team.set({ owner, members: [owner], rooms: ["general"] })
      yield* User.send(owner).Joined({ team: team.key })
    },
    *Invite({ user }, team) {
      yield* only((yield* team.state).owner)
      yield* team.update((roster) => ({ ...roster, members: Array.union(roster.members, [user]) }))
      yield* User.send(user).Joined({ team: team.key })
    },
    *Remove({ user }, team) {
      const roster = yield* team.state
      yield* Effect.andThen(only(roster.owner), allow(user !== roster.owner))
      yield* team.set({ ...roster, members: Array.difference(roster.members, [user]) })
      yield* User.send(user).Left({ team: team.key })
    },
    *AddRoom({ name }, team) {
      const roster = yield* Team.local(team.key).Roster()
      yield* team.set({ ...roster, rooms: Array.union(roster.rooms, [name]) })
    },
    *Roster(_, team) {
      const roster = yield* team.state
      yield* allow(roster.members.includes(yield* Caller))
      return roster
    },
  },
})

export const RoomServer = Actor.implement(Room, {
  ...forUsers,
  state: Schema.Struct({ last: Schema.Int, webhook: Webhook }),
  initial: { last: 0, webhook: { url: null, error: null } },
  tables: {
    posts: Table.schema(Post, { key: "id" }),
    marks: Table.schema(Schema.Struct({ user: Name, id: Schema.Int }), { key: "user" }),
  },
  uses: [Team, Deliver],
  handlers: {
    *Post({ text }, room) {
      const [{ rooms }, by, { team, name: from }] = [yield* enter(room.key), yield* Caller, room.key]
      const { last: id, webhook: { url } } = yield* room.update((state) => ({ ...state, last: state.last + 1 }))
      yield* room.posts.set({ id, kind: "post", by, text, date: yield* room.date })
      yield* room.marks.set({ user: by, id })
      if (url !== null) yield* Deliver.enqueue({ url, post: { team, room: from, id, by, text } }, { orderBy: url })
      for (const name of Array.intersection(rooms, text.match(/(?<=#)[a-z0-9-]+/g) ?? [])) {
        if (name !== from) yield* Room.send({ team, name }).Notice({ kind: "mention", text, from })
      }
      return id
    },
    *Edit({ id, text }, room) {
      yield* enter(room.key)
      const post = Option.getOrUndefined(yield* room.posts.get(id))
      yield* allow(post?.by === (yield* Caller) && ["post", "edited"].includes(post.kind))
      yield* room.posts.modify(id, (post) => ({ ...post, kind: "edited", text }))
    },
    Latest: (paging, room) => Effect.andThen(enter(room.key), room.posts.page({ ...paging, reverse: true })),
    *MarkRead({ id }, room) {
      const [unread, { last }] = [yield* Room.local(room.key).Unread(), yield* room.state]
      if (id > last - unread) yield* room.marks.set({ user: yield* Caller, id: Math.min(id, last) })
    },
    *Unread(_, room) {
      yield* enter(room.key)
      const mark = Option.getOrUndefined(yield* room.marks.get(yield* Caller))
      return (yield* room.state).last - (mark?.id ?? 0)
    },
    *Remind({ text, minutes }, room) {
      yield* enter(room.key)
      yield* room.timer(`${yield* Caller} ${text}`, { after: { minutes } }).Notice({ kind: "reminder", text })
    },
    *Notice(notice, room) {
      // A message or a timer keeps its caller, who may have been removed since.
      if (yield* Effect.isFailure(enter(room.key))) return
      const { last: id } = yield* room.update((state) => ({ ...state, last: state.last + 1 }))
      yield* room.posts.set({ ...notice, id, by: yield* Caller, date: yield* room.date })
    },
    *SetWebhook({ url }, room) {
      yield* only((yield* enter(room.key)).owner)
      yield* room.update((state) => ({ ...state, webhook: { url, error: null } }))
    },
    *Webhook(_, room) {
      yield* only((yield* enter(room.key)).owner)
      return (yield* room.state).webhook
    },
  },
  onResult: {
    // A webhook that has used up its retries is turned off, so that posts do not pile up behind it.
    *Deliver({ payload, result }, room) {
      const state = yield* room.state
      if (Result.isSuccess(result) || state.webhook.url !== payload.url) return
      yield* room.set({ ...state, webhook: { url: null, error: result.failure.message } })
    },
  },
})
