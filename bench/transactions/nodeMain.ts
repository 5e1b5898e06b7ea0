/**
 * `synod`, with a bank among its services.
 *
 * @module
 */
import { main } from "../../src/cli/mod.ts"
import { Bank } from "../../src/testing/builtin/bank/Bank.ts"

main({ services: [Bank] })
