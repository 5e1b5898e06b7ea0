/** An OpenID Connect provider on loopback. It signs with Node's own crypto, so that it shares no code with the verifier. */
import { generateKeyPairSync, sign } from "node:crypto"
import { once } from "node:events"
import { createServer, type ServerResponse } from "node:http"
import type { AddressInfo } from "node:net"
import { Effect } from "effect"

const encode = (json: object) => Buffer.from(JSON.stringify(json)).toString("base64url")

export class SigningKey {
  readonly kid: string | undefined
  private readonly pair

  constructor(kid?: string, type: "ES256" | "RS256" = "ES256") {
    this.kid = kid
    this.pair = type === "ES256"
      ? generateKeyPairSync("ec", { namedCurve: "P-256" })
      : generateKeyPairSync("rsa", { modulusLength: 2048 })
  }

  get jwk(): object {
    return { ...this.pair.publicKey.export({ format: "jwk" }), kid: this.kid, use: "sig" }
  }

  sign(claims: object): string {
    const { privateKey: key } = this.pair
    const text = `${encode({ alg: key.asymmetricKeyType === "ec" ? "ES256" : "RS256", kid: this.kid })}.${
      encode(claims)
    }`
    return `${text}.${sign("sha256", Buffer.from(text), { key, dsaEncoding: "ieee-p1363" }).toString("base64url")}`
  }
}

export const unsigned = (claims: object, alg = "none", signature = "") =>
  `${encode({ alg })}.${encode(claims)}.${signature}`

export class Issuer {
  url = ""
  keys = [new SigningKey("first")]
  /** Overrides fields of its configuration. */
  configuration: object = {}
  /** Answers in place of its keys. */
  misbehave: ((response: ServerResponse) => void) | undefined
  readonly asked: Array<string | undefined> = []

  /** The claims of a token for Ann that is issued at this time. */
  claims(nowMs: number): { readonly [claim: string]: unknown } {
    const iat = Math.floor(nowMs / 1000)
    return { iss: this.url, aud: "lists", sub: "ann", iat, exp: iat + 60 }
  }

  answer(path: string | undefined, response: ServerResponse): void {
    this.asked.push(path)
    if (path === "/.well-known/openid-configuration") {
      response.end(JSON.stringify({ issuer: this.url, jwks_uri: `${this.url}keys`, ...this.configuration }))
    } else if (this.misbehave !== undefined) this.misbehave(response)
    else response.end(JSON.stringify({ keys: this.keys.map(({ jwk }) => jwk) }))
  }
}

export const startIssuer = Effect.gen(function* () {
  const issuer = new Issuer()
  const server = createServer(({ url }, response) => issuer.answer(url, response)).listen(0, "127.0.0.1")
  yield* Effect.addFinalizer(() => Effect.sync(() => server.close().closeAllConnections()))
  yield* Effect.promise(() => once(server, "listening"))
  issuer.url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`
  return issuer
})
