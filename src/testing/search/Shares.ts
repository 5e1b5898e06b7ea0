/**
 * Shares time among sources of states by how fast each has lately reached new ones. It is stride scheduling
 * (Waldspurger and Weihl 1995).
 *
 * @module
 */

/** The part of the time that is shared equally. A bug may lie where signatures see nothing. */
const equalShare = 1 / 2

/** The half-life of a source's results, in the real time that it takes. */
const halfLifeMs = 10_000

const unused = { pass: 0, states: 0, ms: 1 }

const rateOf = ({ ms, states }: typeof unused): number => (states + 1) / ms

export class Shares<Source> {
  readonly #accounts = new Map<Source, typeof unused>()

  /** The source's time so far, divided by its share. The source with the least goes next. */
  passOf(source: Source): number {
    return (this.#accounts.get(source) ?? unused).pass
  }

  note(source: Source, newStates: number, tookMs: number): void {
    const [{ ms, pass, states }, kept] = [this.#accounts.get(source) ?? unused, 2 ** (-tookMs / halfLifeMs)]
    const account = { pass, states: kept * states + newStates, ms: kept * ms + tookMs }
    const rates = Array.from(this.#accounts.set(source, account).values(), rateOf)
    const meanRate = rates.reduce((sum, rate) => sum + rate) / rates.length
    account.pass += tookMs / (equalShare + (1 - equalShare) * rateOf(account) / meanRate)
  }
}
