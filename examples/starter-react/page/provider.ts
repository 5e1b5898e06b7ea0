/// <reference lib="dom" />
/** Where users sign in: at your OpenID Connect provider, or at the stand-in of `dev` if the nodes have none. */
import { ErrorResponse, UserManager } from "oidc-client-ts"

/** To use your provider's own library, implement this with it. */
export interface Provider {
  /** Returns the user's token, or `null` if nobody is signed in. With `fresh`, it must not be a stored one. */
  readonly token: (options: { readonly fresh: boolean }) => Promise<string | null>
  readonly signIn: () => Promise<void>
  readonly signOut: () => Promise<void>
}

const request = async (path: string, options?: RequestInit): Promise<Response> => {
  const response = await fetch(path, options)
  if (!response.ok) throw new Error(`${path} has answered with the status ${response.status}`)
  return response
}

const standIn: Provider = {
  async token() {
    const response = await request("/dev/token")
    return (await response.text()) || null
  },
  signIn() {
    location.assign(`/dev/sign-in?${new URLSearchParams({ next: location.pathname + location.search })}`)
    return Promise.resolve()
  },
  async signOut() {
    await request("/dev/sign-in", { method: "POST", body: new URLSearchParams({ user: "" }) })
  },
}

/** The provider sends the user back to this page, with a code or an error in the address. */
const finishSignIn = async (manager: UserManager): Promise<void> => {
  const url = new URL(location.href)
  const has = (name: string) => url.searchParams.has(name)
  if (url.pathname !== "/" || !has("state") || !(has("code") || has("error"))) return
  history.replaceState(null, "", url.pathname)
  const user = await manager.signinCallback(url.href)
  // Back to where the user was.
  if (typeof user?.state === "string" && user.state !== location.href) {
    history.replaceState(null, "", user.state)
    dispatchEvent(new PopStateEvent("popstate"))
  }
}

/** The errors by which a provider says that the session has ended. Any other may pass. */
const endsOfSession = [
  "invalid_grant",
  "access_denied",
  "login_required",
  "consent_required",
  "interaction_required",
  "account_selection_required",
]

/** The authorization code flow with PKCE. The tokens last as long as the tab. */
const openIdConnect = (manager: UserManager): Provider => ({
  async token({ fresh }) {
    const user = await manager.getUser()
    if (user === null || !fresh) return user?.id_token ?? null
    try {
      const renewed = await manager.signinSilent()
      // A provider need not renew the ID token. Then the user must sign in again once it has expired.
      const hasRunOut = renewed?.id_token === user.id_token && user.profile.exp * 1000 < Date.now()
      if (renewed?.id_token && !hasRunOut) return renewed.id_token
    } catch (error) {
      // If this throws, the client asks again.
      if (!(error instanceof ErrorResponse && endsOfSession.includes(error.error ?? ""))) throw error
    }
    await manager.removeUser()
    return null
  },
  async signIn() {
    // Some providers renew tokens only with this scope, and others refuse it.
    const { scopes_supported } = await manager.metadataService.getMetadata()
    const scope = scopes_supported?.includes("offline_access") ? "openid profile offline_access" : "openid profile"
    await manager.signinRedirect({ scope, state: location.href })
  },
  async signOut() {
    const user = await manager.getUser()
    await manager.removeUser()
    if (user?.id_token && await manager.metadataService.getEndSessionEndpoint()) {
      await manager.signoutRedirect({ id_token_hint: user.id_token })
    }
  },
})

/** Asks the nodes for their provider. If the user has just come back from it without a sign-in, `onRefusal` hears why. */
export const loadProvider = async (onRefusal: (error: unknown) => void): Promise<Provider> => {
  const { issuer, clientId } = await (await request("/provider.json")).json()
  if (!issuer) return standIn
  const manager = new UserManager({
    authority: issuer,
    client_id: clientId,
    redirect_uri: `${location.origin}/`,
    post_logout_redirect_uri: `${location.origin}/`,
    // Synod's client asks for a fresh token when it needs one.
    automaticSilentRenew: false,
  })
  await finishSignIn(manager).catch(onRefusal)
  return openIdConnect(manager)
}
