/**
 * Replaces some of the rules of a protocol.
 *
 * @module
 */

/** Takes the rules as they are, and returns those that differ. */
export type RuleChange<Rules> = (original: Rules) => Partial<Rules>

/** The rules after the change. Throws if it names an unknown rule: the compiler overlooks that in a function's result. */
export const changeRules = <Rules extends object>(
  protocol: string,
  original: Rules,
  change?: RuleChange<Rules>,
): Rules => {
  const changed = change?.(original) ?? {}
  const unknown = Object.keys(changed).find((rule) => !Object.hasOwn(original, rule))
  if (unknown === undefined) return { ...original, ...changed }
  const known = Object.entries(original).flatMap(([rule, value]) => typeof value === "function" ? [rule] : [])
  throw new TypeError(`${protocol} has no rule "${unknown}" to change: choose one of ${known.toSorted().join(", ")}`)
}
