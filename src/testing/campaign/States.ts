/**
 * The abstract states that a day reaches. One of them is a kind of message that arrives, with the signature of its
 * receiver's state beside that of its sender.
 *
 * @module
 */
import type { Address } from "../../model/Address.ts"
import type { TraceEvent } from "../../model/Trace.ts"
import { foldValue } from "../search/Digest.ts"
import { signatureOf, type Summary, summaryOf } from "../search/signature.ts"
import { kindOf } from "../simulation/TriggeredFault.ts"

const keyOf = ({ instance, node, role }: Address): string => `${node} ${role} ${instance}`

export class States {
  /** When each signature was first reached, in milliseconds since the faults began. */
  readonly reached = new Map<number, number>()
  readonly #latest = new Map<string, { readonly state: object; summary?: Summary }>()
  /** Until the faults begin, nothing is counted. */
  #elapsedMs: (() => number) | undefined

  begin(elapsedMs: () => number): void {
    this.#elapsedMs = elapsedMs
  }

  readonly observe = (event: TraceEvent): void => {
    if (event._tag === "Changed") this.#latest.set(keyOf(event.self), { state: event.state })
    if (event._tag !== "Received" || event.from.node === event.to.node || this.#elapsedMs === undefined) return
    const [receiver, sender] = [this.#summaryOf(event.to), this.#summaryOf(event.from)]
    if (receiver === undefined) return
    const signature = foldValue(signatureOf(receiver, sender ?? receiver), kindOf(event.message))
    if (!this.reached.has(signature)) this.reached.set(signature, this.#elapsedMs())
  }

  #summaryOf(address: Address): Summary | undefined {
    const latest = this.#latest.get(keyOf(address))
    return latest && (latest.summary ??= summaryOf(latest.state))
  }
}
