/** A program with singletons and routes. `MISTAKE` plants a bug, and some parts try to reach `FILE` and `PORT`. */
import { writeFileSync } from "node:fs"
import process from "node:process"
import { Effect, Layer, Schema, Stream } from "effect"
import { HttpRouter, HttpServerRequest, HttpServerResponse } from "effect/http"
import { Rpc, RpcGroup } from "effect/rpc"
import { Invariant, Live, ReadOnly, ReplicatedService } from "@synod/synod"
import { main } from "@synod/synod/cli"
import { Till } from "../replicated/gate/till.ts"

const { FILE: file, MISTAKE: mistake, PORT: port } = process.env

const Letter = Schema.Struct({ text: Schema.String })

const Mailroom = ReplicatedService.make("Mailroom", {
  rpcs: RpcGroup.make(
    Rpc.make("Post", { payload: Letter }),
    Rpc.make("Count", { success: Schema.Int }).annotate(ReadOnly, true),
  ),
  state: Schema.Struct({ count: Schema.Int, isSpoiled: Schema.Boolean }),
  initial: { count: 0, isSpoiled: false },
  handlers: {
    *Post({ count, isSpoiled }, { text }) {
      const isWrong = mistake === "handler" ? count === 5 : text === `from the ${mistake}`
      return [{ count: count + 1, isSpoiled: isSpoiled || isWrong }, undefined]
    },
    *Count(state) {
      return [state, state.count]
    },
  },
})

const post = (text: string) => Effect.flatMap(Mailroom.client, ({ Post }) => Post({ text }))
const write = () => file && writeFileSync(file, "")
const send = Effect.promise(async () => {
  await Promise.resolve()
  if (port) await fetch(`http://127.0.0.1:${port}`)
})
const ok = Effect.as(HttpServerResponse.empty())

if (mistake === "load") writeFileSync(`${file}.loaded`, "")

main({
  services: [Mailroom, Till],
  invariants: [Invariant.make("no letter is spoiled", [Mailroom], ({ isSpoiled }) => !isSpoiled)],
  singletons: {
    poster: () => Effect.forever(Effect.delay(post("from the singleton"), 200)),
    counter: () => Stream.runDrain(Live.all({ count: Mailroom.live.Count() })),
    cashier: () => Stream.runDrain(Live.all({ count: Mailroom.live.Count(), total: Till.live.Total() })),
    writer: () => Effect.sync(() => (console.log("writing"), write())),
    sender: () => Effect.uninterruptible(send),
  },
  routes: Layer.mergeAll(
    HttpRouter.add(
      "POST",
      "/letters/:box",
      ok(Effect.andThen(HttpServerRequest.schemaBodyJson(Letter), post("from the route"))),
    ),
    HttpRouter.add("GET", "/send", ok(send)),
  ),
})
