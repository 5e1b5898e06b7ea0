/** The program of the nodes. It has all commands of `synod`: run it with `--help`. */
import { main } from "@synod/synod/cli"
import { invariants, StockServer } from "./service.ts"

main({ services: [StockServer], invariants })
