/**
 * The requests that a replica answers itself, without a service. They travel in the envelopes of `envelopes.ts`.
 *
 * @module
 */
import type { Change } from "../../model/Reconfiguration.ts"
import type * as Transactions from "./transactions.ts"

/**
 * `NextPart` is answered with the next part of a round of live answers (`live.ts`). `Barrier` is answered after a complete
 * round that shows all that was acknowledged before.
 */
export type OfFeed = { readonly _tag: "NextPart" | "Barrier" }

/** Gives these live queries and watches the headers of its envelope (`live.ts`). It is answered at once. */
export type Renew = { readonly _tag: "Renew"; readonly requests: ReadonlyArray<number> }

/** A list is answered with a roster, and a change with its progress or a refusal. Both are safe to repeat. */
export type OfMembers =
  | { readonly _tag: "ListMembers"; readonly needsMajority: boolean }
  | { readonly _tag: "ChangeMembers"; readonly change: Change }

/** For an operator. It is answered with the `Directory` of `rows.ts`. */
export type OfServices = { readonly _tag: "ListServices" }

/** These need no session. `Identify` is answered with `Identified`. */
export type TransactionQuery =
  | { readonly _tag: "Identify" | "ListTransactions" }
  | { readonly _tag: "EndTransaction"; readonly end: Transactions.End }

/** These go into the log, and take effect once per session. */
export type TransactionCall =
  | { readonly _tag: "Enlist"; readonly call: Transactions.Call }
  | { readonly _tag: "Order"; readonly addressed: Transactions.Addressed }

export type Control = OfFeed | Renew | OfMembers | OfServices | TransactionQuery | TransactionCall
