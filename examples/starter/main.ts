/** The program of the nodes. It has all commands of `synod`: run it with `--help`. */
import { main } from "@synod/synod/cli"
import { invariants, StockServer } from "./service.ts"

// The tests that `check` writes import these.
export const services = [StockServer]
export { invariants }

main({ services, invariants })
