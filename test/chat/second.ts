/** A second version of the chat. Its migration rewrites the posts, so that a page shows when it has run. */
import { Schema } from "effect"
import { Migration } from "@synod/synod"
import { main } from "@synod/synod/cli"
import { openRoutes, services } from "../../examples/chat/main.ts"

const Text = Schema.Struct({ text: Schema.String })
const loud = Migration.rows("loud", {
  table: "state.posts",
  from: Text,
  to: Text,
  convert: ({ text }) => ({ text: text.toUpperCase() }),
})

main({
  services: services.map((service) =>
    service.name === "Room" ? { ...service, version: "2", migrations: [loud] } : service
  ),
  openRoutes,
})
