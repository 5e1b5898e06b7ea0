/**
 * Decides which requests the port for clients accepts, by their cluster, origin, token and path. `verdictOn` runs all
 * checks.
 *
 * @module
 */
import type { ServerResponse } from "node:http"
import { isIP } from "node:net"
import { memoizeLast } from "../../internal/memoize.ts"
import { Recent } from "../../internal/Recent.ts"
import type { Timers } from "../../internal/time/Timers.ts"
import * as Identity from "../../model/Identity.ts"
import { printable } from "../../network/websocket/throttledWarnings.ts"
import { path } from "../wire/frames.ts"
import { ancestorsHeader, clusterHeader, type HeaderFields } from "../wire/http.ts"
import { root as tablesPath } from "../wire/rows.ts"
import { headerIn, isShownBy } from "../wire/token.ts"
import { withoutNode, withoutQuery } from "../wire/urls.ts"
import { cureOfBalancer } from "../wire/wording.ts"
import { addressOf } from "./forwarding.ts"
import { maxAddresses, maxDelayedGuesses, maxPromptGuesses } from "./limits.ts"
import type { Refusal } from "./metrics.ts"
import { originOf, type Settings } from "./settings.ts"
import { type RequestHead, schemeOf, urlOf } from "./web.ts"

/** The reason for refusing a request. */
export interface Verdict {
  readonly why: Refusal
  readonly status: number
  readonly problem: string
  /** Whether the client showed a wrong token. */
  readonly isGuess?: boolean
}

/** What decides whether a request is accepted. */
export interface Admission {
  readonly settings: Settings
  readonly guesses: Guesses
  /** The node's cluster; `undefined` if its replica is not that of a deployed node. */
  readonly identity: () => Identity.Identity | undefined
  /** Whether the replica has a service that is open to guests. */
  readonly hasOpenService: boolean
  /** The reason for refusing a guest; `undefined` if its connection has a place. */
  readonly onGuest: (incoming: RequestHead) => Verdict | undefined
}

/**
 * These paths need no token. Probes have none, and learn only whether the node is healthy. Browsers cannot send one
 * when they load a page, and learn only the API, which is the same for every node of this version.
 */
const openPaths = new Set(["/health", "/ready", "/ready?vote", "/docs", "/openapi.json", "/v1/console"])

/** Whether a request needs no token, whichever node it names. */
export const isOpenToAll = ({ url = "/" }: RequestHead): boolean => openPaths.has(withoutNode(url))

/**
 * Whether a request comes in as that of a guest. On an open route the token is not even compared: the header
 * `Authorization` belongs to the middleware there, and nobody can try out tokens.
 */
export const isGuest = (incoming: RequestHead, { hasOpenService, settings }: Admission): boolean => {
  if (settings.token === undefined) return false
  if (isForSocket(incoming)) return hasOpenService && credentialsOf(incoming, settings).authorization === ""
  const url = URL.parse(urlOf(incoming))
  return url !== null && settings.isOpen(incoming.method ?? "GET", url)
}

/** The name in a header Host; `undefined` if that has an IP address. */
const nameIn = memoizeLast((host) => {
  const hostname = URL.parse(`http://${host}`)?.hostname ?? host
  return isIP(hostname.replace(/^\[(.*)\]$/, "$1")) > 0 ? undefined : hostname
})

/** Refuses a body that is longer than this. */
export const tooLarge = (maxBytes: number): Verdict => ({
  why: "TooLarge",
  status: 413,
  problem: `a request has a body of at most ${maxBytes} bytes; split it into several requests`,
})

/** Refuses a method or a target that no web request can have. */
const onRequestLine = (incoming: RequestHead): Verdict | undefined => {
  const refusal = (status: number, problem: string): Verdict => ({ why: "Malformed", status, problem })
  if (incoming.method === "TRACE") return refusal(501, "no route has the method TRACE: /docs lists them all")
  if (incoming.url?.startsWith("/")) return undefined
  const url = URL.parse(urlOf(incoming))
  if (url === null) return refusal(400, "the target of the request is neither a path nor a URL")
  if (url.username + url.password === "") return undefined
  return refusal(400, "the target of the request has a user name or a password: use the header Authorization")
}

const onRequest = (incoming: RequestHead, admission: Admission, isOfGuest: boolean): Verdict | undefined => {
  const { guesses, onGuest, settings } = admission
  const { headers, headers: { host, origin }, httpVersion } = incoming
  const { bodyBytes, names, token } = settings
  if (host === undefined && httpVersion === "1.1") {
    return { why: "Malformed", status: 400, problem: "the request has no header Host" }
  }
  if (origin !== undefined && !mayAsk(incoming, origin, settings.origins)) {
    return {
      why: "Browser",
      status: 403,
      problem: `pages of ${printable(origin)} may not connect: add it to the origins (synod: allowOrigin)`,
    }
  }
  if (Number(headers["content-length"] ?? 0) > bodyBytes) {
    return tooLarge(bodyBytes)
  }
  const malformed = onRequestLine(incoming)
  if (malformed !== undefined) return malformed
  if (isOpenToAll(incoming) || isPreflight(incoming)) return undefined
  if (isOfGuest) return onGuest(incoming)
  if (token !== undefined) return onClient(credentialsOf(incoming, settings), settings, guesses)
  // A web page can make its own site's name resolve to this node (DNS rebinding), and its browser then treats the node
  // as part of that site. With a token or TLS that is harmless: the page does not know the token, and the browser
  // refuses the certificate. Otherwise only known names and IP addresses are accepted.
  const hostname = host === undefined ? undefined : nameIn(host)
  if (schemeOf(incoming) === "https" || hostname === undefined || names.has(hostname)) return undefined
  const cure = `ask by ${[...names].join(", ")} or an IP address, or give the nodes a token`
  return { why: "Name", status: 421, problem: `"${printable(hostname)}" is not a name of this node: ${cure}` }
}

/** Ignores other upgrades, as RFC 9110 (7.8) allows. Java's own client and `curl --http2` first ask for HTTP/2. */
export const wantsWebSocket = ({ headers: { upgrade } }: RequestHead): boolean => upgrade?.toLowerCase() === "websocket"

/** A proxy may leave its own path in front. */
const isAtSocketPath = ({ url = "" }: RequestHead): boolean => url.includes(path) && withoutQuery(url).endsWith(path)

/** Whether a request is meant to open a WebSocket, even if a proxy has dropped the upgrade. No route may get it. */
export const isForSocket = (incoming: RequestHead): boolean =>
  wantsWebSocket(incoming) || incoming.url === path ||
  ("sec-websocket-key" in incoming.headers && isAtSocketPath(incoming))

/** Refuses such a request that has not become a WebSocket. */
export const noUpgrade: Verdict = {
  why: "NoUpgrade",
  status: 426,
  problem: `${path} accepts only WebSockets: a proxy must forward the header Upgrade`,
}

/** Only one path takes WebSockets. */
const onPath = (incoming: RequestHead): Verdict | undefined => {
  if (!wantsWebSocket(incoming) || isAtSocketPath(incoming)) return undefined
  const { url = "" } = incoming
  const problem = `/synod${withoutQuery(url)}` === path
    ? "a proxy serves this node below /synod/, and has removed that from the path: end the client's URL with /synod/"
    : `this node accepts clients only at ${path}, not at ${printable(url)}`
  return { why: "Path", status: 404, problem }
}

/** The path in one spelling. Routers take several for the same path, and none of them may get past a check. */
const plainPathOf = (incoming: RequestHead): string | undefined =>
  URL.parse(urlOf(incoming))?.pathname
    .replace(/%([\da-f]{2})/gi, (_, code: string) => String.fromCharCode(parseInt(code, 16)))
    .replace(/[/\\]+/g, "/")
    .toLowerCase()

const onOperatorPath = (incoming: RequestHead, { guesses, settings }: Admission): Verdict | undefined => {
  if (settings.operatorToken === undefined || isPreflight(incoming)) return undefined
  const asked = plainPathOf(incoming)
  const isReserved = settings.operatorPaths.some((reserved) => asked?.startsWith(reserved))
  return isReserved ? onOperator(credentialsOf(incoming, settings), settings, guesses) : undefined
}

/** The reason for refusing a request; `undefined` if it is accepted. */
export const verdictOn = (incoming: RequestHead, admission: Admission, isOfGuest: boolean): Verdict | undefined =>
  // The cluster comes first, because a client of another one also has another token.
  onCluster(incoming, admission.identity()) ?? onRequest(incoming, admission, isOfGuest) ?? onPath(incoming) ??
    onOtherSite(incoming) ?? onOperatorPath(incoming, admission)

// ---------------------------------------------------------------------------------------------------------------------
// Checks the token that a client shows. The operator's token allows everything that the clients' token does, and more.

/** Where a client is, and its header `Authorization`, which is empty if it sent none. */
export interface Credentials {
  readonly address: string
  readonly authorization: string
}

export const credentialsOf = (incoming: RequestHead, settings: Settings): Credentials => ({
  address: addressOf(incoming, settings),
  authorization: incoming.headers.authorization ?? headerIn(incoming.headers["sec-websocket-protocol"] ?? ""),
})

const tooMany: Verdict = {
  why: "Token",
  status: 429,
  problem: "this address shows too many wrong tokens: ask again in a second",
}

const notOperator: Verdict = {
  why: "Token",
  status: 403,
  problem:
    'only the operator may back up, reach rows, end transactions, or change members and protocol: show the token of the setting "operatorToken" ' +
    "(synod: SYNOD_OPERATOR_TOKEN or --operator-token)",
}

/** Whether the client shows this token. It is not compared while the client's address guesses too much. */
const shows = (kind: TokenKind, { address, authorization }: Credentials, settings: Settings, guesses: Guesses) => {
  const token = settings[kind]
  if (token === undefined || !guesses.isHeard(address, kind) || !isShownBy(authorization, token)) return false
  guesses.right(address, kind)
  return true
}

/** The reason for refusing a client at a node that has a token; `undefined` if it shows either token. */
export const onClient = (client: Credentials, settings: Settings, guesses: Guesses): Verdict | undefined => {
  if (shows("token", client, settings, guesses) || shows("operatorToken", client, settings, guesses)) return undefined
  if (!guesses.isHeard(client.address)) return tooMany
  const problem = "show the node's token, in the header Authorization: Bearer"
  return { why: "Token", status: 401, problem, isGuess: client.authorization !== "" }
}

/** The reason for refusing a request that is reserved for the operator; `undefined` if this client may make it. */
export const onOperator = (client: Credentials, settings: Settings, guesses: Guesses): Verdict | undefined => {
  if (settings.operatorToken === undefined || shows("operatorToken", client, settings, guesses)) return undefined
  if (client.authorization === "" || shows("token", client, settings, guesses)) return notOperator
  return guesses.isHeard(client.address, "operatorToken") ? { ...notOperator, isGuess: true } : tooMany
}

// ---------------------------------------------------------------------------------------------------------------------
// Slows down attempts to guess a token.

/** The delay of each answer after `maxPromptGuesses`. */
const penaltyMs = 1000

/** After this time without a wrong token, the mistakes of an address are forgotten. */
const memoryMs = 60_000

/** The token of all clients, or that of the operator. */
type TokenKind = "token" | "operatorToken"

interface Guesser {
  wrong: number
  waiting: number
  latestMs: number
}

/** Counts wrong tokens by address. */
export class Guesses {
  private readonly nowMs: () => number
  private readonly after: Timers["after"]
  private readonly guessers = new Recent<Guesser>(maxAddresses)
  private readonly trusted = { token: new Set<string>(), operatorToken: new Set<string>() }

  constructor(nowMs: () => number, after: Timers["after"]) {
    this.nowMs = nowMs
    this.after = after
  }

  /**
   * Whether to check a token of this address. An address that has shown the right token is always checked, because
   * honest clients may share it with others. That counts for each token by itself, so that clients cannot guess the
   * operator's any faster than strangers can.
   */
  isHeard(address: string, kind: TokenKind = "token"): boolean {
    return (this.guessers.get(address)?.waiting ?? 0) < maxDelayedGuesses || this.trusted[kind].has(address)
  }

  /** Notes that the address has shown the right token. */
  right(address: string, kind: TokenKind = "token"): void {
    const trusted = this.trusted[kind]
    if (trusted.has(address)) return
    if (trusted.size >= maxAddresses) trusted.clear()
    trusted.add(address)
  }

  /** Notes that the address has shown a wrong token. Calls `answer` when the client may learn that. */
  wrong(address: string, answer: () => void): void {
    const guesser = this.guesserAt(address)
    if (++guesser.wrong <= maxPromptGuesses) return answer()
    guesser.waiting++
    this.after(penaltyMs, () => {
      guesser.waiting--
      answer()
    })
  }

  private guesserAt(address: string): Guesser {
    const nowMs = this.nowMs()
    const known = this.guessers.get(address)
    const isRecent = known !== undefined && nowMs - known.latestMs < memoryMs
    const guesser = isRecent ? known : { wrong: 0, waiting: known?.waiting ?? 0, latestMs: nowMs }
    guesser.latestMs = nowMs
    this.guessers.set(address, guesser)
    return guesser
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// The header `Synod-Cluster`. It lets clients of the HTTP API keep to one cluster, whoever answers at an address.

/** The headers of every answer: the id of the node's cluster, once it has one, and those of its ancestors. */
export const clusterHeadersOf = (own: Identity.Identity | undefined): HeaderFields =>
  own === undefined || own.id === null
    ? {}
    : { [clusterHeader]: own.id, ...own.ancestors.length > 0 && { [ancestorsHeader]: own.ancestors.join() } }

/** Refuses a request that names a cluster, unless the node knows that to be its own. */
const onCluster = ({ headers }: RequestHead, own: Identity.Identity | undefined): Verdict | undefined => {
  const wanted = headers[clusterHeader]
  if (wanted === undefined || wanted === own?.id) return undefined
  if (own === undefined || own.id === null) {
    return { why: "Name", status: 503, problem: "this node does not know the id of its cluster yet: ask another node" }
  }
  const problem = `this node belongs to ${Identity.describe(own)}, not to "${printable(`${wanted}`)}" of the header ` +
    `Synod-Cluster: check the address. After a restore, send the new id. ${cureOfBalancer}`
  return { why: "Name", status: 421, problem }
}

// ---------------------------------------------------------------------------------------------------------------------
// Lets web pages of permitted origins use a node, by the CORS protocol of the Fetch standard.

/**
 * Whether the request comes from the node's own page. The origin of that page has the scheme and host of the request.
 * Behind a proxy with TLS the node does not know these, but the browser does, and no script can set the header
 * `Sec-Fetch-Site`.
 */
const isOwn = (incoming: RequestHead, origin: string): boolean =>
  incoming.headers["sec-fetch-site"] === "same-origin" ||
  originOf(`${schemeOf(incoming)}://${incoming.headers.host}`) === origin

/** Whether a page of this origin may send requests. */
const mayAsk = (
  incoming: RequestHead,
  origin: string,
  origins: ReadonlySet<string>,
): boolean => origins.has(origin) || isOwn(incoming, origin)

/** Refuses the rows of services to a page. An allowed origin is that of an application, which middleware must check. */
export const notForPages: Verdict = {
  why: "Browser",
  status: 403,
  problem: `a web page may use tables only from the node's own origin, by ${tablesPath}: open the node's /console`,
}

/** The request for a script or an image has no header Origin, but its status would show whether a row exists. */
const onOtherSite = (incoming: RequestHead): Verdict | undefined => {
  const { origin, "sec-fetch-site": site } = incoming.headers
  const isForeign = origin === undefined ? site === "cross-site" || site === "same-site" : !isOwn(incoming, origin)
  return isForeign && plainPathOf(incoming)?.startsWith(tablesPath) ? notForPages : undefined
}

/** Whether a browser asks for permission on behalf of a page. Such a request cannot carry a token. */
export const isPreflight = ({ headers, method }: RequestHead): boolean =>
  method === "OPTIONS" && headers.origin !== undefined && headers["access-control-request-method"] !== undefined

/** How many seconds browsers may remember the permission. */
const maxAge = "600"

/** Headers that pages may need, and that browsers would otherwise hide. */
const exposed = `accept-encoding, retry-after, ${clusterHeader}, www-authenticate`

/** The headers that let a page of a permitted origin read the answer. */
export const originHeadersOf = (
  { headers: { origin } }: Pick<RequestHead, "headers">,
  origins: ReadonlySet<string>,
): HeaderFields => {
  if (origins.size === 0) return {}
  // Prevents caches from giving one origin's answer to another.
  if (origin === undefined || !origins.has(origin)) return { vary: "origin" }
  return {
    vary: "origin",
    "access-control-allow-origin": origin,
    "access-control-allow-credentials": "true",
    "access-control-expose-headers": exposed,
  }
}

/** Grants the permission that a browser asks for. */
export const answerPreflight = ({ headers }: RequestHead, outgoing: ServerResponse): void => {
  const asked = headers["access-control-request-headers"]
  outgoing.writeHead(204, {
    "access-control-allow-methods": headers["access-control-request-method"],
    ...asked === undefined ? {} : { "access-control-allow-headers": asked },
    "access-control-max-age": maxAge,
  }).end()
}
