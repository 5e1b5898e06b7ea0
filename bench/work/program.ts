/**
 * The program whose work is counted.
 *
 * @module
 */
import { main } from "@synod/synod/cli"
import { CounterServer, SenderServer } from "../actors/program.ts"
import { Customers } from "../files/Customers.ts"

main({ services: [CounterServer, SenderServer, Customers] })
