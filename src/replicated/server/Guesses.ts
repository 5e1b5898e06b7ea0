/**
 * Slows down attempts to guess a token.
 *
 * @module
 */
import type { Timers } from "../../internal/time/Timers.ts"

/** How many wrong tokens of an address are answered at once. Programs may take a while to learn a new token. */
const mostAtOnce = 10

/** The delay of each further answer. */
const penaltyMs = 1000

/** While this many answers to an address are delayed, the node does not check its tokens. */
const mostWaiting = 32

/** After this time without a wrong token, the mistakes of an address are forgotten. */
const memoryMs = 60_000

/** The most addresses to remember. */
const mostAddresses = 10_000

/** The token of all clients, or that of the operator. */
export type TokenKind = "token" | "operatorToken"

interface Guesser {
  wrong: number
  waiting: number
  latestMs: number
}

/** Counts wrong tokens by address. */
export class Guesses {
  private readonly nowMs: () => number
  private readonly after: Timers["after"]
  private readonly guessers = new Map<string, Guesser>()
  private readonly trusted = { token: new Set<string>(), operatorToken: new Set<string>() }

  constructor(nowMs: () => number, after: Timers["after"]) {
    this.nowMs = nowMs
    this.after = after
  }

  /**
   * Whether to check a token of this address. An address that has shown the right token is always checked, because
   * honest clients may share it with others. That counts for each token by itself, so that clients cannot guess the
   * operator's any faster than strangers can.
   */
  isHeard(address: string, kind: TokenKind = "token"): boolean {
    return (this.guessers.get(address)?.waiting ?? 0) < mostWaiting || this.trusted[kind].has(address)
  }

  /** Notes that the address has shown the right token. */
  right(address: string, kind: TokenKind = "token"): void {
    const trusted = this.trusted[kind]
    if (trusted.has(address)) return
    if (trusted.size >= mostAddresses) trusted.clear()
    trusted.add(address)
  }

  /** Notes that the address has shown a wrong token. Calls `answer` when the client may learn that. */
  wrong(address: string, answer: () => void): void {
    const guesser = this.guesserAt(address)
    if (++guesser.wrong <= mostAtOnce) return answer()
    guesser.waiting++
    this.after(penaltyMs, () => {
      guesser.waiting--
      answer()
    })
  }

  private guesserAt(address: string): Guesser {
    const nowMs = this.nowMs()
    const known = this.guessers.get(address)
    const isRecent = known !== undefined && nowMs - known.latestMs < memoryMs
    const guesser = isRecent ? known : { wrong: 0, waiting: known?.waiting ?? 0, latestMs: nowMs }
    guesser.latestMs = nowMs
    // Moves the address to the end, so that the first one is always the oldest.
    this.guessers.delete(address)
    this.guessers.set(address, guesser)
    for (const oldest of this.guessers.keys()) {
      if (this.guessers.size <= mostAddresses) break
      this.guessers.delete(oldest)
    }
    return guesser
  }
}
