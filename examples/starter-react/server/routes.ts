/** The routes that anybody may request: those of sign-in, and the files that Vite has built. */
import { fileURLToPath } from "node:url"
import { Layer } from "effect"
import { HttpStaticServer } from "effect/http"
import { signInRoutes } from "./signIn.ts"

const page = HttpStaticServer.layer({ root: fileURLToPath(new URL("../dist", import.meta.url)), spa: true })

export const openRoutes = Layer.mergeAll(signInRoutes, page)
