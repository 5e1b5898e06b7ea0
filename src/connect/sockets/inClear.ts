/**
 * Protects secrets on connections without TLS. A node that requires TLS never receives them in clear text, and the
 * client warns before it sends them to another machine.
 *
 * @module
 */
import { builtin } from "../../internal/builtin.ts"
import { wrongPort } from "../../model/Location.ts"
import { ancestorsHeader, clusterHeader } from "../../replicated/wire/http.ts"
import { routeAt, withoutQuery } from "../../replicated/wire/urls.ts"

const { get } = builtin("node:http")

/** Every node answers this without a token. */
const harmless = "/health"

/**
 * Whether a server's answer shows that it requires TLS, here or at another address: a redirect, "bad request" or
 * "upgrade required".
 */
const isElsewhere = (status: number): boolean => status >= 300 && status < 400 || status === 400 || status === 426

/** The two ends of a connection. */
export interface Ends {
  readonly localAddress?: string | undefined
  readonly remoteAddress?: string | undefined
}

/** Whether a connection leads to another machine. */
export const leavesMachine = ({ localAddress, remoteAddress = "" }: Ends): boolean =>
  remoteAddress !== localAddress && !/^(::ffff:)?127\.|^::1$/.test(remoteAddress)

/** The possible results of `ask`. */
export interface Outcomes {
  /** The node speaks HTTP without TLS, and may have named its cluster and that one's ancestors. */
  readonly plain: (ends: Ends, clusterId: unknown, ancestors: ReadonlyArray<string>) => void
  readonly failed: (failure: Error) => void
  /** The node answered, and seems to require TLS. */
  readonly secured: (status: number) => void
}

/** Asks whether a node speaks HTTP without TLS. The request contains no secret. Returns a function that cancels it. */
export const ask = (url: string, withinMs: number, { failed, plain, secured }: Outcomes): () => void => {
  const target = routeAt(withoutQuery(url), harmless)
  target.username = ""
  target.password = ""
  let isOver = false
  const end = (tell: () => void) => {
    if (isOver) return
    isOver = true
    request.destroy()
    tell()
  }
  const request = get(target, { agent: false, timeout: withinMs }, ({ headers, socket, statusCode = 0 }) => {
    // Only that port requires a WebSocket for every request.
    if (statusCode === 426 && headers.upgrade === "websocket") {
      return end(() => failed(new Error(wrongPort)))
    }
    const { localAddress, remoteAddress } = socket
    const ancestors = headers[ancestorsHeader]?.toString().split(",") ?? []
    end(() =>
      isElsewhere(statusCode)
        ? secured(statusCode)
        : plain({ localAddress, remoteAddress }, headers[clusterHeader], ancestors)
    )
  })
  request.on("error", (failure) => end(() => failed(failure)))
  request.on("timeout", () => end(() => failed(new Error("no answer came in time"))))
  return () => end(() => {})
}

/** Removes the user and the password from a URL, even from an invalid one. */
export const withoutSecrets = (url: string): string => url.replace(/^(\w+:\/\/)?[^/]*@/, "$1")
