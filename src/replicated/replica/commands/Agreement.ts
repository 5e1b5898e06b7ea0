/**
 * Where all members propose, each runs the handlers itself, and they may have different code. So a result counts only once
 * a majority has computed it, and no response leaves a replica whose state has a result that does not count yet.
 *
 * Each replica puts the digests of its results into the log, as its votes. The first digest with a majority stands for
 * ever: a replica with another one stops there, also if it replays the log with new code.
 *
 * Members of older versions do not vote. So a result also counts if a majority reports the same state after it. Each of
 * those nodes has the result in its `ResultLog`.
 *
 * @module
 */
import { type Effect, Latch, Option, Predicate, Schema } from "effect"
import { invariant } from "../../../internal/invariant.ts"
import { NodeId } from "../../../model/NodeId.ts"
import type { Slot } from "../../../model/Slot.ts"
import type { BatchDigest } from "../../machine/commands/results.ts"
import { UnsupportedEntry } from "../../machine/log/UnsupportedEntry.ts"
import { type Response, Unknown } from "../../wire/messages.ts"
import type { Core } from "../core.ts"
import type { Respond } from "../admission/Requester.ts"
import { askEveryMs, cureOfMinority, seeManual, sleep, type Witnesses } from "./Witnesses.ts"

/** The field that a command has besides its batch. Older versions ignore it. Batches are counted from 1. */
const WithVotes = Schema.Struct({
  votes: Schema.Struct({ node: NodeId, digests: Schema.Array(Schema.Tuple([Schema.Natural, Schema.Int])) }),
})
const decodeVotes = Schema.decodeUnknownOption(WithVotes)

const isObject = (json: Schema.Json): json is Schema.JsonObject => Predicate.isObject(json)

const maxVotesPerCommand = 1024

/** After this long without a confirmation, the replica sends its clients to other nodes. */
const stallMs = 3000

const stalled = "no majority has confirmed its results: most nodes must be up, and run the same deterministic " +
  `handlers ${seeManual}`

/** This replica's result of a batch that has answered a call or changed something. */
interface Result extends BatchDigest {
  readonly slot: Slot
  isSent: boolean
  isConfirmed: boolean
}

interface Held {
  /** The last batch whose result the response may show. */
  readonly batch: number
  readonly response: Response
  readonly respond: Respond
}

interface Dependencies extends Pick<Core, "self" | "machine" | "watches" | "timers" | "soon"> {
  readonly witnesses: Witnesses
}

/** The results of a replica that do not count yet, and the responses that wait for them. */
export class Agreement {
  /** Invariant: the results of all batches up to this one count. `results` and `tallies` have only later ones. */
  private settled = 0
  private evaluated = 0
  /** By batch, in order. */
  private readonly results = new Map<number, Result>()
  /** The latest vote of each node, by batch. */
  private readonly tallies = new Map<number, Map<NodeId, number>>()
  private readonly held: Array<Held> = []
  private readonly hasResults = Latch.makeUnsafe()
  private isStalled = false
  private cancelStall: () => void = () => {}
  /** Proposes a batch if votes are unsent. It is `undefined` until the replay is confirmed. */
  private vote: (() => void) | undefined
  private readonly with: Dependencies

  constructor(dependencies: Dependencies) {
    this.with = dependencies
  }

  /** Why the replica serves nobody for now, if so. */
  get obstacle(): string | undefined {
    return this.isStalled ? stalled : undefined
  }

  /** Votes by means of `proposeTick`, and asks the peers whenever the votes do not suffice. It never ends. */
  *run(proposeTick: () => void): Effect.fn.Return<never> {
    const { timers, witnesses } = this.with
    yield* witnesses.confirmed.await
    const vote = this.vote = () => this.results.values().some(({ isSent }) => !isSent) ? proposeTick() : undefined
    for (;; yield* this.hasResults.await) {
      const { settled } = this
      vote()
      yield* sleep(timers, askEveryMs)
      if (this.settled > settled || this.results.size === 0) continue
      const end = yield* witnesses.commonEnd((node) => !this.hasVotedAgainst(node))
      for (const result of this.results.values()) result.isConfirmed ||= result.slot < end
      this.advance()
    }
  }

  /** Notes the digest of the latest batch, before anything is installed. It is `undefined` if the batch had no effect. */
  add(slot: Slot, batch: number, digest: BatchDigest | undefined): void {
    this.evaluated = batch
    if (digest === undefined) return
    this.results.set(batch, { ...digest, slot, isSent: false, isConfirmed: false })
    if (this.results.size === 1) this.restartTimeout()
    if (this.vote !== undefined) this.with.soon(this.vote)
  }

  /** Adds the unsent votes to a command. */
  withVotes(command: Schema.Json): Schema.Json {
    const unsent = this.results.entries().filter(([, { isSent }]) => !isSent).take(maxVotesPerCommand).toArray()
    if (this.vote === undefined || unsent.length === 0) return command
    invariant(isObject(command), "a batch is not an object")
    for (const [, result] of unsent) result.isSent = true
    return {
      ...command,
      votes: { node: this.with.self, digests: unsent.map(([batch, { digest }]) => [batch, digest]) },
    }
  }

  /** Call it if a command may have been lost. */
  voteAgain(): void {
    for (const result of this.results.values()) result.isSent = false
  }

  /** Counts the votes in a decided command. Throws if a majority has another result than this replica. */
  count(command: unknown, slot: Slot): void {
    const found = Predicate.hasProperty(command, "votes") ? Option.getOrUndefined(decodeVotes(command)) : undefined
    if (found === undefined) return
    for (const [batch, given] of found.votes.digests) {
      const own = this.results.get(batch)
      if (batch <= this.settled || own?.isConfirmed === true) continue
      const digest = given === own?.byTags ? own.digest : given
      const tally = this.tallies.get(batch) ?? new Map<NodeId, number>()
      this.tallies.set(batch, tally.set(found.votes.node, digest))
      const voters = tally.keys().filter((node) => tally.get(node) === digest).toArray()
      if (!this.with.witnesses.isMajority(voters.length)) continue
      if (own?.digest !== digest) throw this.outvoted(voters, own === undefined ? `before ${slot}` : `${own.slot}`)
      own.isConfirmed = true
    }
    this.advance()
  }

  /** Passes a response on once the present state counts. Responses keep their order, except for a status. */
  hold(response: Response, respond: Respond): void {
    if (response._tag === "Status" || this.results.size + this.held.length === 0) return respond(response)
    if (this.isStalled) return withhold(response, respond)
    this.held.push({ batch: this.evaluated, response, respond })
  }

  /** Ends all waiting requests as unknown. If a snapshot has replaced the state, forgets the results before it. */
  forget(): void {
    if (this.results.size > 0) this.stall()
    const { batches } = this.with.machine
    if (batches <= this.evaluated) return
    this.results.clear()
    this.settle(this.evaluated = batches)
  }

  private advance(): void {
    let last: number | undefined
    for (const [batch, { isConfirmed }] of this.results) {
      if (!isConfirmed) break
      this.results.delete(last = batch)
    }
    if (last !== undefined) this.settle(last)
  }

  private settle(batch: number): void {
    this.settled = batch
    this.isStalled = false
    for (const tallied of this.tallies.keys()) if (tallied <= batch) this.tallies.delete(tallied)
    this.restartTimeout()
    const [open = Infinity] = this.results.keys()
    // A response may cause another one at once, which then joins this loop.
    let count = 0
    for (let next; (next = this.held[count]) !== undefined && next.batch < open; count++) next.respond(next.response)
    this.held.splice(0, count)
  }

  private restartTimeout(): void {
    this.cancelStall()
    if (this.results.size === 0) return void this.hasResults.closeUnsafe()
    this.hasResults.openUnsafe()
    this.cancelStall = this.with.timers.after(stallMs, () => this.stall())
  }

  private stall(): void {
    this.cancelStall()
    this.isStalled = true
    for (const { respond, response } of this.held.splice(0)) withhold(response, respond)
    this.with.watches.dismiss(stalled)
  }

  private hasVotedAgainst(node: NodeId): boolean {
    return this.tallies.entries().some(([batch, tally]) =>
      tally.has(node) && tally.get(node) !== this.results.get(batch)?.digest
    )
  }

  private outvoted(voters: ReadonlyArray<NodeId>, slot: string): UnsupportedEntry {
    const { self, witnesses } = this.with
    const error = new UnsupportedEntry({
      problem: `${self} differs from the majority (${voters.toSorted().join(", ")}) in the results of slot ${slot}`,
      cure: `its handlers have changed, or use Date.now, Math.random or other outside state. ${cureOfMinority(self)}`,
    })
    witnesses.recant(error.message)
    return error
  }
}

/** Responds without showing a result. A watch gets nothing, since it is about to be dismissed. */
const withhold = (response: Response, respond: Respond): void => {
  if (response._tag === "Changed" || response._tag === "Watching") return
  respond(response._tag === "Answered" ? Unknown({ id: response.id, why: stalled }) : response)
}
