/** The message of an `Error`. Any other value is converted to a string. */
export const messageOf = (thrown: unknown): string => thrown instanceof Error ? thrown.message : String(thrown)
