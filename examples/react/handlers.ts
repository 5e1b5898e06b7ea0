/** What the nodes run. Nodes with a token would need a sign-in for pages: docs/sign-in.md. */
import { Schema } from "effect"
import { Actor, Table } from "@synod/synod"
import { Entry, Guestbook, TooLong } from "./contracts.ts"

const limit = 80

export const guestbooks = Actor.implement(Guestbook, {
  state: Schema.Int,
  initial: 0,
  tables: { entries: Table.schema(Entry, { key: "number" }) },
  handlers: {
    *Sign({ text }, book) {
      if (text.length > limit) return yield* new TooLong({ limit })
      const number = yield* book.update((count) => count + 1)
      yield* book.entries.set({ number, text })
    },
    Count: (_, book) => book.state,
    Latest: (paging, book) => book.entries.page({ ...paging, reverse: true }),
  },
})
