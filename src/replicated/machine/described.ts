/**
 * Puts the defect of a handler into words.
 *
 * @module
 */
import { Formatter } from "effect"

const noService =
  `handlers have none of their node's services; let a middleware provide it, and give it a Schema in "provided"`

/** The message of a defect, with the cure if there is a usual one. */
export const described = (defect: unknown): string => {
  if (!(defect instanceof Error)) return Formatter.format(defect)
  return defect.message.startsWith("Service not found") ? `${defect.message}; ${noService}` : defect.message
}
