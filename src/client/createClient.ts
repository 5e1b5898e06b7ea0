/**
 * Checks the options of a client, and makes it.
 *
 * @module
 */
import { Core } from "./Core.ts"
import { facadeOf } from "./facade.ts"
import type { Host } from "./Host.ts"
import { defaultTimeoutMs } from "./limits.ts"
import type { GetToken } from "./Tokens.ts"
import type { Client } from "./types.ts"
import { socketUrlOf, webHost } from "./webHost.ts"

/** The options of `createClient`. */
export interface ClientOptions {
  /** The address of any node, or of a proxy in front of the nodes. In a browser it may be relative, such as "/". */
  readonly url: string | URL
  /** Returns the token of the signed-in user, or `null`. Middleware gets it in the header `authorization`. Default: none. */
  readonly token?: GetToken | undefined
  /** The nodes' own token, which opens all services. It is only for a server: never put it into a page. Default: none. */
  readonly nodeToken?: string | undefined
  /** How long a call or a read may take. Default: 10,000. */
  readonly timeoutMs?: number | undefined
  /** In a tab that has been hidden for this long, live queries stop until it is shown or used again. Default: they go on. */
  readonly restWhenHiddenMs?: number | undefined
}

/** `setTimeout` treats a longer delay as 0. */
const maxTimeoutMs = 2 ** 31 - 1

type Form = readonly [words: string, fits: (value: unknown) => boolean]

const delay: Form = [
  `a number from 1 to ${maxTimeoutMs}`,
  (value) => value === undefined || (typeof value === "number" && value >= 1 && value <= maxTimeoutMs),
]

const forms: Record<keyof ClientOptions, Form> = {
  url: ["the URL of a node", (value) => typeof value === "string" || value instanceof URL],
  token: ["a function that returns the user's token", (value) => value === undefined || typeof value === "function"],
  nodeToken: ["a string", (value) => value === undefined || (typeof value === "string" && value.trim() !== "")],
  timeoutMs: delay,
  restWhenHiddenMs: delay,
}

/** The project's `checkOptions` needs Effect. */
const check = (options: ClientOptions): void => {
  const given = new Map<string, unknown>(typeof options === "object" && options !== null ? Object.entries(options) : [])
  const unknown = given.keys().find((name) => !Object.hasOwn(forms, name))
  if (unknown !== undefined) {
    throw new TypeError(`createClient: there is no option "${unknown}": use ${Object.keys(forms).join(", ")}`)
  }
  for (const [name, [words, fits]] of Object.entries(forms)) {
    if (!fits(given.get(name))) throw new TypeError(`createClient: the option "${name}" must be ${words}`)
  }
}

/** Makes a client on any host, such as a simulated one. */
export const createClientOn = <App>(
  host: Host,
  { restWhenHiddenMs, timeoutMs = defaultTimeoutMs, token }: Omit<ClientOptions, "url" | "nodeToken"> = {},
): Client<App> =>
  // It has a member of every name, and the nodes check each payload against its contract.
  facadeOf(new Core(host, { token, timeoutMs, restWhenHiddenMs })) as Client<App>

/**
 * Makes a client of the actors and services whose contracts are in `App`. It connects at its first use, and again whenever it
 * must. Throws a `TypeError` if an option is wrong.
 */
export const createClient = <App>(options: ClientOptions): Client<App> => {
  check(options)
  // Deno has a `location` only if it was given one.
  const base = "document" in globalThis || "WorkerLocation" in globalThis ? globalThis.location?.href : undefined
  return createClientOn(webHost(socketUrlOf(String(options.url), base), options.nodeToken), options)
}
