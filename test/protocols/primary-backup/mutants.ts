/** Known mistakes of primary/backup. */
import type { ServerState } from "../../../src/protocols/primary-backup/Server.ts"
import { failOver, type Server } from "../../../src/testing/builtin/worlds/primaryBackup.ts"
import type { Bug } from "../../catalogue/Bug.ts"
import { exploring } from "../../catalogue/exploring.ts"
import * as worlds from "./worlds.ts"

const bug = exploring(failOver, /^agreement|acknowledged write|names one view/)

/** A server that handles everything as if its state were another. */
const believing = (wrong: (state: ServerState) => Partial<ServerState>) => (server: Server): Server => ({
  ...server,
  handle: (state, ...rest) => server.handle({ ...state, ...wrong(state) }, ...rest),
})

export const mutants: ReadonlyArray<Bug> = [
  bug("primary/backup: a backup is promoted while it still copies", {
    source: "dslabs, lab 2",
    states: 30_000,
    world: worlds.recruit,
    wrong: { mistake: believing(({ view }) => ({ inStep: view.number })) },
  }),
  bug("primary/backup: a server that lost its disk passes for its old self", {
    source: "MIT 6.824 (2015), lab 2",
    states: 10_000,
    world: worlds.wiped,
    wrong: { mistake: believing(({ disk }) => ({ disk: Math.min(disk, 1) })) },
  }),
  bug("primary/backup: a member proposes its own view although another may be chosen", {
    source: "Paxos Made Simple, 2.2",
    states: 30_000,
    world: worlds.duel,
    wrong: {
      mistake: (server) => ({
        ...server,
        handle(state, stimulus, context) {
          const paxos = stimulus._tag === "Message" && stimulus.message._tag === "Paxos" ? stimulus.message : undefined
          if (paxos?.message._tag !== "Promise") return server.handle(state, stimulus, context)
          const message = { ...paxos, message: { ...paxos.message, accepted: null } }
          return server.handle(state, { _tag: "Message", message }, context)
        },
      }),
    },
  }),
]
