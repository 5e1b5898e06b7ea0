/// <reference lib="dom" />
/** Starts `page.tsx` in a browser, or continues from what a server has rendered. */
// @ts-types="@types/react"
import { createElement, startTransition } from "react"
// @ts-types="@types/react-dom"
import { flushSync } from "react-dom"
// @ts-types="@types/react-dom/client"
import { createRoot, hydrateRoot } from "react-dom/client"
import { createClient } from "@synod/synod/client"
import { SynodProvider } from "@synod/synod/react"
import type * as App from "./board.ts"
import { Page, type PageProps, probes, tokenOf } from "./page.tsx"

let user: string | null = "ada"
const synod = createClient<typeof App>({ url: "/", token: () => user && tokenOf(user), timeoutMs: 120_000 })

const statuses: Array<string> = []
synod.connection.subscribe(() => statuses.push(synod.connection.get().status))

const signIn = (name: string | null) => {
  user = name
  synod.refreshToken()
}

const start = (props: Omit<PageProps, "synod">) => {
  const main = document.querySelector("main")!
  const page = createElement(Page, { ...props, synod })
  if (props.preloaded === undefined) createRoot(main).render(page)
  else hydrateRoot(main, page)
}

/** Mounts only the provider, and the hooks once another user has signed in. */
const startAsNext = (props: Omit<PageProps, "synod">, name: string) => {
  const root = createRoot(document.querySelector("main")!)
  flushSync(() => root.render(createElement(SynodProvider, { client: synod, preloaded: props.preloaded })))
  synod.user.subscribe(() => root.render(createElement(Page, { ...props, synod })))
  signIn(name)
}

Object.assign(globalThis, probes, { signIn, start, startAsNext, startTransition, statuses })
