/** Calls the node of `main.ts dev` as Ann. Set SYNOD_URL to reach it at another port. */
import process from "node:process"
import { Console, Effect } from "effect"
import { WebSocketClient } from "@synod/synod"
import { List } from "./lists.ts"

const url = process.env.SYNOD_URL ?? "http://localhost:7200"

const userToken = async () => {
  const response = await fetch(`${url}/dev/token?user=ann`)
  if (!response.ok) throw new Error(`no token: status ${response.status}`)
  return response.text()
}

const client = WebSocketClient.layer({ urls: [url], userToken })

const shop = Effect.gen(function* () {
  const list = (yield* List.client)("ann")
  yield* list.Add({ item: "milk" })
  yield* Console.log(`Ann needs ${yield* list.Items()}`)
})

await Effect.runPromise(Effect.provide(shop, client))
