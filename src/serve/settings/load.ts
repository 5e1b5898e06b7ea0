/**
 * Reads settings from where they are given: flags, then environment variables, then a file.
 *
 * @module
 */
import { isUtf8 } from "node:buffer"
import { Config, ConfigProvider, Effect, FileSystem, Record, Redacted, Result, Schema, Struct } from "effect"
import * as Toml from "effect/encoding/Toml"
import { problemOf } from "../../internal/files.ts"
import { isOneTypoApart, meantBy, misspells } from "../../internal/options.ts"
import { textsIn } from "../../internal/proc.ts"
import { lineAt, notUtf8, oddCharacterIn, readText, type Text } from "../../internal/text.ts"
import type { Member } from "./Member.ts"
import { quotaWithKeys, type Settings, settings } from "./settings.ts"

// ---------------------------------------------------------------------------------------------------------------------
// The settings file, in TOML.
//
// Its errors name the line and never quote it, since a line may hold a secret.

/** The settings file cannot be read, is not TOML, or contains anything but settings with one value each. */
export class InvalidFile extends Schema.TaggedError<InvalidFile>()("InvalidFile", {
  file: Schema.String,
  problem: Schema.String,
}) {
  override get message(): string {
    return `the settings file ${this.file}: ${this.problem}`
  }
}

/** Explains a line that is not TOML, with the cure. `message` is the parser's, which may quote the line. */
const problemWithLine = (line: string, message: string): string => {
  if (message.startsWith("Cannot redefine")) return "repeats a setting of an earlier line: remove one of the two"
  const quote = /[\u2018-\u201F]/.exec(line)?.[0]
  if (quote !== undefined) return `has a curly quote (${quote}): type a straight one (")`
  const odd = oddCharacterIn(line.replaceAll("\t", " "))
  if (odd !== undefined) return `has ${odd}: replace it by an ordinary space, or remove it`
  return `is not TOML: write one setting per line, with text in quotes, such as node = "a"`
}

const problemWithToml = ({ garbledLine, text }: Text, message: string): string => {
  const [, found] = / at line (\d+), column \d+$/.exec(message) ?? []
  const line = Number(found)
  if (line === garbledLine) return notUtf8(line)
  return `line ${line} ${problemWithLine(text.split("\n")[line - 1] ?? "", message)}`
}

const readSettingsFile: (
  file: string,
) => Effect.Effect<{ readonly [name: string]: unknown }, InvalidFile, FileSystem.FileSystem> = Effect.fnUntraced(
  function* (file) {
    const invalid = (problem: string) => new InvalidFile({ file, problem })
    const read = yield* Effect.mapError(readText(file), (error) => invalid(problemOf(error)))
    const { garbledLine, text } = read
    const parsed = Toml.parse(text)
    if (Result.isFailure(parsed)) return yield* invalid(problemWithToml(read, parsed.failure.message))
    const given = parsed.success
    if (garbledLine !== undefined && JSON.stringify(given).includes("\uFFFD")) {
      return yield* invalid(notUtf8(garbledLine))
    }
    const lineOf = (key: string) => `line ${lineAt(text, text.indexOf(key))}`
    const unknown = Object.keys(given).find((key) => !Object.hasOwn(settings, key))
    if (unknown !== undefined) {
      const known = Object.keys(settings).join(", ")
      return yield* invalid(`${lineOf(unknown)} is not a setting; the settings are ${known}`)
    }
    // Effect would read these as settings that are not given.
    const composed = Object.keys(given).find((key) => typeof given[key] === "object")
    if (composed !== undefined) {
      return yield* invalid(
        `${lineOf(composed)}: "${composed}" must have a single value: write it as one text, in quotes`,
      )
    }
    return given
  },
)

// ---------------------------------------------------------------------------------------------------------------------
// All sources together.

/** The setting's flag, such as `--election-timeout-min`. */
export const flagOf = (name: string): string => name.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)

/** The setting's environment variable, such as `SYNOD_ELECTION_TIMEOUT_MIN`. */
export const variableOf = (name: string): string => `SYNOD_${flagOf(name).replaceAll("-", "_").toUpperCase()}`

/** A setting is missing, or its value cannot be used. */
export class InvalidSetting extends Schema.TaggedError<InvalidSetting>()("InvalidSetting", {
  setting: Schema.String,
  problem: Schema.String,
}) {
  override get message(): string {
    const { problem, setting } = this
    if (!Object.hasOwn(settings, setting)) return problem
    const variable = variableOf(setting)
    return `${problem} (setting "${setting}": --${flagOf(setting)}, ${variable}, or "${setting}" in the file)`
  }
}

const names = Struct.keys(settings)

/** Reads the settings in environment variables. */
const fromEnvironment = Effect.fnUntraced(function* (environment: Sources["environment"]) {
  const given: Array<readonly [name: string, value: string]> = []
  for (const name of names) {
    const variable = variableOf(name)
    const value = environment[variable]
    if (value !== undefined) given.push([name, value])
    // In a file with a byte-order mark, the first variable has a different name. A token could be missing unnoticed.
    const lookalike = Object.keys(environment).find((key) => key !== variable && key.replace(/\W/g, "") === variable)
    const odd = oddCharacterIn(lookalike ?? "")
    if (odd !== undefined) {
      const problem =
        `the environment has ${variable} with ${odd} in its name: remove that character from the file that sets it`
      return yield* new InvalidSetting({ setting: name, problem })
    }
  }
  return Object.fromEntries(given)
})

/** Without these settings, a node lets more in. */
export const guarding: ReadonlySet<string> = new Set<keyof Settings>([
  "token",
  "operatorToken",
  "allowedClients",
  "peerCertificate",
  "peerKey",
  "peerAuthority",
  "peerCertificateName",
  "clientCertificate",
  "clientKey",
  "clientAuthority",
])

/** Variables of clients, which a node may find in its environment too. */
const ofClients = ["nodes", "authority", "keys", "signingKey", "fencingToken"]

/** A variable that is no setting, but seems to stand for one that guards the node and is not given. */
interface Lookalike {
  readonly variable: string
  readonly meant: string
  /** Otherwise it may belong to another program, or to the user's own. */
  readonly isMisspelled: boolean
}

const lookalikesIn = (environment: Sources["environment"], given: Given): ReadonlyArray<Lookalike> => {
  const known = [...names, ...ofClients]
  const variables = new Set(known.map(variableOf))
  return Object.keys(environment).filter((variable) => !variables.has(variable)).flatMap((variable) => {
    const [, prefix = "", rest = ""] = /^(synod|[^_]*)_*(.*)$/is.exec(variable) ?? []
    const meant = isOneTypoApart(prefix.toUpperCase(), "SYNOD") ? meantBy(rest, known) : undefined
    if (meant === undefined || !guarding.has(meant) || given[meant] !== undefined) return []
    const isExtended = variable.startsWith(variableOf(meant))
    return [{
      variable,
      meant,
      isMisspelled: prefix.toUpperCase() === "SYNOD" && misspells(rest, meant) && !isExtended,
    }]
  })
}

const problemWith = ({ meant, variable }: Lookalike): string =>
  `the variable ${variable} is no setting, and "${meant}" is not set`

/** Warnings about variables that may have been meant as settings. */
export const doubtsAbout = ({ environment, file }: Sources, given: Given): ReadonlyArray<string> => {
  const unread = Object.keys(environment).filter((name) => file === undefined && /^SYNOD_CONFIG(_FILE)?$/.test(name))
  return [
    ...lookalikesIn(environment, given).map((one) =>
      `${problemWith(one)}: if you meant that, use ${variableOf(one.meant)}`
    ),
    ...unread.map((name) =>
      `the variable ${name} is no setting: if it names a file of settings, pass that by --config`
    ),
  ]
}

export interface Sources {
  /** The given flags, by name of the setting. */
  readonly flags: { readonly [name: string]: string }
  readonly environment: { readonly [variable: string]: string | undefined }
  /** A TOML file. */
  readonly file?: string | undefined
}

/** Settings by name, before they are checked. */
export interface Given {
  readonly [name: string]: unknown
}

/** Collects the settings from their sources. */
export const gather: (
  sources: Sources,
) => Effect.Effect<Given, InvalidSetting | InvalidFile, FileSystem.FileSystem> = Effect.fnUntraced(
  function* ({ environment, file, flags }) {
    const filed = file === undefined ? {} : yield* readSettingsFile(file)
    const given = { ...filed, ...yield* fromEnvironment(environment), ...flags }
    const misspelled = lookalikesIn(environment, given).find(({ isMisspelled }) => isMisspelled)
    if (misspelled !== undefined) {
      return yield* invalid(misspelled.meant, `${problemWith(misspelled)}: correct its name, or remove it`)
    }
    return given
  },
)

const invalid = (setting: string, problem: string) => new InvalidSetting({ setting, problem })

/** The first setting that is unknown, missing, or not a single value. */
const faultIn = (given: Given): InvalidSetting | undefined => {
  const unknown = Object.keys(given).find((name) => !Object.hasOwn(settings, name))
  if (unknown !== undefined) {
    return invalid(unknown, `there is no setting "${unknown}": use ${names.join(", ")}`)
  }
  // Effect would read these as settings that are not given.
  const composed = names.find((name) => typeof given[name] === "object" || typeof given[name] === "function")
  if (composed !== undefined) {
    return invalid(composed, `"${composed}" must be one text or number, as in a settings file`)
  }
  const isNeeded = (name: keyof Settings) =>
    name === "members"
      ? given.join === undefined
      : name === "secret"
      ? (given.privateKey ?? given.publicKeys) === undefined
      : settings[name].otherwise === ""
  const missing = names.find((name) => given[name] === undefined && isNeeded(name))
  if (missing !== undefined) {
    const { what } = settings[missing]
    const hint = missing === "secret" && given.protocol !== undefined
      ? '. A protocol such as pbft needs "privateKey" and "publicKeys" instead: make them with synod keys'
      : ""
    return invalid(missing, `"${missing}" is not set: ${what.charAt(0).toLowerCase()}${what.slice(1)}${hint}`)
  }
  // Effect treats an empty value as missing, so a node with an empty token would serve everybody.
  const empty = names.find((name) => given[name] === "")
  if (empty !== undefined) return invalid(empty, `"${empty}" is empty: set it, or remove the line`)
  // So would one with `token: process.env.TOKEN`, if that variable is not set.
  const unset = names.find((name) => Object.hasOwn(given, name) && given[name] === undefined)
  if (unset !== undefined) return invalid(unset, `"${unset}" is undefined: set it, or leave it out`)
}

/** Checks the settings. The error names the first one that is missing or wrong, with all ways to set it. */
export const parse: (values: Given) => Effect.Effect<Settings, InvalidSetting> = Effect.fnUntraced(
  function* (values) {
    const given = Record.map(values, (value) => Redacted.isRedacted(value) ? Redacted.value(value) : value)
    const provider = ConfigProvider.fromUnknown(
      given.privateKey === undefined ? given : { quota: quotaWithKeys, ...given },
    )
    const fault = faultIn(given)
    if (fault !== undefined) return yield* fault
    const read = <Name extends keyof Settings>(name: Name): Effect.Effect<Settings[Name], InvalidSetting> =>
      Effect.mapError(Config.nested(settings[name].config, name).parse(provider), ({ cause }) => {
        const odd = oddCharacterIn(String(given[name]))
        const hint = odd === undefined ? "" : `; it contains ${odd}: type it again without that character`
        return invalid(name, cause.message.replace(/\n\s+at .*/s, "") + hint)
      })
    // `read` gives each name the type of its own value, which `Record.map` cannot express.
    return (yield* Effect.all(Record.map(settings, (_, name) => read(name)))) as Settings
  },
)

/** Collects the settings and checks them. */
export const load = (sources: Sources): Effect.Effect<Settings, InvalidSetting | InvalidFile, FileSystem.FileSystem> =>
  Effect.flatMap(gather(sources), parse)

export const selfOf = ({ members, node }: Settings): Effect.Effect<Member, InvalidSetting> => {
  const self = members.find(({ id }) => id === node)
  if (self !== undefined) return Effect.succeed(self)
  return invalid("members", `node "${node}" is not among ${members.map(({ id }) => id).join(", ")}`)
}

// ---------------------------------------------------------------------------------------------------------------------
// Refuses environment variables that are not in UTF-8. Deno 2.9.6 drops them silently, so a node could serve clients
// without the token that it was given.

/** A variable of this program is not in UTF-8. */
export class NotUtf8 extends Schema.TaggedError<NotUtf8>()("NotUtf8", { variable: Schema.String }) {
  override get message(): string {
    return `the environment variable ${this.variable} is not in UTF-8 but in another encoding, perhaps Windows-1252: ` +
      "save the file that sets it as UTF-8"
  }
}

/** Linux shows the raw variables here, each followed by a zero byte (proc(5)). Other systems have no such file. */
const raw = "/proc/self/environ"

/** The first of this program's variables that is not UTF-8. */
export const garbledIn = (environ: Uint8Array): string | undefined => {
  for (const entry of textsIn(environ)) {
    const [name = ""] = new TextDecoder().decode(entry).split("=")
    if (name.startsWith("SYNOD_") && !isUtf8(entry)) return name
  }
}

/** Fails if a variable of this program is not UTF-8. */
export const checkEnvironment: Effect.Effect<void, NotUtf8, FileSystem.FileSystem> = Effect.gen(function* () {
  const { readFile } = yield* FileSystem.FileSystem
  const variable = garbledIn(yield* Effect.orElseSucceed(readFile(raw), () => new Uint8Array()))
  if (variable !== undefined) return yield* new NotUtf8({ variable })
})
