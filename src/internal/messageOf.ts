/** The message of an `Error`. Any other value is converted to a string. */
export const messageOf = (thrown: unknown): string => {
  if (thrown instanceof Error) return thrown.message
  if (typeof thrown !== "object" || thrown === null || typeof thrown.toString === "function") return String(thrown)
  // Vitest copies an error's cause into an object without a prototype.
  return String("message" in thrown ? thrown.message : {})
}
