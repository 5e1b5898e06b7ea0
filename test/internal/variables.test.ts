/** What a node says about a variable that its program lacks. */
import { Cause, Config, ConfigProvider, Effect } from "effect"
import { expect, it } from "vitest"
import { reasonOf } from "../../src/actors/jobs/reasonOf.ts"
import { messageOf, textOfCause, textOfDefect } from "../../src/internal/messageOf.ts"

const provider = ConfigProvider.fromEnv({ env: { WRONG: "a secret" } })

it.each<readonly [string, Config.Config<unknown>]>([
  ["KEY is not set", Config.String("KEY")],
  ["KEY is not set", Config.Redacted("KEY")],
  ["PORT is not set", Config.Port("PORT")],
  ["MAIL_URL is not set", Config.nested(Config.URL("URL"), "MAIL")],
  ["DEBUG is not set", Config.Boolean("DEBUG")],
  ["WRONG has a wrong value: Expected", Config.Int("WRONG")],
])("At a start, in the log and for a job, it says that %s", (words, config) => {
  const error = Effect.runSync(Effect.flip(config.parse(provider)))
  for (
    const text of [messageOf(error), textOfDefect(error), textOfCause(Cause.die(error)), reasonOf(Cause.fail(error))]
  ) {
    expect(text).toContain(`the environment variable ${words}`)
    expect(text).not.toMatch(/SchemaError|a secret/)
  }
})
