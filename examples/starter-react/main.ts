/** The program of the nodes. It has all commands of `synod`: run it with `--help`. */
import { main } from "@synod/synod/cli"
import { invariants, TasksServer } from "./server/handlers.ts"
import { openRoutes } from "./server/routes.ts"
import { signIn } from "./server/signIn.ts"

main({ services: [TasksServer.provide(signIn)], openRoutes, invariants })
