/**
 * The hook that makes calls.
 *
 * @module
 */
"use client"
// @ts-types="@types/react"
import { useCallback, useInsertionEffect, useRef, useState, useSyncExternalStore } from "react"
import type { Outcome, SynodError } from "../client/errors.ts"
import type { Update } from "../client/optimistic/Display.ts"
import type { Live, Procedure, Snapshot } from "../client/types.ts"
import { checkOptions, procedureOf } from "./arguments.ts"
import { useProvided } from "./provider.ts"

/** The options of `useCall`. */
export interface CallOptions<Payload> {
  /**
   * Says how live queries will look after the call. They look so at once, until their answers include the call or it has failed.
   * A function for `update` may run several times. Such calls go out one at a time. Default: the queries wait for their answers.
   */
  readonly optimistic?:
    | ((payload: Payload, update: <A>(query: Live<A>, change: (data: A) => NoInfer<A>) => void) => void)
    | undefined
}

/** The state of the calls of one `useCall`. */
export interface CallState<E = unknown> {
  /** Whether any of them is under way. */
  readonly isPending: boolean
  /** The latest error, until the next call begins. With the code "OutcomeUnknown", the call may have taken effect. */
  readonly error: SynodError<E> | undefined
}

const updatesOf = <Payload>({ optimistic }: CallOptions<Payload>, payload: Payload) => {
  const updates: Array<Update<Live<unknown>, Snapshot<unknown>>> = []
  optimistic?.(payload, (query, change) => {
    if (typeof query?.ready !== "function") {
      throw new TypeError("update needs a live query, such as synod.Room(key).Latest.live(payload)")
    }
    // It gets only answers to this query.
    const changed = change as (data: unknown) => unknown
    const apply = (answer: Snapshot<unknown>) =>
      answer.status === "success" ? { ...answer, data: changed(answer.data) } : answer
    updates.push({ query, apply })
  })
  return updates
}

/** An error belongs to the procedure and the user of its call. */
interface Failed<E> {
  readonly error: SynodError<E>
  readonly procedure: object
  readonly user: number
}

/**
 * Returns a function that calls a procedure, and the state of those calls. Each call resolves with its own outcome, once the
 * live queries show it. A failure does not reject, and a call goes on if its component is gone.
 */
export const useCall = <Payload, A, E>(
  procedure: Procedure<Payload, A, E>,
  options: CallOptions<NoInfer<Payload>> = {},
): readonly [call: (payload: Payload) => Promise<Outcome<A, E>>, state: CallState<E>] => {
  const send = procedureOf("useCall", procedure).try
  checkOptions(options)
  const { page } = useProvided()
  const user = useSyncExternalStore(page.client.user.subscribe, page.client.user.get, page.client.user.get)
  const [pending, setPending] = useState(0)
  const [failed, setFailed] = useState<Failed<E>>()
  const latestOptions = useRef(options)
  useInsertionEffect(() => void (latestOptions.current = options))
  const call = useCallback(async (payload: Payload) => {
    const user = page.client.user.get()
    const updates = updatesOf(latestOptions.current, payload)
    setFailed(undefined)
    setPending((count) => count + 1)
    const outcome = await page.call(updates, () => send(payload))
    if (outcome.status !== "success") setFailed({ error: outcome.error, procedure, user })
    setPending((count) => count - 1)
    return outcome
  }, [page, procedure, send])
  const error = failed?.procedure === procedure && failed.user === user ? failed.error : undefined
  return [call, { isPending: pending > 0, error }]
}
