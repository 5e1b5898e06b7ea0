/** Books seats at the node of `main.ts dev`. The same code runs in a web page. Set SYNOD_URL to use another port. */
import process from "node:process"
import { createClient } from "@synod/synod/client"
import type { App } from "./contracts.ts"

const url = process.env.SYNOD_URL ?? "http://localhost:7200"
const token = () => fetch(`${url}/dev/token?user=ann`).then((response) => response.text())

const synod = createClient<App>({ url, token })
const show = synod.Show("hamlet")

const free = show.Free.live()
const stop = free.subscribe(() => console.log(`${free.get().data} seats are free`))
await free.ready()

const seat = await show.Book({ guest: "Ann" })
console.log(`Ann has seat ${seat}`)

for (const guest of ["Bob", "Cleo", "Dan"]) {
  const { status, data, error } = await show.Book.try({ guest })
  if (status === "success") console.log(`${guest} has seat ${data}`)
  else if (status === "unknown") console.log(`${guest} may have a seat: look at the tickets`)
  else if (error.declared?._tag === "SoldOut") console.log(`all ${error.declared.seats} seats are sold`)
  else console.log(`no seat for ${guest}: ${error.message}`)
}

const tickets = show.Tickets.pages({ limit: 2 })
const { data: first } = await tickets.ready()
console.log(first?.rows.map(({ guest }) => guest).join(", "))
if (first?.hasMore) tickets.loadMore()

stop()
await synod.close()
