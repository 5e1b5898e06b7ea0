/**
 * Keeps the token of a client's user current. It decides when to ask the program for one, and notices a change of user.
 *
 * At most one fetch counts at a time, and all who need a token wait for it. Timers only renew early: whether a token is
 * still usable is decided when it is needed, so a late timer or a device that has slept does no harm.
 *
 * @module
 */
import { type Claims, claimsOf } from "./claims.ts"

/**
 * Returns the token of the signed-in user, or `null` if nobody is signed in. With `fresh`, it should not return a cached
 * one. If it throws, the client asks again later, and its requests wait.
 */
export type GetToken = (
  options: { readonly fresh: boolean },
) => string | null | undefined | PromiseLike<string | null | undefined>

/** A token, or the lack of one. */
export interface Token {
  /** What a request must carry. It is empty if nobody is signed in. */
  readonly headers: { readonly [name: string]: string }
  /** The number of its user. It rises with each change of user, and stays the same through renewals. */
  readonly identity: number
}

/** The user who was signed in when a call was made. The first token after each `refresh` says who that is. */
export interface Owner {
  /** It is `undefined` until that token has come, and `null` if it will not come. */
  user: string | null | undefined
}

export interface TokenClock {
  /** Starts a timer, and returns a function that cancels it. */
  readonly after: (delayMs: number, run: () => void) => () => void
  /** It must go on while the device sleeps, as `Date.now` does. It may be wrong. */
  readonly nowMs: () => number
  /** Puts off the use of a token that came without a promise. Default: it is used at once. */
  readonly defer?: ((run: () => void) => void) | undefined
}

type Listener = (token: Token, isNewUser: boolean) => void
type Receiver = (token: Token | undefined) => void

interface Held extends Token {
  readonly text: string | undefined
  readonly user: string
  renewAtMs: number
  /** From then on, requests wait for the next token. */
  staleAtMs: number
  /** Until then, its refusal is believed, because it was fetched to answer one. */
  finalUntilMs: number
}

interface Waiter {
  /** Without one, it takes the token of any user. */
  readonly owner: Owner | undefined
  readonly refused?: Token
  readonly receive: Receiver
}

/** A token is renewed when a third of its life is left, but no sooner than this before its end. */
const maxMarginMs = 300_000

/** A fetch that takes longer counts as failed. */
const fetchTimeoutMs = 10_000

/** The pauses between fetches that fail, or bring nothing new. */
const pauseMs = { first: 500, longest: 15_000 }

/** If a token is refused this soon after it has replaced a refused one, another would not help. */
const finalForMs = 10_000

/** `setTimeout` treats a longer delay as 0. */
const maxDelayMs = 2 ** 31 - 1

const isText = (result: unknown): result is string | null | undefined =>
  typeof result === "string" || result === null || result === undefined

const isOpaque = (text: string | undefined): boolean => text !== undefined && claimsOf(text).user === undefined

/** When to renew a token. Only a cached one may be old, and only for its age is the device's clock believed. */
const scheduleOf = ({ life }: Claims, nowMs: number, isFresh: boolean): Pick<Held, "renewAtMs" | "staleAtMs"> => {
  if (life === undefined) return { renewAtMs: Infinity, staleAtMs: Infinity }
  const lifetimeMs = life.untilMs - life.fromMs
  const marginMs = Math.min(lifetimeMs / 3, maxMarginMs)
  const endMs = (isFresh ? nowMs : Math.min(nowMs, life.fromMs)) + lifetimeMs
  const soonestMs = isFresh ? nowMs + pauseMs.first : nowMs
  return { renewAtMs: Math.max(soonestMs, endMs - marginMs), staleAtMs: Math.max(soonestMs, endMs - marginMs / 2) }
}

/** The tokens of one client. */
export class Tokens {
  /** Why requests wait for a token, if the latest fetch has failed. */
  problem: string | undefined
  /** The `problem`, while any request waits. */
  stall: string | undefined
  private held: Held | undefined
  private present: Owner = { user: undefined }
  /** The owner for whom it has first asked for a token. */
  private first: Owner | undefined
  /** The fetch under way. The token of any other is not used. */
  private fetching: object | undefined
  private pausedUntilMs = -Infinity
  private nextPauseMs = pauseMs.first
  /** Of the timeout of a fetch, or else of the next fetch. */
  private cancelTimer: () => void = () => {}
  private isClosed = false
  private readonly waiters = new Set<Waiter>()
  private readonly listeners = new Set<Listener>()
  private readonly getToken: GetToken
  private readonly clock: TokenClock
  private readonly onStall: (stall: string | undefined) => void

  /** `onStall` hears of each change of `stall`. */
  constructor(getToken: GetToken, clock: TokenClock, onStall: (stall: string | undefined) => void) {
    this.getToken = getToken
    this.clock = clock
    this.onStall = onStall
  }

  /** The owner of a call that is made now. */
  owner(): Owner {
    const { present } = this
    if (this.isInDoubt) this.fetchIfIdle()
    return present
  }

  /** Whether another user is known to have come after this owner. */
  isFormer({ user }: Owner): boolean {
    return user === null || (user !== undefined && !this.isInDoubt && user !== this.present.user)
  }

  /**
   * Gives a usable token, at once if there is one. For an owner, it gives that user's, or `undefined` if the user has changed.
   * Returns a function that cancels.
   */
  get(receive: Receiver, owner?: Owner): () => void {
    const token = this.usable
    if (token === undefined || (owner !== undefined && owner.user === undefined)) return this.wait({ owner, receive })
    receive(owner === undefined || owner.user === token.user ? token : undefined)
    return () => {}
  }

  /** Gives another token of the same user in place of a refused one, or `undefined` if the refusal stands. */
  replace(refused: Token, receive: Receiver): () => void {
    const { held } = this
    const { identity } = refused
    if (held === undefined || held !== refused) {
      return this.get((token) => receive(token?.identity === identity ? token : undefined))
    }
    if (this.isInDoubt || this.clock.nowMs() >= held.finalUntilMs) {
      return this.wait({ owner: { user: held.user }, refused, receive })
    }
    receive(undefined)
    return () => {}
  }

  /** Fetches a token at once, because somebody may have signed in or out. Later requests wait for it. */
  refresh(): void {
    if (this.isInDoubt && this.fetching === undefined) this.present.user = null
    this.present = { user: undefined }
    this.nextPauseMs = pauseMs.first
    this.fetch()
  }

  /** Reports each token that differs from the last, until the returned function is called. */
  subscribe(listener: Listener): () => void {
    this.listeners.add(listener)
    return () => this.listeners.delete(listener)
  }

  /** Stops its timer. From then on, nobody gets an answer. */
  close(): void {
    this.isClosed = true
    this.held = this.fetching = undefined
    this.cancelTimer()
    this.waiters.clear()
  }

  /** Whether no token has come since the start, or since the program has said that the user may have changed. */
  private get isInDoubt(): boolean {
    return this.present.user === undefined
  }

  private get usable(): Held | undefined {
    const { held } = this
    return held === undefined || this.isInDoubt || this.clock.nowMs() >= held.staleAtMs ? undefined : held
  }

  private wait(waiter: Waiter): () => void {
    this.waiters.add(waiter)
    if (waiter.refused !== undefined || this.usable === undefined) this.fetchIfIdle()
    this.noteStall()
    return () => void (this.waiters.delete(waiter) && this.noteStall())
  }

  private noteStall(): void {
    const stall = this.waiters.size > 0 ? this.problem : undefined
    if (stall === this.stall) return
    this.stall = stall
    this.onStall(stall)
  }

  private fetchIfIdle(): void {
    if (this.fetching === undefined && this.clock.nowMs() >= this.pausedUntilMs) this.fetch()
  }

  private fetch(): void {
    if (this.isClosed) return
    const fresh = this.held !== undefined && !this.isInDoubt
    const own = this.fetching = {}
    const owner = this.present
    this.first ??= owner
    const take = (text: unknown) => this.fetching === own ? this.take(text, fresh) : this.identify(owner, text)
    const fail = (error: unknown) =>
      this.fetching === own ? this.fail(`has failed: ${error}`) : this.identify(owner, { error })
    this.setTimer(fetchTimeoutMs, () => this.fail(`has not returned within ${fetchTimeoutMs} ms`))
    let result: ReturnType<GetToken>
    try {
      result = this.getToken({ fresh })
    } catch (error) {
      return void fail(error)
    }
    if (typeof result === "object" && result !== null) Promise.resolve(result).then(take, fail)
    else if (this.clock.defer !== undefined) this.clock.defer(() => take(result))
    else take(result)
  }

  /** A failure says nothing about the user: the network may be down, as just after a device has woken. */
  private fail(fault: string): void {
    this.fetching = undefined
    this.problem = `the function that returns the user's token ${fault}`
    this.pausedUntilMs = this.pause()
    this.fetchAt(this.pausedUntilMs)
    this.noteStall()
  }

  private take(result: unknown, isFresh: boolean): void {
    if (!isText(result)) {
      return this.fail(`has returned a value of the type ${typeof result}; return a string, or null`)
    }
    const last = this.held
    const text = result || undefined
    const held = last !== undefined && last.text === text ? this.keep(last) : this.hold(text, isFresh)
    const nowMs = this.clock.nowMs()
    if (this.waiters.values().some(({ refused }) => refused !== undefined)) held.finalUntilMs = nowMs + finalForMs
    this.held = held
    if (this.isInDoubt) this.present.user = held.user
    else if (this.present.user !== held.user) this.present = { user: held.user }
    this.fetching = this.problem = undefined
    this.pausedUntilMs = -Infinity
    this.fetchAt(held.renewAtMs)
    const isNewUser = held.identity !== (last?.identity ?? 0)
    if (held !== last) { for (const listener of [...this.listeners]) listener(held, isNewUser) }
    this.serve([...this.waiters])
    this.noteStall()
  }

  /** A fetch that `refresh` has overtaken still says whose calls were made before that. */
  private identify(owner: Owner, result: unknown): void {
    if (owner === this.present || owner.user !== undefined) return
    owner.user = isText(result) ? this.userOf(result || undefined) : null
    this.serve([...this.waiters].filter((waiter) => waiter.owner === owner))
  }

  /** The provider has no newer token yet, so the node must judge this one. */
  private keep(held: Held): Held {
    if (this.clock.nowMs() < held.renewAtMs) return held
    held.renewAtMs = this.pause()
    held.staleAtMs = Math.max(held.staleAtMs, held.renewAtMs)
    return held
  }

  private hold(text: string | undefined, isFresh: boolean): Held {
    const { held } = this
    const claims = text === undefined ? {} : claimsOf(text)
    // If tokens do not name their user, only the program knows of a change.
    const isRenewal = held !== undefined && !this.isInDoubt && isOpaque(text) && isOpaque(held.text)
    const user = isRenewal ? held.user : this.userOf(text)
    this.nextPauseMs = pauseMs.first
    return {
      ...scheduleOf(claims, this.clock.nowMs(), isFresh),
      text,
      user,
      headers: text === undefined ? {} : { authorization: `Bearer ${text}` },
      identity: this.identityOf(user),
      finalUntilMs: -Infinity,
    }
  }

  /** Even the first token is a new user's, if `refresh` has overtaken the fetch for another. */
  private identityOf(user: string): number {
    const { first, held, present } = this
    if (held !== undefined) return user === held.user ? held.identity : held.identity + 1
    return first === present || first?.user === user ? 0 : 1
  }

  /** A token that does not name its user is that user's name. */
  private userOf(text: string | undefined): string {
    if (text === undefined) return "nobody"
    return text === this.held?.text ? this.held.user : claimsOf(text).user ?? `bearer of ${text}`
  }

  private serve(waiters: ReadonlyArray<Waiter>): void {
    for (const waiter of waiters) {
      // A cached token may be too old to use, and an earlier waiter may have called `refresh`.
      const token = this.usable
      if (token === undefined) return
      const { owner = token, receive, refused } = waiter
      if (owner.user === undefined || !this.waiters.delete(waiter)) continue
      receive(owner.user === token.user && token !== refused ? token : undefined)
    }
  }

  /** When the next pause ends. */
  private pause(): number {
    const lengthMs = this.nextPauseMs
    this.nextPauseMs = Math.min(2 * lengthMs, pauseMs.longest)
    return this.clock.nowMs() + lengthMs
  }

  private fetchAt(atMs: number): void {
    this.cancelTimer()
    if (atMs < Infinity) this.setTimer(Math.max(0, atMs - this.clock.nowMs()), () => this.fetch())
  }

  private setTimer(delayMs: number, run: () => void): void {
    this.cancelTimer()
    this.cancelTimer = this.clock.after(Math.min(delayMs, maxDelayMs), run)
  }
}
