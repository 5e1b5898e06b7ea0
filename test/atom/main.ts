/** The nodes behind `page.ts`. */
import { HttpRouter, HttpServerResponse } from "effect/http"
import { main } from "@synod/synod/cli"
import { Lines } from "./lines.ts"

main({ services: [Lines], openRoutes: HttpRouter.add("GET", "/", HttpServerResponse.html("<main></main>")) })
