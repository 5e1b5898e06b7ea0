/**
 * A newcomer until it has its state. It keeps what the group does meanwhile.
 *
 * @module
 */
import { Option, Result } from "effect"
import { type JoinError, TooSlow } from "../errors.ts"
import type { Peer } from "../Member.ts"
import type { Notice } from "../service/messages.ts"
import { Backlog } from "./Backlog.ts"
import type { Codec } from "./Codec.ts"
import { Heir } from "./Handover.ts"

/** A notice, and its place in the order of the process. */
export interface Placed {
  readonly notice: Notice
  readonly place: number
}

/** What a member starts with. */
export interface Start<State> {
  readonly self: Peer
  readonly elders: ReadonlyArray<Peer>
  readonly inherited: Option.Option<State>
  /** Begins with its own view. */
  readonly missed: Backlog<Placed>
}

export class Arrival<State> {
  private elders: ReadonlyArray<Peer> | undefined
  private joined: { readonly self: Peer; readonly heir: Heir<State> } | undefined
  private readonly missed: Backlog<Placed>
  private readonly codec: Codec<State>

  constructor(codec: Codec<State>, capacity: number) {
    this.codec = codec
    this.missed = new Backlog(capacity)
  }

  /** Returns `undefined` while the newcomer must wait. */
  receive(notice: Notice, place: number): Result.Result<Start<State>, JoinError> | undefined {
    if (notice._tag === "Welcomed") return void (this.elders = notice.elders)
    const { elders, missed } = this
    if (elders === undefined) throw new Error(`a newcomer got ${notice._tag} before its welcome`)
    const { heir, self } = this.joined ??= this.join(notice, elders)
    if (!this.keep(notice, place, self)) {
      return Result.fail(new TooSlow({ group: notice.group, problem: "too much was sent before it had the state" }))
    }
    const state = notice._tag === "Joined" && notice.member === self && !self.hasState
      ? Result.succeed(Option.none())
      : heir.receive(notice)
    return state && Result.map(state, (inherited) => ({ self, elders, inherited, missed }))
  }

  private join(notice: Notice, elders: ReadonlyArray<Peer>) {
    if (notice._tag !== "Joined") throw new Error(`a newcomer got ${notice._tag} before its first view`)
    const donors = elders.filter(({ hasState }) => hasState).map(({ id }) => id)
    return { self: notice.member, heir: new Heir(notice.member.id, donors, this.codec) }
  }

  private keep(notice: Notice, place: number, self: Peer): boolean {
    if (notice._tag !== "Sent") return this.missed.add({ notice, place }, 0)
    const letters = notice.letters.filter(({ kind }) => kind !== "piece")
    if (letters.length === 0 || (notice.to ?? self.id) !== self.id) return true
    const length = letters.reduce((sum, { text }) => sum + text.length, 0)
    return this.missed.add({ notice: { ...notice, letters }, place }, length)
  }
}
