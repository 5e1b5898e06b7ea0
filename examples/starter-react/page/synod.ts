/** The page's client. It imports only the types of the contracts, so the page holds no Effect and no code of the nodes. */
import { createClient } from "@synod/synod/client"
import type * as contracts from "../server/contracts.ts"
import * as session from "./session.ts"

export const synod = createClient<typeof contracts>({ url: "/", token: session.token })

export const signOut = async (): Promise<void> => {
  await session.signOut()
  synod.refreshToken()
}

// Finds out who is signed in.
synod.refreshToken()
