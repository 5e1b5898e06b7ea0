/**
 * Signs the responses to bundles, for the clients that wait and for those whose bundle arrives after the log has it.
 *
 * @module
 */
import { Attested, noResponses, statements } from "../../wire/signed.ts"
import type { Opened } from "./Bundles.ts"
import type { NodeKeys } from "./NodeKeys.ts"
import { Recent } from "./Recent.ts"
import type { Signers } from "./Signers.ts"

/** A request for the responses to a bundle. */
export interface Waiter extends Pick<Opened, "key" | "number" | "signer"> {
  readonly id: number
  readonly respond: (response: Attested) => void
}

/** How much of the latest responses to keep, in UTF-16 units. */
const recentLength = 2 ** 22

/** The responses of one replica. */
export class Replies {
  private readonly recent = new Recent<{ readonly number: number; readonly text: string }>(recentLength)
  private readonly waiters = new Map<string, Set<Waiter>>()
  private readonly keys: NodeKeys
  private readonly signers: Signers

  constructor(keys: NodeKeys, signers: Signers) {
    this.keys = keys
    this.signers = signers
  }

  /** Answers a waiter as soon as its bundle is spent. */
  await(waiter: Waiter): void {
    const { signer } = waiter
    if (this.signers.isSpent(waiter)) return this.answer(waiter)
    this.waiters.set(signer, (this.waiters.get(signer) ?? new Set()).add(waiter))
  }

  forget(waiter: Waiter): void {
    const waiters = this.waiters.get(waiter.signer)
    if (waiters?.delete(waiter) === true && waiters.size === 0) this.waiters.delete(waiter.signer)
  }

  /** Takes the responses to a bundle that has been applied. */
  applied({ number, signer }: Opened, text: string = noResponses): void {
    this.recent.set(signer, { number, text }, text.length)
    this.wake(signer)
  }

  /** Call it after a snapshot has replaced the state. */
  restored(): void {
    for (const signer of this.waiters.keys()) this.wake(signer)
  }

  /** Signs responses for a waiter. */
  send(waiter: Waiter, text: string): void {
    const signature = this.keys.sign(statements.answers(waiter, this.keys.digest(text)))
    waiter.respond(Attested({ id: waiter.id, text, signature }))
  }

  private wake(signer: string): void {
    for (const waiter of this.waiters.get(signer) ?? []) {
      if (!this.signers.isSpent(waiter)) continue
      this.forget(waiter)
      this.answer(waiter)
    }
  }

  private answer(waiter: Waiter): void {
    const latest = this.recent.get(waiter.signer)
    this.send(waiter, latest?.number === waiter.number ? latest.text : noResponses)
  }
}
