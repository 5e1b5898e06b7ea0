/**
 * Runs the model of optimistic updates (`client/optimistic`) on a client with promises, for all components that use that client.
 *
 * @module
 */
import { type Outcome, SynodError } from "../client/errors.ts"
import { Calls } from "../client/optimistic/Calls.ts"
import { type Change, Display, type Update } from "../client/optimistic/Display.ts"
import type { Prepared, Sent } from "../client/internals.ts"
import type { Controls, Live, Snapshot } from "../client/types.ts"
import { violated } from "../internal/invariant.ts"
import { FirstAnswers, type Owners } from "./FirstAnswers.ts"
import type { Preloaded } from "./preload.ts"
import { Suspended } from "./Suspended.ts"

/** A snapshot as the components see it. */
export type Shown<A = unknown, E = unknown> = Snapshot<A, E> & { readonly isOptimistic?: true }

export const loading: Shown<never, never> = { status: "loading" }

/** A query stays this long after its last use. React mounts twice in StrictMode, and not at all while a component is suspended. */
const lingerMs = 1000

const after = (delayMs: number, then: () => void): () => void => {
  const timer = setTimeout(then, delayMs)
  return () => clearTimeout(timer)
}

/** A hidden tab would delay a timer. */
const soon = (then: () => void): () => void => {
  let isWanted = true
  queueMicrotask(() => isWanted && then())
  return () => isWanted = false
}

/** A live query that components use. */
interface Mounted {
  /** The latest snapshot that the display has got. */
  latest: Snapshot<unknown>
  shown: Shown
  /** Resolves when it has an answer. */
  ready: Promise<void> | undefined
  cancelLinger: (() => void) | undefined
  readonly listeners: Set<() => void>
  readonly unmount: () => void
}

/** The live queries and calls of one client. */
export class Page {
  readonly client: Controls
  private readonly mounted = new Map<Live<unknown>, Mounted>()
  private readonly firstAnswers = new WeakMap<Preloaded, FirstAnswers>()
  private readonly owners: Owners = new Map()
  private readonly suspended = new Suspended<Live<unknown>>()
  private readonly display = new Display<Live<unknown>, Snapshot<unknown>>({
    show: (changes) => this.show(changes),
    report: (error) => console.error("An optimistic update has thrown, and is left out.", error),
  })
  /** The client gives the outcome of a call only when its live queries are current, or says that they are not. */
  private readonly calls = new Calls(this.display, { after, whenCurrent: (_, then) => soon(then) })

  constructor(client: Controls) {
    this.client = client
    client.user.subscribe(() => this.calls.changeUser(() => this.take(this.mounted)))
  }

  firstAnswersOf(preloaded: Preloaded): FirstAnswers {
    const known = this.firstAnswers.get(preloaded)
    if (known !== undefined) return known
    const first = new FirstAnswers(preloaded, this.client.user.get(), this.owners)
    this.firstAnswers.set(preloaded, first)
    return first
  }

  /** What a query shows. It starts nothing, since React may throw the render away. */
  get(live: Live<unknown>, first: FirstAnswers): Shown {
    this.suspended.noteRead(live)
    const shown = this.mounted.get(live)?.shown ?? (this.display.isFree(live) ? live.get() : loading)
    return (shown.status === "loading" ? first.offerTo(this.client.user.get(), live.key) : undefined) ?? shown
  }

  subscribe(live: Live<unknown>, first: FirstAnswers, listener: () => void): () => void {
    const mounted = this.mount(live, first)
    mounted.cancelLinger?.()
    mounted.listeners.add(listener)
    return () => {
      if (mounted.listeners.delete(listener) && mounted.listeners.size === 0) {
        mounted.cancelLinger = after(lingerMs, mounted.unmount)
      }
    }
  }

  /** Runs a query that is loading until it has an answer. It is the same promise until then. */
  ready(live: Live<unknown>, first: FirstAnswers): Promise<void> {
    const mounted = this.mount(live, first)
    return mounted.ready ??= new Promise((resolve) => {
      let isWaiting = true
      const look = () => {
        if (!isWaiting || mounted.shown.status === "loading") return
        isWaiting = false
        mounted.ready = undefined
        onAnswer()
        resolve()
      }
      const onAnswer = this.suspended.hold(live, this.subscribe(live, first, look))
      queueMicrotask(look)
    })
  }

  /** Shows updates at once, and sends a call in its turn. Resolves once the components have been told of its effect. */
  async call<A, E>(
    updates: ReadonlyArray<Update<Live<unknown>, Snapshot<unknown>>>,
    { isOfFormerUser, send }: Prepared<A, E>,
  ): Promise<Outcome<A, E>> {
    const call = this.calls.begin(updates, isOfFormerUser)
    const { outcome, shown } = await new Promise<Sent<A, E>>((resolve) =>
      call.whenDue((isWanted) => resolve(isWanted ? send() : { outcome: notSent() }))
    )
    if (outcome.status !== "success") call.fail()
    else if (shown !== undefined) call.succeedLate(shown)
    else await new Promise<void>(call.succeed)
    return outcome
  }

  private mount(live: Live<unknown>, first: FirstAnswers): Mounted {
    const known = this.mounted.get(live)
    const shown = this.get(live, first)
    if (known?.shown.status !== "loading") first.use(live.key)
    if (known !== undefined) return known
    const leave = this.display.mount(live, shown)
    const unsubscribe = live.subscribe(() => live.get() === this.mounted.get(live)?.latest || this.takeRound())
    const unmount = () => {
      this.mounted.delete(live)
      unsubscribe()
      leave()
    }
    const latest = live.get()
    const mounted: Mounted = { latest, shown, ready: undefined, cancelLinger: undefined, listeners: new Set(), unmount }
    this.mounted.set(live, mounted)
    if (latest !== shown && latest.status !== "loading") this.display.answer(live, latest)
    return mounted
  }

  /** When the first listener of a round runs, all queries have their new answers. */
  private takeRound(): void {
    this.take([...this.mounted].filter(([live, { latest }]) => live.get() !== latest))
  }

  private take(queries: Iterable<readonly [Live<unknown>, Mounted]>): void {
    for (const [live, mounted] of queries) {
      mounted.latest = live.get()
      this.display.answer(live, mounted.latest)
    }
    this.display.show()
  }

  /** No listener runs before all queries have changed. */
  private show(changes: ReadonlyArray<Change<Live<unknown>, Snapshot<unknown>>>): void {
    const listeners = changes.flatMap(({ answer, isOptimistic, query }) => {
      const mounted = this.mounted.get(query) ?? violated("a query is on display, but no component uses it")
      mounted.shown = isOptimistic && answer.status === "success" ? { ...answer, isOptimistic } : answer
      return [...mounted.listeners]
    })
    for (const listener of listeners) listener()
  }
}

const notSent = (): Outcome<never, never> => ({
  status: "failure",
  error: new SynodError("UserChanged", "the call was not sent, since the user has changed"),
})

const pages = new WeakMap<Controls, Page>()

/** A page lives as long as its client. So no provider opens or closes anything, however often React mounts it. */
export const pageOf = (client: Controls): Page => {
  const page = pages.get(client) ?? new Page(client)
  pages.set(client, page)
  return page
}
