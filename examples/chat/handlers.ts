/** The rules of the chat. Each handler is one transaction, with the messages, timers and jobs that it starts. */
import { Array, Effect, Option, Result, Schema } from "effect"
import { Actor, Forbidden, Table } from "@synod/synod"
import { Oidc } from "@synod/synod/oidc"
import {
  Name,
  NameTaken,
  type Person,
  Post,
  Room,
  type RoomKey,
  Roster,
  Team,
  User,
  UserId,
  Webhook,
} from "./contracts.ts"
import { Deliver } from "./webhook.ts"

/** Pages need no token of the cluster. The middleware says who their user is. */
const forUsers = { open: true, provided: Oidc.provided }

/** The user who calls, or whose call has sent this message or set this timer. */
const caller = Effect.map(Oidc.User, ({ id, name = id }): Person => ({ id, name }))

const hasMember = ({ members }: Roster, user: string) => members.some(({ id }) => id === user)

const requireOwner = Effect.fnUntraced(function* ({ owner }: Roster) {
  const { id } = yield* caller
  if (id !== owner) return yield* new Forbidden()
})

/** Whether the team has this room, and the caller is a member. */
const mayEnter = Effect.fnUntraced(function* ({ team, name }: RoomKey) {
  const { id } = yield* caller
  const roster = yield* Team.local(team).Roster()
  return hasMember(roster, id) && roster.rooms.includes(name)
})

export const UserServer = Actor.implement(User, {
  ...forUsers,
  state: Schema.Struct({ name: Schema.String }),
  initial: { name: "" },
  tables: { teams: Table.schema(Name, { key: (team) => team }) },
  uses: [Team],
  *mayReach(user) {
    const { id } = yield* caller
    return id === user.key
  },
  handlers: {
    *Register(_, user) {
      const { name } = yield* caller
      yield* user.set({ name })
    },
    Teams: (_, user) => user.teams.range(),
    *Joined({ team }, user) {
      // Nobody has signed in with this id, so it was probably mistyped.
      if (!(yield* user.exists)) return yield* Team.send(team).Remove({ user: user.key })
      const { name } = yield* user.state
      yield* user.teams.set(team)
      yield* Team.send(team).Introduce({ id: user.key, name })
    },
    Left: ({ team }, user) => user.teams.remove(team),
  },
})

export const TeamServer = Actor.implement(Team, {
  ...forUsers,
  state: Roster,
  initial: { owner: "", members: [], rooms: [] },
  uses: [User],
  *mayReach(team, procedure) {
    const { id } = yield* caller
    return procedure === "Create" || hasMember(yield* team.state, id)
  },
  handlers: {
    *Create(_, team) {
      if (yield* team.exists) return yield* new NameTaken()
      const owner = yield* caller
      yield* team.set({ owner: owner.id, members: [owner], rooms: ["general"] })
      yield* User.send(owner.id).Register()
      yield* User.send(owner.id).Joined({ team: team.key })
    },
    *Invite({ user }, team) {
      const roster = yield* team.state
      yield* requireOwner(roster)
      if (hasMember(roster, user)) return
      // The id stands in for the name, until the user's actor answers with `Introduce`.
      yield* team.set({ ...roster, members: [...roster.members, { id: user, name: user }] })
      yield* User.send(user).Joined({ team: team.key })
    },
    *Introduce(person, team) {
      const roster = yield* team.state
      yield* team.set({ ...roster, members: roster.members.map((member) => member.id === person.id ? person : member) })
    },
    *Remove({ user }, team) {
      const roster = yield* team.state
      yield* requireOwner(roster)
      if (user === roster.owner) return yield* new Forbidden()
      yield* team.set({ ...roster, members: roster.members.filter(({ id }) => id !== user) })
      yield* User.send(user).Left({ team: team.key })
    },
    *AddRoom({ name }, team) {
      yield* team.update((roster) => ({ ...roster, rooms: Array.union(roster.rooms, [name]) }))
    },
    Roster: (_, team) => team.state,
  },
})

/** The names that follow a `#`. */
const mentionsIn = (text: string) => text.match(/(?<=#)[a-z0-9-]+/g) ?? []

export const RoomServer = Actor.implement(Room, {
  ...forUsers,
  // `last` is the id of the newest post.
  state: Schema.Struct({ last: Schema.Int, webhook: Webhook }),
  initial: { last: 0, webhook: { url: null, error: null } },
  tables: {
    posts: Table.schema(Post, { key: "id" }),
    // The newest post that each user has read.
    marks: Table.schema(Schema.Struct({ user: UserId, id: Schema.Int }), { key: "user" }),
  },
  uses: [Team, Deliver],
  mayReach: (room) => mayEnter(room.key),
  handlers: {
    *Post({ text }, room) {
      const by = yield* caller
      const { team, name: from } = room.key
      const { last: id, webhook: { url } } = yield* room.update((state) => ({ ...state, last: state.last + 1 }))
      yield* room.posts.set({ id, kind: "post", by, text, date: yield* room.date, from: null })
      yield* room.marks.set({ user: by.id, id })

      if (url !== null) yield* Deliver.enqueue({ url, post: { team, room: from, id, by, text } }, { orderBy: url })

      const { rooms } = yield* Team.local(team).Roster()
      for (const name of Array.intersection(rooms, mentionsIn(text))) {
        if (name !== from) yield* Room.send({ team, name }).Notice({ kind: "mention", text, from })
      }
      return id
    },
    *Edit({ id, text }, room) {
      const user = yield* caller
      const post = Option.getOrUndefined(yield* room.posts.get(id))
      if (post?.by.id !== user.id || !["post", "edited"].includes(post.kind)) return yield* new Forbidden()
      yield* room.posts.set({ ...post, kind: "edited", text })
    },
    Latest: (paging, room) => room.posts.page({ ...paging, reverse: true }),
    *MarkRead({ id }, room) {
      const user = yield* caller
      const { last } = yield* room.state
      const unread = yield* Room.local(room.key).Unread()
      if (id > last - unread) yield* room.marks.set({ user: user.id, id: Math.min(id, last) })
    },
    *Unread(_, room) {
      const user = yield* caller
      const { last } = yield* room.state
      const mark = Option.getOrUndefined(yield* room.marks.get(user.id))
      return last - (mark?.id ?? 0)
    },
    *Remind({ text, minutes }, room) {
      const user = yield* caller
      // A timer replaces any other of its name.
      const name = JSON.stringify([user.id, text])
      yield* room.timer(name, { after: { minutes } }).Notice({ kind: "reminder", text, from: null })
    },
    *Notice(notice, room) {
      // Messages and timers skip `mayReach`, and their caller may have been removed since.
      if (!(yield* mayEnter(room.key))) return
      const { last: id } = yield* room.update((state) => ({ ...state, last: state.last + 1 }))
      yield* room.posts.set({ ...notice, id, by: yield* caller, date: yield* room.date })
    },
    *SetWebhook({ url }, room) {
      yield* requireOwner(yield* Team.local(room.key.team).Roster())
      yield* room.update((state) => ({ ...state, webhook: { url, error: null } }))
    },
    *Webhook(_, room) {
      yield* requireOwner(yield* Team.local(room.key.team).Roster())
      const { webhook } = yield* room.state
      return webhook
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
