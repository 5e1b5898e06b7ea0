/**
 * Sites: the local state of a role together with its inbox, the letters on their way to it.
 *
 * A model has far fewer sites than networks: Paxos has 1,300 sites in 330,000 states. So a global state keeps its
 * network split by receiver, and every change of a site is computed once.
 *
 * @module
 */
import { Rows } from "../../internal/rows/Rows.ts"
import type { Network, World } from "./Model.ts"
import { Pairs } from "./Pairs.ts"
import type { Parts } from "./Parts.ts"

/** Stands for no letter. */
export const noLetter = -1

/** The interned sites of one exploration. */
export class Sites {
  /** The local state of each site. */
  readonly locals: Array<number> = []
  /** The inbox of each site. The empty inbox has the id 0. */
  readonly inboxes: Array<number> = []
  private readonly network: Network
  private readonly isTimely: boolean
  private readonly parts: Parts
  /** The letters of each inbox, sorted by queue. */
  private readonly contents = new Rows()
  /** Sites, by local state and inbox. */
  private readonly ids = new Pairs()
  /** Sites with one more letter, by site and letter. */
  private readonly sums = new Pairs()
  /** Inboxes with one more letter, and with one less, by inbox and letter. */
  private readonly longer = new Pairs()
  private readonly shorter = new Pairs()

  constructor({ network, timely = false }: World, parts: Parts) {
    this.network = network
    this.isTimely = timely
    this.parts = parts
    this.inbox([])
  }

  get bytes(): number {
    const { contents, ids, locals, longer, shorter, sums } = this
    return 24 * locals.length + contents.bytes + ids.bytes + sums.bytes + longer.bytes + shorter.bytes
  }

  /** The site with this local state and this inbox. In a timely world, a stopped node has an empty inbox. */
  of(local: number, inbox: number): number {
    const known = this.ids.get(local, inbox)
    if (known >= 0) return known
    if (inbox !== 0 && this.isTimely && this.parts.locals[local]?.down) return this.of(local, 0)
    this.inboxes.push(inbox)
    return this.ids.add(local, inbox, this.locals.push(local) - 1)
  }

  /** The inbox with these letters, sent in this order. */
  inbox(letters: ReadonlyArray<number>): number {
    const sorted = this.sorted(letters)
    return this.contents.intern(new Int32Array(sorted), sorted.length)
  }

  /** The queue in which a letter waits: its link in an ordered network, and otherwise one for all its copies. */
  queue(letter: number): number {
    return this.network === "ordered" ? this.parts.links[letter] ?? 0 : letter
  }

  letters(site: number): Array<number> {
    const { contents } = this
    const inbox = this.inboxes[site] ?? 0
    const letters: Array<number> = []
    for (let i = contents.start(inbox); i < contents.end(inbox); i++) letters.push(contents.ints[i] ?? 0)
    return letters
  }

  /** The letters of all these sites. */
  allLetters(sites: Iterable<number>): ReadonlyArray<number> {
    return this.sorted(Array.from(sites).flatMap((site) => this.letters(site)))
  }

  /** The letters that can be received next: the first of each queue. */
  receivable(site: number): ReadonlyArray<number> {
    return this.letters(site).filter((letter, i, all) => i === 0 || this.queue(letter) !== this.queue(all[i - 1] ?? 0))
  }

  /**
   * The letters behind the first of their queue, each with how many are ahead of it. Of equal neighbours it lists only
   * the first, since it makes no difference which of them is lost.
   */
  behind(site: number): ReadonlyArray<{ readonly letter: number; readonly ahead: number }> {
    return this.letters(site).flatMap((letter, i, all) => {
      const ahead = i - this.front(all, letter)
      return ahead === 0 || all[i - 1] === letter ? [] : { letter, ahead }
    })
  }

  /** The site with another local state. */
  with(site: number, local: number): number {
    return this.locals[site] === local ? site : this.of(local, this.inboxes[site] ?? 0)
  }

  /** The site after this letter was sent to it. */
  plus(site: number, letter: number): number {
    const known = this.sums.get(site, letter)
    return known >= 0 ? known : this.sums.add(site, letter, this.add(site, letter))
  }

  /** The site without this letter, which has this many others ahead of it in its queue. */
  minus(site: number, letter: number, ahead = 0): number {
    if (letter === noLetter) return site
    if (ahead > 0) {
      const letters = this.letters(site)
      return this.of(this.locals[site] ?? 0, this.inbox(letters.toSpliced(this.front(letters, letter) + ahead, 1)))
    }
    return this.edit(this.shorter, site, letter, (letters) => letters.toSpliced(letters.indexOf(letter), 1))
  }

  /** The index at which the queue of this letter begins. */
  private front(letters: ReadonlyArray<number>, letter: number): number {
    return letters.findIndex((other) => this.queue(other) === this.queue(letter))
  }

  private add(site: number, letter: number): number {
    const isSet = this.network === "set"
    return this.edit(this.longer, site, letter, (all) => isSet && all.includes(letter) ? all : [...all, letter])
  }

  private edit(
    results: Pairs,
    site: number,
    letter: number,
    change: (letters: Array<number>) => Array<number>,
  ): number {
    const inbox = this.inboxes[site] ?? 0
    const known = results.get(inbox, letter)
    const next = known >= 0 ? known : results.add(inbox, letter, this.inbox(change(this.letters(site))))
    return this.of(this.locals[site] ?? 0, next)
  }

  private sorted(letters: ReadonlyArray<number>): ReadonlyArray<number> {
    return letters.toSorted((a, b) => this.queue(a) - this.queue(b))
  }
}
