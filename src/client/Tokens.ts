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

export interface TokenClock {
  /** Starts a timer, and returns a function that cancels it. */
  readonly after: (delayMs: number, run: () => void) => () => void
  /** It must go on while the device sleeps, as `Date.now` does. It may be wrong. */
  readonly nowMs: () => number
}

type Listener = (token: Token, isNewUser: boolean) => void
type Receiver = (token: Token | undefined) => void

interface Held extends Token, Claims {
  readonly text: string | undefined
  renewAtMs: number
  /** From then on, requests wait for the next token. */
  staleAtMs: number
  /** Until then, its refusal is believed, because it was fetched to answer one. */
  finalUntilMs: number
}

interface Waiter {
  /** The user for whom it waits; `undefined` for whoever comes next. */
  readonly identity: number | undefined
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
  private held: Held | undefined
  /** Whether the program has said that the user may have changed, and no token has come since. */
  private isInDoubt = false
  /** The fetch under way. The result of any other is ignored. */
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

  constructor(getToken: GetToken, clock: TokenClock) {
    this.getToken = getToken
    this.clock = clock
  }

  /** Gives a usable token, at once if there is one. Gives `undefined` if the user changes first. Returns a function that cancels. */
  get(receive: Receiver): () => void {
    const held = this.isInDoubt ? undefined : this.held
    if (held === undefined || this.clock.nowMs() >= held.staleAtMs) {
      return this.wait({ identity: held?.identity, receive })
    }
    receive(held)
    return () => {}
  }

  /** Gives another token of the same user in place of a refused one, or `undefined` if the refusal stands. */
  replace(refused: Token, receive: Receiver): () => void {
    const { held } = this
    const { identity } = refused
    if (held === undefined || held !== refused) {
      return this.get((token) => receive(token?.identity === identity ? token : undefined))
    }
    if (this.isInDoubt || this.clock.nowMs() >= held.finalUntilMs) return this.wait({ identity, refused, receive })
    receive(undefined)
    return () => {}
  }

  /** Fetches a token at once, because somebody may have signed in or out. Later requests wait for it. */
  refresh(): void {
    this.isInDoubt = true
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

  private wait(waiter: Waiter): () => void {
    this.waiters.add(waiter)
    if (this.fetching === undefined && this.clock.nowMs() >= this.pausedUntilMs) this.fetch()
    return () => this.waiters.delete(waiter)
  }

  private fetch(): void {
    if (this.isClosed) return
    const fresh = this.held !== undefined && !this.isInDoubt
    const own = this.fetching = {}
    const take = (text: unknown) => this.fetching === own && this.take(text, fresh)
    const fail = (error: unknown) => this.fetching === own && this.fail(`has failed: ${error}`)
    this.setTimer(fetchTimeoutMs, () => this.fail(`has not returned within ${fetchTimeoutMs} ms`))
    let result: ReturnType<GetToken>
    try {
      result = this.getToken({ fresh })
    } catch (error) {
      return void fail(error)
    }
    if (typeof result === "object" && result !== null) Promise.resolve(result).then(take, fail)
    else take(result)
  }

  /** A failure says nothing about the user: the network may be down, as just after a device has woken. */
  private fail(fault: string): void {
    this.fetching = undefined
    this.problem = `the function that returns the user's token ${fault}`
    this.pausedUntilMs = this.pause()
    this.fetchAt(this.pausedUntilMs)
  }

  private take(result: unknown, isFresh: boolean): void {
    if (typeof result !== "string" && result !== null && result !== undefined) {
      return this.fail(`has returned a value of the type ${typeof result}; return a string, or null`)
    }
    const last = this.held
    const text = result || undefined
    const held = last !== undefined && last.text === text ? this.keep(last) : this.hold(text, isFresh)
    const nowMs = this.clock.nowMs()
    if (this.waiters.values().some(({ refused }) => refused !== undefined)) held.finalUntilMs = nowMs + finalForMs
    this.held = held
    this.isInDoubt = false
    this.fetching = this.problem = undefined
    this.pausedUntilMs = -Infinity
    this.fetchAt(held.renewAtMs)
    const isNewUser = last !== undefined && last.identity !== held.identity
    if (held !== last) { for (const listener of [...this.listeners]) listener(held, isNewUser) }
    // A cached token may be too old to use. Then a fresh one is due at once.
    if (nowMs < held.staleAtMs) this.serve(held)
  }

  /** The provider has no newer token yet, so the node must judge this one. */
  private keep(held: Held): Held {
    if (this.clock.nowMs() < held.renewAtMs) return held
    held.renewAtMs = this.pause()
    held.staleAtMs = Math.max(held.staleAtMs, held.renewAtMs)
    return held
  }

  private hold(text: string | undefined, isFresh: boolean): Held {
    const claims = text === undefined ? { user: "nobody" } : claimsOf(text)
    this.nextPauseMs = pauseMs.first
    return {
      ...claims,
      ...scheduleOf(claims, this.clock.nowMs(), isFresh),
      text,
      headers: text === undefined ? {} : { authorization: `Bearer ${text}` },
      identity: this.identityOf(claims),
      finalUntilMs: -Infinity,
    }
  }

  /** If tokens do not name their user, only the program knows of a change. */
  private identityOf({ user }: Claims): number {
    const { held, isInDoubt } = this
    if (held === undefined) return 0
    const isSame = user === held.user && (user !== undefined || !isInDoubt)
    return isSame ? held.identity : held.identity + 1
  }

  private serve(token: Token): void {
    for (const waiter of [...this.waiters]) {
      // One of them may have called `refresh`, and the others must not get a token that it has put in doubt.
      if (this.isInDoubt) return
      if (!this.waiters.delete(waiter)) continue
      const { identity = token.identity, receive, refused } = waiter
      receive(token.identity === identity && token !== refused ? token : undefined)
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
