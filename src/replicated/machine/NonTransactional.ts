/**
 * The annotation of procedures that take no part in transactions.
 *
 * @module
 */
import { Context } from "effect"

/**
 * Marks a procedure that clients call at once even within `Transaction.run`, and that no rollback undoes. Use it where the
 * caller acts on the answer outside the cluster, or waits for others to react, as with leases. Default: false.
 */
export const NonTransactional: Context.Reference<boolean> = Context.Reference(
  "@synod/synod/replicated/NonTransactional",
  { defaultValue: () => false },
)
