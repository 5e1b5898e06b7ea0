/** The program of the nodes. It has all commands of `synod`: run it with `--help`. */
import { main } from "@synod/synod/cli"
import { invariants, TasksServer } from "./server/handlers.ts"
import { openRoutes } from "./server/routes.ts"
import { signIn } from "./server/signIn.ts"

// The tests that `check` writes import these.
export const services = [TasksServer.provide(signIn)]
export { invariants }

main({ services, openRoutes, invariants })
