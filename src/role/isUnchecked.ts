/**
 * Reads a role's option `unchecked`, which also has the deprecated name `vouched`.
 *
 * @module
 */

/** Whether a node may skip its checks of a role. If the two names disagree, as in a changed copy of a role, it checks. */
export const isUnchecked = (
  { unchecked, vouched }: { readonly unchecked?: boolean; readonly vouched?: boolean },
): boolean => (unchecked ?? vouched) === true && vouched !== false
