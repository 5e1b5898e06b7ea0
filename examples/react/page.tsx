/// <reference lib="dom" />
/** Continues in the browser from what `render.tsx` has made. */
// @ts-types="@types/react-dom/client"
import { hydrateRoot } from "react-dom/client"
import { App } from "./App.tsx"

const main = document.querySelector("main")!
hydrateRoot(main, <App preloaded={JSON.parse(main.dataset.preloaded!)} />)
