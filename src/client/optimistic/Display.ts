/**
 * What a page shows of its live queries: the latest answers, with the optimistic updates of pending calls on top.
 *
 * An answer does not say which calls it includes. So once a call is sent, new answers to the queries that it updates are held
 * back. When they are known to include the call, they replace its updates in one step.
 *
 * @module
 */

/** How the answer to a query will look after a call. `apply` may run several times. */
export interface Update<Query, Answer> {
  readonly query: Query
  readonly apply: (answer: Answer) => Answer
}

/** An update whose call is not sent yet, may be part of new answers, or is part of the latest answer. */
export interface Pending<Query, Answer> extends Update<Query, Answer> {
  stage: "unsent" | "sent" | "included"
}

/** What to show for a query. */
export interface Change<Query, Answer> {
  readonly query: Query
  readonly answer: Answer
  /** Whether updates are on top of it. */
  readonly isOptimistic: boolean
}

/** Where a display draws. */
export interface Screen<Query, Answer> {
  /** Shows these together. */
  readonly show: (changes: ReadonlyArray<Change<Query, Answer>>) => void
  /** Reports an update that has thrown, and is left out. */
  readonly report: (error: unknown) => void
}

/** The live queries of one page. */
export class Display<Query, Answer> {
  /** The queries in use, each with the answer below its updates. */
  private readonly answers = new Map<Query, Answer | undefined>()
  /** The answers that are not shown yet. */
  private readonly held = new Map<Query, Answer>()
  /** The oldest first. */
  private readonly updates = new Set<Pending<Query, Answer>>()
  /** Set while all answers are held back, with those who wait for the end of that. */
  private pause: Array<() => void> | undefined
  private isShowDue = false
  private readonly screen: Screen<Query, Answer>

  constructor(screen: Screen<Query, Answer>) {
    this.screen = screen
  }

  /** The queries in use. */
  get queries(): ReadonlySet<Query> {
    return new Set(this.answers.keys())
  }

  /** Adds a query, and returns a function that removes it. `earlier` is what it shows until its first answer. */
  mount(query: Query, earlier?: Answer): () => void {
    this.answers.set(query, earlier)
    return () => {
      this.answers.delete(query)
      this.held.delete(query)
    }
  }

  /** Takes a new answer. Those of one moment arrive in one task, so they are shown after it. */
  answer(query: Query, answer: Answer): void {
    if (!this.answers.has(query)) return
    if (!this.isShowDue) queueMicrotask(() => this.show())
    this.isShowDue = true
    this.held.set(query, answer)
  }

  /** Whether the latest answer to this query could be shown as it is. */
  isFree(query: Query): boolean {
    return this.pause === undefined && !this.updates.values().some((update) => update.query === query)
  }

  /** Forgets all answers and updates, and draws nothing. */
  clear(): void {
    for (const query of this.answers.keys()) this.answers.set(query, undefined)
    this.held.clear()
    this.updates.clear()
  }

  /** Shows updates at once. */
  add(updates: ReadonlyArray<Pending<Query, Answer>>): void {
    for (const update of updates) this.updates.add(update)
    this.show(updates)
  }

  /** Takes back the updates of a call that has failed. */
  remove(updates: ReadonlyArray<Pending<Query, Answer>>): void {
    this.show(updates.filter((update) => this.updates.delete(update)))
  }

  /** Holds back the answers to all queries, so that they stay of one moment with those that a call updates. */
  holdAll(): void {
    this.show()
    this.pause ??= []
  }

  /** Ends `holdAll`. */
  release(): void {
    const waiting = this.pause
    this.pause = undefined
    this.show()
    waiting?.forEach((then) => then())
  }

  /** Calls back once the answers so far are shown, except those that a slow call holds back. */
  whenShown(then: () => void): void {
    if (this.pause !== undefined) return void this.pause.push(then)
    this.show()
    then()
  }

  /** Draws the queries of these updates, and all whose answers need not wait. */
  show(changed: ReadonlyArray<Update<Query, Answer>> = []): void {
    this.isShowDue = false
    const queries = new Set([...changed.map(({ query }) => query), ...this.pause === undefined ? this.advance() : []])
    const changes = [...queries].flatMap((query) => this.changeOf(query))
    if (changes.length > 0) this.screen.show(changes)
  }

  /** Takes the held answers that no sent call holds back, and drops the updates that they include. Returns their queries. */
  private advance(): ReadonlyArray<Query> {
    const updates = [...this.updates]
    const waiting = new Set(updates.filter(({ stage }) => stage === "sent").map(({ query }) => query))
    const answers = [...this.held].filter(([query]) => !waiting.has(query))
    const included = updates.filter(({ query, stage }) => stage === "included" && !waiting.has(query))
    for (const [query, answer] of answers) {
      this.held.delete(query)
      this.answers.set(query, answer)
    }
    for (const update of included) this.updates.delete(update)
    return [...answers.map(([query]) => query), ...included.map(({ query }) => query)]
  }

  private changeOf(query: Query): ReadonlyArray<Change<Query, Answer>> {
    const below = this.answers.get(query)
    if (below === undefined) return []
    const updates = [...this.updates].filter((update) => update.query === query)
    const answer = updates.reduce<Answer>((answer, update) => this.tried(update, answer), below)
    return [{ query, answer, isOptimistic: updates.length > 0 }]
  }

  /** An update may meet an answer that it did not expect, such as one without its row. That must not stop the page. */
  private tried({ apply }: Update<Query, Answer>, answer: Answer): Answer {
    try {
      return apply(answer)
    } catch (error) {
      this.screen.report(error)
      return answer
    }
  }
}
