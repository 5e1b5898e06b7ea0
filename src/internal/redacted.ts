import { Redacted } from "effect"

/** Hides a secret that was given as text, so that no log shows it. */
export const redacted = (secret: string | Redacted.Redacted<string>): Redacted.Redacted<string> =>
  typeof secret === "string" ? Redacted.make(secret) : secret
