/**
 * Makes certificates for trying out TLS: an authority, and a certificate for each node, valid for a year.
 * `deno task certificates DIRECTORY HOST...` writes `authority.pem`, and `HOST.pem` and `HOST.key` for each host.
 * It keeps the authority's key in `authority.key`, so a later run signs with the same authority.
 */
import { createPrivateKey, X509Certificate } from "node:crypto"
import { mkdirSync, readFileSync, writeFileSync } from "node:fs"
import process from "node:process"
import { isIP } from "node:net"
import { generate, type SelfsignedOptions } from "selfsigned"
import { messageOf } from "../../../src/internal/messageOf.ts"

/** A certificate and its key, as PEM text. */
export interface Identity {
  readonly certificate: string
  readonly key: string
}

/** When a certificate is valid; by default for a year from now. */
export type Validity = Pick<SelfsignedOptions, "notBeforeDate" | "notAfterDate">

type Making = Validity & Pick<SelfsignedOptions, "keyType">

type Extensions = NonNullable<SelfsignedOptions["extensions"]>

/** The extended key usage of a certificate. */
export type Usages = Omit<Extract<Extensions[number], { name: "extKeyUsage" }>, "name">

const make = async (
  name: string,
  extensions: Extensions,
  authority?: Identity,
  { keyType = "ec", notAfterDate, notBeforeDate }: Making = {},
): Promise<Identity> => {
  const { cert, private: key } = await generate([{ name: "commonName", value: name }], {
    keyType,
    algorithm: "sha256",
    ...notAfterDate === undefined ? {} : { notAfterDate },
    ...notBeforeDate === undefined ? {} : { notBeforeDate },
    extensions,
    ...authority === undefined ? {} : { ca: { cert: authority.certificate, key: authority.key } },
  })
  // `cat` puts two files together only if the first one ends its last line.
  return { certificate: `${cert.trimEnd()}\n`, key }
}

/** An authority of this kind. Each has a name of its own, by which OpenSSL finds it among others. */
export const makeAuthorityWith = (making: Making): Promise<Identity> =>
  make(
    `authority ${crypto.randomUUID()}`,
    [
      { name: "basicConstraints", cA: true, critical: true },
      { name: "keyUsage", keyCertSign: true, critical: true },
    ],
    undefined,
    making,
  )

/** An authority, which signs certificates. */
export const makeAuthority = (): Promise<Identity> => makeAuthorityWith({})

/** A host as a certificate names it: an address is compared with addresses alone, never with names. */
const named = (host: string) => isIP(host) === 0 ? { type: 2, value: host } as const : { type: 7, ip: host } as const

/**
 * A certificate for a host, a name or an address, and for this machine. By default it serves both sides of a
 * connection.
 */
export const makeIdentity = (
  host: string,
  authority: Identity,
  { usages = { serverAuth: true, clientAuth: true }, ...making }: Making & { readonly usages?: Usages } = {},
): Promise<Identity> =>
  make(
    host,
    [
      { name: "basicConstraints", cA: false, critical: true },
      { name: "keyUsage", digitalSignature: true, critical: true },
      { name: "extKeyUsage", ...usages },
      { name: "subjectAltName", altNames: [named(host), named("localhost"), named("127.0.0.1")] },
    ],
    authority,
    making,
  )

const codeOf = (error: unknown): unknown => error instanceof Error && "code" in error ? error.code : undefined

const refuse = (problem: string, code = 1): never => {
  console.error(problem)
  return process.exit(code)
}

/** The authority of a directory. Running nodes may trust the one that is there, so this never replaces it. */
const authorityIn = async (directory: string): Promise<Identity> => {
  const [certificate, key] = [`${directory}/authority.pem`, `${directory}/authority.key`]
  const made = await makeAuthority()
  try {
    writeFileSync(certificate, made.certificate, { flag: "wx" })
    writeFileSync(key, made.key, { mode: 0o600 })
    return made
  } catch (error) {
    if (codeOf(error) !== "EEXIST") throw error
  }
  try {
    const found = { certificate: readFileSync(certificate, "utf8"), key: readFileSync(key, "utf8") }
    if (new X509Certificate(found.certificate).checkPrivateKey(createPrivateKey(found.key))) return found
    throw new Error("authority.key is the key of another authority")
  } catch (error) {
    return refuse(
      `${certificate} exists, and cannot sign: ${messageOf(error)}. Put its key into authority.key, ` +
        "or name another directory and change the authority (docs/security.md#change-the-authority)",
    )
  }
}

const write = async (directory: string, hosts: ReadonlyArray<string>): Promise<void> => {
  mkdirSync(directory, { recursive: true })
  const authority = await authorityIn(directory)
  for (const host of hosts) {
    const { certificate, key } = await makeIdentity(host, authority)
    writeFileSync(`${directory}/${host}.pem`, certificate)
    writeFileSync(`${directory}/${host}.key`, key, { mode: 0o600 })
  }
}

if (import.meta.main) {
  const [directory, ...hosts] = process.argv.slice(2)
  if (directory === undefined || hosts.length === 0) {
    console.error("say where to, and for which hosts: deno task certificates DIRECTORY HOST...")
    process.exit(2)
  }
  const strange = hosts.find((host) => !/^[\w.:*-]+$/.test(host) || host.toLowerCase() === "authority")
  if (strange !== undefined) refuse(`"${strange}" cannot name a certificate: give a DNS name or an IP address`, 2)
  try {
    await write(directory, hosts)
  } catch (error) {
    if (codeOf(error) === undefined) throw error
    refuse(`cannot write certificates to ${directory}: ${messageOf(error)}; name another directory`)
  }
  console.log(`wrote certificates for ${hosts.join(", ")} to ${directory}, signed by its authority.pem`)
}
