/** The page's client, and its sign-in. */
import { createClient } from "@synod/synod/client"
import * as session from "../../starter-react/page/session.ts"
import type * as contracts from "../contracts.ts"

export { signIn, useSession } from "../../starter-react/page/session.ts"

/** A post waits out a restart of the nodes. */
const timeoutMs = 60_000

export const synod = createClient<typeof contracts>({ url: "/", token: session.token, timeoutMs })

export const signOut = async (): Promise<void> => {
  await session.signOut()
  synod.refreshToken()
}

// Finds out who is signed in.
synod.refreshToken()
