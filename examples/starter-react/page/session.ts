/** Who is signed in. The page learns that from the tokens that its client asks for. */
import { useSyncExternalStore } from "react"
import { loadProvider, type Provider } from "./provider.ts"

export interface User {
  readonly id: string
  readonly name: string
}

export interface Session {
  /** It is `undefined` until the first token has come, and `null` if nobody is signed in. */
  readonly user: User | null | undefined
  /** Why signing in or out has failed. */
  readonly problem: string | undefined
}

let session: Session = { user: undefined, problem: undefined }
const listeners = new Set<() => void>()

const update = (changes: Partial<Session>): void => {
  session = { ...session, ...changes }
  for (const listener of listeners) listener()
}

const subscribe = (listener: () => void) => {
  listeners.add(listener)
  return () => listeners.delete(listener)
}

export const useSession = (): Session => useSyncExternalStore(subscribe, () => session)

const report = (error: unknown): void => update({ problem: error instanceof Error ? error.message : String(error) })

let loading: Promise<Provider> | undefined

/** Loads the provider once. After a failure, as while a node restarts, the next use tries again. */
const provider = (): Promise<Provider> =>
  loading ??= loadProvider(report).catch((error) => {
    loading = undefined
    throw error
  })

/** Reads a token without verifying it. The nodes do that. */
const userOf = (token: string): User => {
  const [, payload = ""] = token.split(".")
  const binary = atob(payload.replaceAll("-", "+").replaceAll("_", "/"))
  const claims = JSON.parse(new TextDecoder().decode(Uint8Array.from(binary, (byte) => byte.charCodeAt(0))))
  return { id: claims.sub, name: claims.name ?? claims.preferred_username ?? claims.sub }
}

/** The client's option `token`. */
export const token: Provider["token"] = async (options) => {
  const token = await (await provider()).token(options)
  update({ user: token === null ? null : userOf(token) })
  return token
}

export const signIn = (): Promise<void> => provider().then(({ signIn }) => signIn()).catch(report)

/** Call the client's `refreshToken` afterwards. */
export const signOut = (): Promise<void> => provider().then(({ signOut }) => signOut()).catch(report)
