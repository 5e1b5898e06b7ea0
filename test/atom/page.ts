/// <reference lib="dom" />
/** A page in React. It notes every list that it has drawn. */
import { useAtomSet, useAtomValue } from "@effect/atom-react"
import { Effect } from "effect"
import { AsyncResult } from "effect/reactivity"
// @ts-types="@types/react"
import { createElement as h } from "react"
// @ts-types="@types/react-dom/client"
import { createRoot } from "react-dom/client"
import { WebSocketClient } from "@synod/synod"
import { Atoms } from "@synod/synod/atom"
import { Lines } from "./lines.ts"

const query = new URLSearchParams(location.search)
const synod = Atoms.make(WebSocketClient.layer({ urls: query.getAll("node"), timeout: "2 minutes" }))
const lines = synod.pages(Lines.live.Latest, { size: 2 })
const add = synod.call((text: string) => Effect.flatMap(Lines.client, ({ Add }) => Add({ text })), {
  optimistic: (text, update) => update(lines, (all) => ({ ...all, rows: [{ number: -1, text }, ...all.rows] })),
})

const drawn: Array<ReadonlyArray<string>> = []
let count = 0

const Page = () => {
  const [shown, more, send] = [useAtomValue(lines), useAtomSet(lines), useAtomSet(add)]
  const texts = AsyncResult.isSuccess(shown) ? shown.value.rows.map(({ text }) => text) : []
  drawn.push(texts)
  return h(
    "div",
    null,
    h("button", { id: "add", onClick: () => send(`${query.get("name")}${count++}`) }, "Add"),
    h("button", { id: "more", onClick: () => more() }, "More"),
    h("p", { id: "lines", "aria-busy": shown.waiting }, texts.join(" ")),
  )
}

Object.assign(globalThis, { drawn })
createRoot(document.querySelector("main")!).render(h(Page))
