/**
 * Makes each bundle take effect at most once. A session does that for a call that has run. But a call that was refused
 * leaves no trace there, and a faulty primary could order it again after its client has heard that nothing was done.
 *
 * @module
 */
import type { Work } from "../../machine/snapshot/Work.ts"
import type { StateMachine, StateMachineImage } from "../../machine/StateMachine.ts"

type Image = NonNullable<StateMachineImage["signers"]>

/** The number of each client's latest bundle. It is kept at least as long as the client's sessions. */
export class Signers {
  /** The least recently used first. */
  private latest = new Map<string, { readonly number: number; readonly usedMs: number }>()

  /** Whether a bundle can no longer take effect. */
  isSpent({ number, signer }: { readonly signer: string; readonly number: number }): boolean {
    return number <= (this.latest.get(signer)?.number ?? -1)
  }

  spend(signer: string, number: number, nowMs: number): void {
    this.latest.delete(signer)
    this.latest.set(signer, { number, usedMs: nowMs })
  }

  /** Forgets the clients that have been silent since this time. */
  expire(sinceMs: number): void {
    for (const [signer, { usedMs }] of this.latest) {
      if (usedMs > sinceMs) return
      this.latest.delete(signer)
    }
  }

  get image(): Image {
    return Array.from(this.latest, ([signer, { number, usedMs }]) => [signer, number, usedMs])
  }

  restore(image: Image = []): void {
    this.latest = new Map(image.map(([signer, number, usedMs]) => [signer, { number, usedMs }]))
  }
}

/** A state machine whose snapshots hold these signers too. */
export const keeping = (Machine: typeof StateMachine, signers: Signers): typeof StateMachine =>
  class extends Machine {
    override get image(): StateMachineImage {
      return { ...super.image, signers: signers.image }
    }

    override *restoring(image: StateMachineImage): Work<void> {
      yield* super.restoring(image)
      signers.restore(image.signers)
    }
  }
