/** A provider of unsigned tokens, for tests of when clients ask for one. */
import type { GetToken } from "../../src/client/Tokens.ts"

export interface Said {
  readonly sub: string
  readonly iat: number
  readonly exp: number
  readonly role?: string
}

export const tokenOf = (claims: object): string => `e30.${Buffer.from(JSON.stringify(claims)).toString("base64url")}.x`

export const saidBy = (header = ""): Said | undefined => {
  const [, payload] = header.split(".")
  return payload === undefined ? undefined : JSON.parse(Buffer.from(payload, "base64url").toString())
}

/** Its tokens last one minute. It caches the latest, as the libraries of providers do. */
export class Provider {
  user: string | null = "ann"
  role = "member"
  isDown = false
  /** Whether each request has demanded a fresh token. */
  readonly asked: Array<boolean> = []
  private cached: Said | undefined
  private readonly nowMs: () => number

  constructor(nowMs: () => number) {
    this.nowMs = nowMs
  }

  readonly getToken: GetToken = ({ fresh }) => {
    this.asked.push(fresh)
    if (this.isDown) throw new Error("offline")
    if (this.user === null) return null
    const iat = Math.floor(this.nowMs() / 1000)
    if (fresh || this.cached?.sub !== this.user) this.cached = { sub: this.user, iat, exp: iat + 60, role: this.role }
    return tokenOf(this.cached)
  }
}
