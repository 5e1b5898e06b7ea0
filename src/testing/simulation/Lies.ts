/**
 * Changes a message as a faulty node would.
 *
 * @module
 */
import type { Random } from "effect"
import type { NodeId } from "../../model/NodeId.ts"

/** Rebuilds the message with another value in place of this one. */
type Say = (value: unknown) => unknown

interface Leaf {
  readonly value: boolean | number | string
  readonly say: Say
}

/** Keys that hold the kind of a message. With another kind the message would be invalid. */
const isKind = (key: string): boolean => key.startsWith("_")

const leavesOf = (value: unknown, say: Say): ReadonlyArray<Leaf> => {
  if (typeof value === "boolean" || typeof value === "number" || typeof value === "string") return [{ value, say }]
  if (Array.isArray(value)) {
    return value.flatMap((item, index) => leavesOf(item, (other) => say(value.with(index, other))))
  }
  if (typeof value !== "object" || value === null) return []
  return Object.entries(value).filter(([key]) => !isKind(key))
    .flatMap(([key, item]) => leavesOf(item, (other) => say({ ...value, [key]: other })))
}

/** Draws another value of the same kind: another node, a nearby number, or a different string. */
const other = (value: Leaf["value"], nodes: ReadonlyArray<NodeId>, random: Random.Random): Leaf["value"] => {
  if (typeof value === "boolean") return !value
  if (typeof value === "number") {
    const step = 1 + Math.floor(random.nextDoubleUnsafe() * 3)
    return value < step || random.nextDoubleUnsafe() < 0.5 ? value + step : value - step
  }
  const others = nodes.filter((node) => node !== value)
  return others.length < nodes.length
    ? others[Math.floor(random.nextDoubleUnsafe() * others.length)] ?? value
    : `${value}'`
}

/** Changes one value of an encoded message. The result keeps its kind, and usually still matches its Schema. */
export const changed = (message: unknown, nodes: ReadonlyArray<NodeId>, random: Random.Random): unknown => {
  const leaves = leavesOf(message, (value) => value)
  const leaf = leaves[Math.floor(random.nextDoubleUnsafe() * leaves.length)]
  return leaf === undefined ? message : leaf.say(other(leaf.value, nodes, random))
}
