/**
 * Words the errors of Effect's `Config`, whose own text is `ConfigError(SchemaError(Expected string at ["NAME"]))`.
 *
 * @module
 */
import { type Config, Predicate, SchemaIssue } from "effect"

const isConfigError = (thrown: unknown): thrown is Config.ConfigError => Predicate.isTagged(thrown, "ConfigError")

const problemAt = (path: ReadonlyArray<PropertyKey>, issue: SchemaIssue.Issue): string | undefined => {
  if (issue._tag === "Pointer") return problemAt([...path, ...issue.path], issue.issue)
  if (issue._tag === "Encoding") return problemAt(path, issue.issue)
  if (issue._tag === "Composite") return problemAt(path, issue.issues[0])
  if (path.length === 0) return undefined
  const variable = `the environment variable ${path.map(String).join("_")}`
  // Every variable is a text, so only a missing one has the wrong type.
  if (issue._tag === "InvalidType" || issue._tag === "MissingKey") return `${variable} is not set`
  const fault = issue._tag === "AnyOf" ? "is not set, or has a wrong value" : "has a wrong value"
  return `${variable} ${fault}: ${SchemaIssue.makeFormatterDefault()(issue)}`
}

/** Names the variable that is missing or wrong, if that is what was thrown. */
export const problemWithVariable = (thrown: unknown): string | undefined =>
  isConfigError(thrown) && Predicate.isTagged(thrown.cause, "SchemaError")
    ? problemAt([], thrown.cause.issue)
    : undefined
