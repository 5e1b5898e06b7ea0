/** The settings of a node. A `Config` does not describe itself, so each is tried with values. */
import { type Config, ConfigProvider, Duration, Effect, Option, Result } from "effect"
import { variableOf } from "../../src/serve/settings/load.ts"

const samples = ["0", "1", "0.5", "1000000", "64Mi", "100ms", "2 seconds", "host", "::1", "host:1", "a=host:1:2"]

const inWords = (value: unknown) => Duration.isDuration(value) ? Duration.format(value) : JSON.stringify(value)

export function* settingsOf(settings: Record<string, { readonly config: Config.Config<unknown> }>): Generator<string> {
  for (const [name, { config }] of Object.entries(settings)) {
    const parse = (given: object) => Effect.runSync(Effect.result(config.parse(ConfigProvider.fromUnknown(given))))
    const [unset, nonsense] = [parse({}), parse({ [name]: "?, !" })]
    yield `${name} is also ${variableOf(name)}`
    if (Result.isFailure(unset)) yield `a node needs ${name}`
    else if (!Option.isOption(unset.success)) yield `${name} defaults to ${inWords(unset.success)}`
    if (Result.isSuccess(nonsense)) {
      yield `${name} takes any text`
      continue
    }
    // The error lists the choices, if the setting has any.
    const choices = nonsense.failure.message.match(/(?<=")[\w-]+(?=" \|)|(?<=(\||Expected) ")[\w-]+/g) ?? []
    for (const value of [...samples, ...choices]) {
      if (Result.isSuccess(parse({ [name]: value }))) yield `${name} takes ${value}`
    }
  }
  yield "a node"
}
