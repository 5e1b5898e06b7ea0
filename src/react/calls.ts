/**
 * The hook that makes calls.
 *
 * @module
 */
"use client"
// @ts-types="@types/react"
import { useCallback, useInsertionEffect, useRef, useState, useSyncExternalStore } from "react"
import type { Outcome, SynodError } from "../client/errors.ts"
import { Kept } from "../client/optimistic/Kept.ts"
import type { Update } from "../client/optimistic/Display.ts"
import { prepare } from "../client/internals.ts"
import { Cell } from "../client/stores.ts"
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
  optimistic?.(new Kept(payload).copy, (query, change) => {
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

/** The calls of one `useCall`. An error belongs to the procedure and the user of its call. */
interface Made<E> {
  readonly pending: number
  readonly failed?:
    | { readonly error: SynodError<E>; readonly procedure: object; readonly isOfFormerUser: () => boolean }
    | undefined
}

/**
 * Returns a function that calls a procedure, and the state of those calls. Each call resolves with its own outcome, once the
 * live queries show it. A failure does not reject, and a call goes on if its component is gone.
 */
export const useCall = <Payload, A, E>(
  procedure: Procedure<Payload, A, E>,
  options: CallOptions<NoInfer<Payload>> = {},
): readonly [call: (payload: Payload) => Promise<Outcome<A, E>>, state: CallState<E>] => {
  procedureOf("useCall", procedure)
  checkOptions(options)
  const { page } = useProvided()
  const { user } = page.client
  // It renders again when the user changes.
  useSyncExternalStore(user.subscribe, user.get, user.get)
  // React would hold back a change of `useState` until the action of a form has ended.
  const [made] = useState(() => new Cell<Made<E>>({ pending: 0 }))
  const { failed, pending } = useSyncExternalStore(made.subscribe, made.get, made.get)
  const latestOptions = useRef(options)
  useInsertionEffect(() => void (latestOptions.current = options))
  const call = useCallback(async (payload: Payload) => {
    const updates = updatesOf(latestOptions.current, payload)
    const prepared = prepare(procedure, payload)
    made.set({ pending: made.value.pending + 1 })
    const outcome = await page.call(updates, prepared)
    const { isOfFormerUser } = prepared
    const failed = outcome.status === "success" || isOfFormerUser()
      ? made.value.failed
      : { error: outcome.error, procedure, isOfFormerUser }
    made.set({ pending: made.value.pending - 1, failed })
    return outcome
  }, [made, page, procedure])
  const error = failed?.procedure === procedure && !failed.isOfFormerUser() ? failed.error : undefined
  return [call, { isPending: pending > 0, error }]
}
