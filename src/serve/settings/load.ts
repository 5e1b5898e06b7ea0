/**
 * Reads settings from where they are given: flags, then environment variables, then a file.
 *
 * @module
 */
import { ConfigProvider, Effect, type FileSystem, Record, Redacted, Schema, Struct } from "effect"
import { type InvalidFile, readSettings } from "./file.ts"
import type { Member } from "./Member.ts"
import { quotaWithKeys, type Settings, settings } from "./settings.ts"
import { oddCharacterIn } from "../../internal/text.ts"

const words = (name: string) => name.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)

/** The setting's flag, such as `--election-timeout-min`. */
export const flagOf = (name: string): string => words(name)

/** The setting's environment variable, such as `SYNOD_ELECTION_TIMEOUT_MIN`. */
export const variableOf = (name: string): string => `SYNOD_${words(name).replaceAll("-", "_").toUpperCase()}`

/** A setting is missing, or its value cannot be used. */
export class InvalidSetting extends Schema.TaggedError<InvalidSetting>()("InvalidSetting", {
  setting: Schema.String,
  problem: Schema.String,
}) {
  override get message(): string {
    const { problem, setting } = this
    if (!Object.hasOwn(settings, setting)) return problem
    return `${problem} (setting "${setting}": --${flagOf(setting)}, ${
      variableOf(setting)
    }, or "${setting}" in the file)`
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

/** The sources of settings. */
export interface Sources {
  /** The given flags, by name of the setting. */
  readonly flags: { readonly [name: string]: string }
  readonly environment: { readonly [variable: string]: string | undefined }
  /** A TOML file. */
  readonly file?: string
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
    const filed = file === undefined ? {} : yield* readSettings(file)
    return { ...filed, ...yield* fromEnvironment(environment), ...flags }
  },
)

const invalid = (setting: string, problem: string) => new InvalidSetting({ setting, problem })

/** Checks the settings. The error names the first one that is missing or wrong, with all ways to set it. */
export const parse: (values: Given) => Effect.Effect<Settings, InvalidSetting> = Effect.fnUntraced(
  function* (values) {
    const given = Record.map(values, (value) => Redacted.isRedacted(value) ? Redacted.value(value) : value)
    const provider = ConfigProvider.fromUnknown(
      given.privateKey === undefined ? given : { quota: quotaWithKeys, ...given },
    )
    const unknown = Object.keys(given).find((name) => !Object.hasOwn(settings, name))
    if (unknown !== undefined) {
      return yield* invalid(unknown, `there is no setting "${unknown}": use ${names.join(", ")}`)
    }
    // Effect would read these as settings that are not given.
    const composed = names.find((name) => typeof given[name] === "object" || typeof given[name] === "function")
    if (composed !== undefined) {
      return yield* invalid(composed, `"${composed}" must be one text or number, as in a settings file`)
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
      return yield* invalid(missing, `"${missing}" is not set: ${what.charAt(0).toLowerCase()}${what.slice(1)}${hint}`)
    }
    // Effect treats an empty value as missing, so a node with an empty token would serve everybody.
    const empty = names.find((name) => given[name] === "")
    if (empty !== undefined) return yield* invalid(empty, `"${empty}" is empty: set it, or remove the line`)
    // So would one with `token: process.env.TOKEN`, if that variable is not set.
    const unset = names.find((name) => Object.hasOwn(given, name) && given[name] === undefined)
    if (unset !== undefined) return yield* invalid(unset, `"${unset}" is undefined: set it, or leave it out`)
    const read = <Name extends keyof Settings>(name: Name): Effect.Effect<Settings[Name], InvalidSetting> =>
      Effect.mapError(settings[name].config.parse(provider), ({ cause }) => {
        const odd = oddCharacterIn(String(given[name]))
        const hint = odd === undefined ? "" : `; it contains ${odd}: type it again without that character`
        return invalid(name, cause.message.replace(/\n\s+at .*/s, "") + hint)
      })
    return yield* Effect.all({
      node: read("node"),
      members: read("members"),
      join: read("join"),
      secret: read("secret"),
      privateKey: read("privateKey"),
      publicKeys: read("publicKeys"),
      allowedClients: read("allowedClients"),
      cluster: read("cluster"),
      directory: read("directory"),
      disk: read("disk"),
      protocol: read("protocol"),
      variants: read("variants"),
      viewService: read("viewService"),
      serves: read("serves"),
      clusters: read("clusters"),
      clusterTokens: read("clusterTokens"),
      clusterAuthorities: read("clusterAuthorities"),
      listen: read("listen"),
      heartbeat: read("heartbeat"),
      electionTimeoutMin: read("electionTimeoutMin"),
      electionTimeoutMax: read("electionTimeoutMax"),
      lease: read("lease"),
      leaseClockDrift: read("leaseClockDrift"),
      snapshotBytes: read("snapshotBytes"),
      quota: read("quota"),
      peerCertificate: read("peerCertificate"),
      peerKey: read("peerKey"),
      peerAuthority: read("peerAuthority"),
      peerCertificateName: read("peerCertificateName"),
      clientCertificate: read("clientCertificate"),
      clientKey: read("clientKey"),
      clientAuthority: read("clientAuthority"),
      tls: read("tls"),
      token: read("token"),
      operatorToken: read("operatorToken"),
      allowOrigin: read("allowOrigin"),
      log: read("log"),
      traceDirectory: read("traceDirectory"),
    })
  },
)

/** Collects the settings and checks them. */
export const load = (sources: Sources): Effect.Effect<Settings, InvalidSetting | InvalidFile, FileSystem.FileSystem> =>
  Effect.flatMap(gather(sources), parse)

/** The node of these settings, as one of their members. */
export const selfOf = ({ members, node }: Settings): Effect.Effect<Member, InvalidSetting> => {
  const self = members.find(({ id }) => id === node)
  if (self !== undefined) return Effect.succeed(self)
  return invalid("members", `node "${node}" is not among ${members.map(({ id }) => id).join(", ")}`)
}
