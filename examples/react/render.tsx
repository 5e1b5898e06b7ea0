/** Renders the page on a web server. */
// @ts-types="@types/react-dom/server"
import { renderToString } from "react-dom/server"
import { createClient } from "@synod/synod/client"
import { preload } from "@synod/synod/react"
import { App } from "./App.tsx"
import type * as Contracts from "./contracts.ts"

export const render = async (url: string): Promise<string> => {
  const reader = createClient<typeof Contracts>({ url })
  const { Count, Latest } = reader.Guestbook("Paris")
  const preloaded = await preload([Count.live(), Latest.pages({ limit: 20 })]).finally(reader.close)
  return renderToString(
    <main data-preloaded={JSON.stringify(preloaded)}>
      <App preloaded={preloaded} />
    </main>,
  )
}
