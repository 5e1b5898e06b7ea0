/**
 * Settings that work but may be mistakes. A node warns about them at each start.
 *
 * @module
 */
import { Option, Redacted } from "effect"
import type { Member } from "./Member.ts"
import type { Settings } from "./settings.ts"
import { oddCharacterIn } from "../../internal/text.ts"

/** Whether only this machine can reach the address. */
const isLoopback = (host: string): boolean => /^(localhost|127(\.\d+){3}|\[?::1\]?)$/i.test(host)

const open = ({ listen, token }: Settings, { clientPort }: Member): string | undefined =>
  isLoopback(listen) || Option.isSome(token)
    ? undefined
    : `this node serves clients without a token, so everyone who can reach port ${clientPort} at ${listen} can read and ` +
      "change all data. Make a token (openssl rand -base64 32) and add this line to the settings of every node: " +
      'token = "…". Clients pass it as SYNOD_TOKEN'

/**
 * Finds characters that are easy to miss. Two nodes whose texts look the same may differ in them, and refuse each
 * other.
 */
const unseen = (name: string, value: string): string | undefined => {
  const odd = oddCharacterIn(value)
  if (odd !== undefined) return `the setting "${name}" contains ${odd}, which is part of its value`
  if (/^ | $/.test(value)) return `the setting "${name}" begins or ends with a space, which is part of its value`
  if (/^(["']).*\1$/s.test(value)) return `the setting "${name}" is in quotes, which are part of its value`
}

const optionalTls = ({ tls }: Settings): string | undefined =>
  tls === "required"
    ? undefined
    : `this node also talks without TLS, because the setting "tls" is optional, so others on the network can read and ` +
      "change its messages. Remove this setting once all nodes have certificates, or none has"

/** The warnings, each with its cure. */
export const cautionsOf = (settings: Settings, self: Member): ReadonlyArray<string> => {
  const { cluster, directory, members, secret } = settings
  const texts = {
    members: members.map(({ host }) => host).join(),
    cluster,
    directory,
    secret: Redacted.value(secret),
  }
  return [
    open(settings, self),
    optionalTls(settings),
    ...Object.entries(texts).map(([name, value]) => unseen(name, value)),
  ]
    .filter((caution) => caution !== undefined)
}
