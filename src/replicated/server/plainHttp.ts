/**
 * Reads and writes the plainest HTTP/1.1: a short POST with a stated length, and an answer that keeps the connection open.
 *
 * It is no parser of HTTP. It knows one spelling of a request, which no other parser could read in another way, and leaves
 * all others to Node's.
 *
 * @module
 */
import { maxHeaderSize, STATUS_CODES } from "node:http"
import { memoizeLast } from "../../internal/memoize.ts"
import { decodeUtf8 } from "../../internal/utf8.ts"
import type { HeaderFields } from "../wire/http.ts"
import { toldIdleMs } from "./limits.ts"

/** The head of a plain request. */
export interface PlainHead {
  readonly target: string
  /** Their names are in lower case. */
  readonly headers: HeaderFields
  /** Where the body begins and ends, in bytes from the start of the request. */
  readonly start: number
  readonly end: number
}

const maxHeadBytes = Math.min(4096, maxHeaderSize)
const maxBodyBytes = 16_384

/** It matches only ASCII, so a length in its text is one in bytes. */
const head = /^POST (\/[!-~]*) HTTP\/1\.1\r\n((?:[A-Za-z][A-Za-z\d-]*:[ -~]*\r\n)+)\r\n/

/** These change how the body or the connection goes on. */
const special = new Set(["expect", "proxy-connection", "transfer-encoding", "upgrade"])

const isPlain = (name: string, value: string): boolean => {
  if (name === "connection") return value.toLowerCase() === "keep-alive"
  return name === "content-length" ? /^(0|[1-9]\d*)$/.test(value) && Number(value) < maxBodyBytes : !special.has(name)
}

/** `undefined` if a header is special or repeated. A client usually sends the same ones each time. */
const headersIn = memoizeLast((lines): HeaderFields | undefined => {
  const headers: Record<string, string> = {}
  for (const line of lines.slice(0, -2).split("\r\n")) {
    const colon = line.indexOf(":")
    const name = line.slice(0, colon).toLowerCase()
    const value = line.slice(colon + 1).trim()
    if (name in headers || !isPlain(name, value)) return undefined
    headers[name] = value
  }
  return Object.freeze(headers)
})

/** The head with which these bytes begin; `undefined` unless it is plain and complete. */
export const plainHeadIn = (bytes: Uint8Array): PlainHead | undefined => {
  const found = head.exec(decodeUtf8(bytes.length > maxHeadBytes ? bytes.subarray(0, maxHeadBytes) : bytes))
  const target = found?.[1]
  const headers = found?.[2] === undefined ? undefined : headersIn(found[2])
  if (found === null || target === undefined || headers === undefined) return undefined
  const start = found[0].length
  return { target, headers, start, end: start + Number(headers["content-length"] ?? 0) }
}

/** An answer has one length, and its connection stays open, whatever its route says. */
const framing = /^(connection|content-length|keep-alive|transfer-encoding)$/i

const validName = /^[\w!#$%&'*+.^`|~-]+$/
const validValue = /^[\t -~]*$/

/** The latest header of each name. Answers have few names, and nearly always the same values. */
const latest = new Map<string, { readonly value: string; readonly line: string }>()
const maxLatest = 64

const lineOf = (name: string, value: string): string => {
  const known = latest.get(name)
  if (known?.value === value) return known.line
  if (!validName.test(name) || !validValue.test(value)) {
    throw new TypeError(`the header ${JSON.stringify(name)} of an answer has characters that HTTP does not allow`)
  }
  const line = framing.test(name) ? "" : `${name}: ${value}\r\n`
  if (latest.size >= maxLatest) latest.clear()
  latest.set(name, { value, line })
  return line
}

/** The lines of these headers, apart from those that are `replaced`. Throws if one would not stay a single header. */
export const linesOf = (headers: HeaderFields, replaced?: HeaderFields): string => {
  let lines = ""
  for (const name of Object.keys(headers)) {
    const value = headers[name]
    if (value !== undefined && replaced?.[name] === undefined) lines += lineOf(name, value)
  }
  return lines
}

const commonLinesAt = memoizeLast((second: number) =>
  `date: ${new Date(1000 * second).toUTCString()}\r\nconnection: keep-alive\r\nkeep-alive: timeout=${
    toldIdleMs / 1000
  }\r\n`
)

/** Whether an answer with this status has a body (RFC 9112, 6.3). */
export const mayHaveBody = (status: number): boolean => status !== 204 && status !== 304

/** The head of an answer, given the lines of its own headers. */
export const answerHeadOf = (status: number, lines: string, bodyBytes: number): string => {
  const length = mayHaveBody(status) ? `content-length: ${bodyBytes}\r\n` : ""
  const common = commonLinesAt(Math.floor(Date.now() / 1000))
  return `HTTP/1.1 ${status} ${STATUS_CODES[status] ?? "unknown"}\r\n${lines}${length}${common}\r\n`
}
