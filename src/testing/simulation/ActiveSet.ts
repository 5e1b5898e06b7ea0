/**
 * The active faults of one kind, which can end in any order.
 *
 * @module
 */

/** A set of active items, oldest first. */
export class ActiveSet<A> {
  #all: ReadonlyArray<{ readonly it: A }> = []
  readonly #changed: (all: ReadonlyArray<A>) => void

  /** `changed` receives all active items whenever the set changes. */
  constructor(changed: (all: ReadonlyArray<A>) => void = () => {}) {
    this.#changed = changed
  }

  /** Adds an item. Returns a function that removes it; calling it again does nothing. */
  begin(it: A): () => void {
    const place = { it }
    this.#become([...this.#all, place])
    return () => {
      if (this.#all.includes(place)) this.#become(this.#all.filter((other) => other !== place))
    }
  }

  /** Removes all items. */
  endAll(): void {
    this.#become([])
  }

  get isAny(): boolean {
    return this.#all.length > 0
  }

  #become(all: ReadonlyArray<{ readonly it: A }>): void {
    this.#all = all
    this.#changed(all.map(({ it }) => it))
  }
}
