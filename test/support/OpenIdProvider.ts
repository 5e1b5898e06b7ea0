/** An OpenID Connect provider on loopback, at which a browser signs in with any name: the code flow, PKCE and refresh tokens. */
import { createHash, randomUUID } from "node:crypto"
import type { Page } from "playwright-core"
import { onTestFinished } from "vitest"
import { SigningKey } from "../signIn/Issuer.ts"

const clientId = "the-page"

const json = (body: object, status = 200) =>
  Response.json(body, { status, headers: { "access-control-allow-origin": "*" } })

const form = `<link rel="icon" href="data:,"><form method="post"><input name="user" aria-label="Name"></form>`

export class OpenIdProvider {
  lifetimeSeconds = 3600
  renewals = 0
  /** How many of the next requests for a token it puts off. */
  hiccups = 0
  /** The name of the user of each refresh token. Each works once. */
  readonly sessions = new Map<string, string>()
  private readonly codes = new Map<string, { readonly name: string; readonly request: URLSearchParams }>()
  private readonly key = new SigningKey("only")
  private readonly issuer: string

  /** It serves until the test has finished. */
  constructor() {
    const server = Deno.serve({ hostname: "127.0.0.1", port: 0, onListen() {} }, (request) => this.answer(request))
    onTestFinished(() => server.shutdown())
    this.issuer = `http://127.0.0.1:${server.addr.port}`
  }

  /** What the nodes of the React starter need. */
  get variables(): { readonly OIDC_ISSUER: string; readonly OIDC_CLIENT_ID: string } {
    return { OIDC_ISSUER: this.issuer, OIDC_CLIENT_ID: clientId }
  }

  /** As at a real provider, an id is not the name. */
  idOf(name: string): string {
    return `user|${name}`
  }

  tokenOf(name: string): string {
    const iat = Math.floor(Date.now() / 1000)
    const exp = iat + this.lifetimeSeconds
    return this.key.sign({ iss: this.issuer, aud: clientId, sub: this.idOf(name), name, iat, exp })
  }

  private async answer(request: Request): Promise<Response> {
    const { issuer } = this
    const { pathname, searchParams } = new URL(request.url)
    const body = new URLSearchParams(await request.text())
    switch (`${request.method} ${pathname}`) {
      case "GET /.well-known/openid-configuration":
        return json({
          issuer,
          jwks_uri: `${issuer}/keys`,
          authorization_endpoint: `${issuer}/authorize`,
          token_endpoint: `${issuer}/token`,
          scopes_supported: ["openid", "profile", "offline_access"],
        })
      case "GET /keys":
        return json({ keys: [this.key.jwk] })
      case "GET /authorize":
        return new Response(form, { headers: { "content-type": "text/html; charset=utf-8" } })
      case "POST /authorize":
        return this.authorize(`${body.get("user")}`, searchParams)
      case "POST /token":
        if (this.hiccups > 0) {
          this.hiccups--
          return json({ error: "temporarily_unavailable" }, 503)
        }
        return this.grant(body.get("grant_type") === "refresh_token" ? this.renew(body) : this.redeem(body))
      default:
        return json({}, 404)
    }
  }

  private authorize(name: string, request: URLSearchParams): Response {
    const code = randomUUID()
    this.codes.set(code, { name, request })
    const query = new URLSearchParams({ code, state: `${request.get("state")}` })
    return Response.redirect(`${request.get("redirect_uri")}?${query}`, 303)
  }

  private redeem(body: URLSearchParams): string | undefined {
    const code = `${body.get("code")}`
    const given = this.codes.get(code)
    this.codes.delete(code)
    const challenge = createHash("sha256").update(`${body.get("code_verifier")}`).digest("base64url")
    return given?.request.get("code_challenge") === challenge ? given.name : undefined
  }

  private renew(body: URLSearchParams): string | undefined {
    const token = `${body.get("refresh_token")}`
    const name = this.sessions.get(token)
    if (this.sessions.delete(token)) this.renewals++
    return name
  }

  private grant(name: string | undefined): Response {
    if (name === undefined) return json({ error: "invalid_grant" }, 400)
    const refreshToken = randomUUID()
    this.sessions.set(refreshToken, name)
    return json({
      token_type: "Bearer",
      access_token: "opaque",
      id_token: this.tokenOf(name),
      refresh_token: refreshToken,
    })
  }
}

/** Signs in from a page that offers it. The stand-in of `dev` has the same form as this provider. */
export const signIn = async (page: Page, name: string): Promise<void> => {
  await page.getByRole("button", { name: "Sign in" }).click()
  await page.getByLabel("Name", { exact: true }).fill(name)
  await page.getByLabel("Name", { exact: true }).press("Enter")
  await page.getByRole("button", { name: "Sign out" }).waitFor()
}
