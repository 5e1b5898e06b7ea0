/**
 * A user's service with one table and a unique index, and the program that serves it.
 *
 * @module
 */
import { Schema } from "effect"
import { RpcGroup } from "effect/rpc"
import { ReplicatedService, Table } from "@synod/synod"
import { main } from "@synod/synod/cli"

const Customer = Schema.Struct({
  id: Schema.String,
  name: Schema.String,
  email: Schema.String,
  balance: Schema.Finite,
  isActive: Schema.Boolean,
  since: Schema.Date,
})
const Rows = Table.schema(Customer, { key: ({ id }) => id, unique: { email: ({ email }) => email } })

const Customers = ReplicatedService.make("Customers", {
  rpcs: RpcGroup.make(),
  state: Rows,
  initial: Table.empty(Rows),
  handlers: {},
})

/** The lines of a CSV file, in the order of the keys, as an export has them. The addresses have no order. */
export function* linesOf(rows: number): Generator<string> {
  yield "id,name,email,balance,isActive,since\n"
  for (let n = 0; n < rows; n++) {
    const [id, mailbox] = [`${n}`.padStart(9, "0"), (Math.imul(n, 0x9E3779B1) >>> 0).toString(36)]
    const since = new Date(1.7e12 + n * 1000).toISOString()
    yield `${id},"Müller, Ada ${n}",${mailbox}@example.com,${(n % 20_000 - 500) / 100},${n % 3 > 0},${since}\n`
  }
}

if (import.meta.main) main({ services: [Customers] })
