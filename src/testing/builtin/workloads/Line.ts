/**
 * The procedures of locks and elections, against a model of their line. One client makes all claims on a name, so it knows
 * their order.
 *
 * @module
 */
import { Clock, Effect } from "effect"
import type { Claimed, Standing } from "../../../services/claims/Claims.ts"
import type { Stage } from "../../campaign/Subject.ts"
import type { Dice } from "../../faults/Dice.ts"
import type { Calls } from "./Contenders.ts"

/** The procedures that locks and elections share. A claim's owner has the name of the claim. */
export interface ClaimProcedures {
  readonly join: (claimed: Claimed, timeToLiveMs: number) => Calls<Standing>
  readonly keepAlive: (claimed: Claimed) => Calls<Standing>
  readonly giveUp: (claimed: Claimed) => Calls<void>
  readonly holderOf: (name: string) => Calls<{ readonly owner: string; readonly token: number } | null>
}

/** A claim that may still exist. It must until `untilMs`. */
interface Claim {
  readonly timeToLiveMs: number
  untilMs: number
  token?: number
}

/** A lease lasts at least this share of its time, counted from before the call. */
const trustedShare = 0.9

/** The claims on one name. */
export class Line {
  /** In the order of their arrival. */
  readonly #claims = new Map<string, Claim>()
  readonly #steps: Array<string> = []
  readonly #name: string
  readonly #procedures: ClaimProcedures
  readonly #stage: Pick<Stage, "violated">
  #token = -1

  constructor(name: string, procedures: ClaimProcedures, stage: Pick<Stage, "violated">) {
    this.#name = name
    this.#procedures = procedures
    this.#stage = stage
  }

  /** Makes one random call. After a failure the line is unknown, and must be left alone. */
  readonly step: (dice: Dice) => Calls = Effect.fnUntraced({ self: this }, function* (dice) {
    yield* Effect.sleep(dice.oneOf(0, 0, dice.below(300)))
    const id = dice.oneOf("x", "y", "z", "w")
    const [claim, sentMs] = [this.#claims.get(id), yield* Clock.currentTimeMillis]
    if (dice.isDrawn(1 / 5)) return yield* this.#inspect
    if (dice.isDrawn(claim === undefined ? 5 / 6 : claim.untilMs > sentMs ? 1 / 4 : 0)) {
      return yield* this.#join(id, claim ?? { timeToLiveMs: dice.oneOf(100, 400, 1000), untilMs: Infinity }, sentMs)
    }
    const procedure = dice.oneOf<"keepAlive" | "giveUp">("keepAlive", "keepAlive", "giveUp")
    const call: Calls<Standing | void> = this.#procedures[procedure]({ name: this.#name, claim: id })
    const answer = yield* Effect.catchIf(call, ({ _tag }) => _tag === "LeaseLost", () => Effect.succeed(null))
    const nowMs = yield* this.#note(`${procedure} ${id}`, answer)
    if (claim === undefined) return this.#expect(answer === null, `${id} had ended`)
    if (answer === null) this.#expect(claim.untilMs <= nowMs, `the lease of ${id} has not run out`)
    if (answer) this.#stands(id, claim, answer, sentMs, nowMs)
    else this.#claims.delete(id)
  })

  readonly #join = Effect.fnUntraced({ self: this }, function* (id: string, claim: Claim, sentMs: number) {
    const standing = yield* this.#procedures.join({ name: this.#name, claim: id }, claim.timeToLiveMs)
    const nowMs = yield* this.#note(`join ${id} for ${claim.timeToLiveMs} ms`, standing)
    // The claim may have kept its place, or ended and gone to the back.
    if (claim.untilMs <= nowMs) return yield* Effect.fail({ _tag: "PlaceUnknown" })
    this.#claims.set(id, claim)
    this.#stands(id, claim, standing, sentMs, nowMs)
  })

  readonly #inspect = Effect.gen({ self: this }, function* () {
    const holder = yield* this.#procedures.holderOf(this.#name)
    const nowMs = yield* this.#note("the holder", holder)
    const claim = holder === null ? undefined : this.#claims.get(holder.owner)
    this.#hasAhead(holder?.owner, 0, nowMs)
    this.#expect(holder === null || claim !== undefined, "that claim had ended")
    if (holder !== null && claim !== undefined) this.#holds(claim, holder.token)
  })

  #stands(id: string, claim: Claim, { ahead, token }: Standing, sentMs: number, nowMs: number): void {
    claim.untilMs = sentMs + trustedShare * claim.timeToLiveMs
    this.#hasAhead(id, ahead, nowMs)
    this.#expect((ahead === 0) === (token !== null), "the first claim has a token, and no other")
    if (token !== null) this.#holds(claim, token)
  }

  /** Without an id, all claims count. */
  #hasAhead(id: string | undefined, ahead: number, nowMs: number): void {
    const earlier = [...this.#claims].slice(0, id === undefined ? undefined : [...this.#claims.keys()].indexOf(id))
    const alive = earlier.filter(([, { untilMs }]) => untilMs > nowMs).length
    this.#expect(alive <= ahead && ahead <= earlier.length, `${alive} to ${earlier.length} claims come before it`)
    if (ahead === 0) earlier.forEach(([gone]) => this.#claims.delete(gone))
  }

  #holds(claim: Claim, token: number): void {
    if (claim.token === undefined) this.#expect(token > this.#token, `an earlier holder had the token ${this.#token}`)
    else this.#expect(token === claim.token, `that holder had the token ${claim.token}`)
    this.#token = claim.token = token
  }

  /** Returns the time. */
  #note(call: string, answer: unknown): Effect.Effect<number> {
    return Effect.map(Clock.currentTimeMillis, (nowMs) => {
      this.#steps.push(`${call}: ${JSON.stringify(answer) ?? "done"} at ${nowMs} ms`)
      return nowMs
    })
  }

  #expect(holds: boolean, because: string): void {
    if (!holds) this.#stage.violated(`the last answer is wrong, because ${because}: ${this.#steps.join("; ")}`)
  }
}
