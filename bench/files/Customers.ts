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

export const Customers = ReplicatedService.make("Customers", {
  rpcs: RpcGroup.make(),
  state: Rows,
  initial: Table.empty(Rows),
  handlers: {},
})

/** The customer with this number, as JSON. The keys have the order of the numbers, and the addresses have none. */
export const customerOf = (n: number) => ({
  id: `${n}`.padStart(9, "0"),
  name: `Müller, Ada ${n}`,
  email: `${(Math.imul(n, 0x9E3779B1) >>> 0).toString(36)}@example.com`,
  balance: (n % 20_000 - 500) / 100,
  isActive: n % 3 > 0,
  since: new Date(1.7e12 + n * 1000).toISOString(),
})

/** The lines of a CSV file, in the order of the keys, as an export has them. */
export function* linesOf(rows: number): Generator<string> {
  yield "id,name,email,balance,isActive,since\n"
  for (let n = 0; n < rows; n++) {
    const { balance, email, id, isActive, name, since } = customerOf(n)
    yield `${id},"${name}",${email},${balance},${isActive},${since}\n`
  }
}

if (import.meta.main) main({ services: [Customers] })
