/**
 * The hooks that follow live queries and long lists.
 *
 * @module
 */
"use client"
// @ts-types="@types/react"
import { useCallback, useMemo, useSyncExternalStore } from "react"
import type { FirstPage, Live, Procedure, RowOf, Rows, Snapshot } from "../client/types.ts"
import { procedureOf } from "./arguments.ts"
import { loading, type Shown } from "./Page.ts"
import { useProvided } from "./provider.ts"

/** Pass it in place of a procedure or a payload, and the hook asks nothing. */
export const skip: unique symbol = Symbol("skip")

/** The type of `skip`. */
export type Skip = typeof skip

/** The state of a hook that has got `skip`. */
export interface Skipped {
  readonly status: "skipped"
  readonly data?: undefined
  readonly error?: undefined
}

/** What `useLive` returns. `data` is set if the status is "success", and `error` if it is "failure". */
export type LiveState<A, E = unknown> = (Snapshot<A, E> | Skipped) & {
  /** Whether `data` has the updates of calls that are still under way. */
  readonly isOptimistic: boolean
  /** Asks again after a failure. */
  readonly retry: () => void
}

/** What `useSuspenseLive` returns. */
export interface Loaded<A> {
  readonly data: A
  /** Whether `data` has the updates of calls that are still under way. */
  readonly isOptimistic: boolean
}

/** What the hooks for long lists add. */
interface LoadsMore {
  /** Asks for the next rows. It does nothing if there are none, or while some are on their way. */
  readonly loadMore: () => void
}

/** A procedure without a payload needs no argument. */
type PayloadArgument<Payload, Other = never> = [Payload] extends [void] ? [payload?: Payload | Other]
  : [payload: Payload | Other]

const skipped: Skipped & Pick<Shown, "isOptimistic"> = { status: "skipped" }

/** A query without an answer, as a server sees it. */
const notPreloaded: Shown<never, never> = { ...loading }

const doNothing = (): void => {}

const useShown = <A, E>(live: Live<A, E> | undefined): Shown<A, E> | typeof skipped => {
  const { first, page } = useProvided()
  const subscribe = useCallback(
    (listener: () => void) => live === undefined ? doNothing : page.subscribe(live, first, listener),
    [first, live, page],
  )
  const shown = useSyncExternalStore(
    subscribe,
    () => live === undefined ? skipped : page.get(live, first),
    // A server shares its client among all requests, so it shows only what it has preloaded for this one.
    () => live === undefined ? skipped : first.all.get(live.key) ?? notPreloaded,
  )
  // The page shows only answers to this query, and what updates of it have made of them.
  return shown as Shown<A, E> | typeof skipped
}

const useLiveState = <A, E>(live: Live<A, E> | undefined): LiveState<A, E> => {
  const shown = useShown(live)
  return useMemo(
    () => ({ ...shown, isOptimistic: shown.isOptimistic === true, retry: live?.retry ?? doNothing }),
    [live, shown],
  )
}

const useLoaded = <A, E>(live: Live<A, E>): Loaded<A> => {
  const { first, page } = useProvided()
  const shown = useShown(live)
  // React then renders the fallback on the server, and the component in the browser.
  if (shown === notPreloaded) throw new Error(`the server has no answer to ${live.key}; pass that query to preload`)
  if (shown.status === "failure") throw shown.error
  if (shown.status !== "success") throw page.ready(live, first)
  return useMemo(() => ({ data: shown.data, isOptimistic: shown.isOptimistic === true }), [shown])
}

const useWithLoadMore = <State>(state: State, { loadMore }: LoadsMore = { loadMore: doNothing }): State & LoadsMore =>
  useMemo(() => ({ ...state, loadMore }), [loadMore, state])

/** Follows a read-only procedure. All hooks of a client change together, and show one moment. */
export const useLive = <Payload, A, E>(
  procedure: Procedure<Payload, A, E> | Skip,
  ...[payload]: PayloadArgument<NoInfer<Payload>, Skip>
): LiveState<A, E> =>
  // The payload is missing only if it is `void`.
  useLiveState(
    procedure === skip || payload === skip ? undefined : procedureOf("useLive", procedure).live(payload as Payload),
  )

/** Like `useLive`, but it suspends until the first answer, and throws a failure to the nearest error boundary. */
export const useSuspenseLive = <Payload, A, E>(
  procedure: Procedure<Payload, A, E>,
  ...[payload]: PayloadArgument<NoInfer<Payload>>
): Loaded<A> =>
  // The payload is missing only if it is `void`.
  useLoaded(procedureOf("useSuspenseLive", procedure).live(payload as Payload))

/** Follows a procedure that takes `Table.Paging`, and answers with a `Table.Page`. `limit` rows are loaded at a time. */
export const usePages = <Payload, A, E>(
  procedure: Procedure<Payload, A, E> | Skip,
  payload: FirstPage<NoInfer<Payload>> | Skip,
): LiveState<Rows<RowOf<A>>, E> & LoadsMore => {
  const pages = procedure === skip || payload === skip ? undefined : procedureOf("usePages", procedure).pages(payload)
  return useWithLoadMore(useLiveState(pages), pages)
}

/** Like `usePages`, but it suspends until the first rows, and throws a failure to the nearest error boundary. */
export const useSuspensePages = <Payload, A, E>(
  procedure: Procedure<Payload, A, E>,
  payload: FirstPage<NoInfer<Payload>>,
): Loaded<Rows<RowOf<A>>> & LoadsMore => {
  const pages = procedureOf("useSuspensePages", procedure).pages(payload)
  return useWithLoadMore(useLoaded(pages), pages)
}
