/**
 * Checks the token that a client shows. The operator's token allows everything that the clients' token does, and more.
 *
 * @module
 */
import type { IncomingMessage } from "node:http"
import * as Port from "../../network/websocket/port.ts"
import { headerIn, isShownBy } from "../wire/token.ts"
import type { Guesses, TokenKind } from "./Guesses.ts"
import type { Settings } from "./settings.ts"
import type { Verdict } from "./Verdict.ts"

/** Where a client is, and its header `Authorization`, which is empty if it sent none. */
export interface Credentials {
  readonly address: string
  readonly authorization: string
}

/** The credentials of a request. */
export const credentialsOf = ({ headers, socket }: IncomingMessage): Credentials => ({
  address: Port.addressOf(socket),
  authorization: headers.authorization ?? headerIn(headers["sec-websocket-protocol"] ?? ""),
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
    'only the operator may back up, end transactions, or change members and protocol: show the token of the setting "operatorToken" ' +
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
