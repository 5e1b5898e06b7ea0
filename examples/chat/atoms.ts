/// <reference lib="dom" />
/** The page's connection to the cluster, and its live queries as atoms. */
import { type Effect, Layer } from "effect"
import { Headers } from "effect/http"
import { Atom } from "effect/reactivity"
import { RpcMiddleware } from "effect/rpc"
import { type ReplicatedClient, WebSocketClient } from "@synod/synod"
import { Atoms } from "@synod/synod/atom"
import { Auth, type Post, Room, Team, User } from "./contracts.ts"

export type RoomKey = Parameters<typeof Room.live>[0]

/** Any call of the chat. */
export type Call = Effect.Effect<unknown, { readonly _tag: string }, ReplicatedClient>

const withTicket = RpcMiddleware.layerClient(
  Auth,
  ({ next, request }) => next({ ...request, headers: Headers.set(request.headers, "ticket", localStorage.ticket) }),
)

const nodes: ReadonlyArray<string> = await (await fetch("/nodes")).json()
const client = WebSocketClient.layer({
  urls: nodes.map((node) => `${location.protocol}//${node}`),
  timeout: "1 minute",
})
const synod = Atoms.make(Layer.merge(client, withTicket))

export const outage = synod.outage
export const teamsOf = Atom.family((user: string) => synod.live(User.live(user).Teams()))
export const rosterOf = Atom.family((team: string) => synod.live(Team.live(team).Roster()))
export const postsOf = Atom.family((room: RoomKey) => synod.pages(Room.live(room).Latest, { size: 30 }))
export const unreadOf = Atom.family((room: RoomKey) => synod.live(Room.live(room).Unread()))
export const webhookOf = Atom.family((room: RoomKey) => synod.live(Room.live(room).Webhook()))

/** A post that shows until the cluster has stored it, or has refused it. */
export interface Draft {
  readonly room: RoomKey
  readonly post: typeof Post.Type
}

export const calls = synod.call(({ call }: { call: Call; draft: Draft | undefined }) => call, {
  optimistic: ({ draft }, update) =>
    draft && update(postsOf(draft.room), (posts) => ({ ...posts, rows: [draft.post, ...posts.rows] })),
})
