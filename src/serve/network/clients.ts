/**
 * A node's port for clients: WebSockets for its services, and HTTP.
 *
 * @module
 */
import { Effect, Layer, Option } from "effect"
import { ReplicatedLog } from "../../protocols/ReplicatedLog.ts"
import { Replica, ReplicatedClient } from "../../replicated/mod.ts"
import * as Server from "../../replicated/server/mod.ts"
import * as Http from "../../services/http/mod.ts"
import { directRoutes } from "../../services/http/procedures/direct.ts"
import { path as backupPath, snapshotPath } from "../backup/format.ts"
import * as Backup from "../backup/route.ts"
import { Seat } from "../membership/Seat.ts"
import { builtIn, NodeServices } from "../services.ts"
import type { Member } from "../settings/Member.ts"
import type { Settings } from "../settings/settings.ts"
import { Version } from "../version.ts"
import * as Certificates from "./certificates.ts"
import { roomForClients } from "./openFiles.ts"
import * as OwnCertificates from "./ownCertificates.ts"
import { type Handler, OwnRoutes, routes } from "./routes.ts"

/** The options of the node's port for clients, except for its address. */
const optionsOf = Effect.fnUntraced(function* (settings: Settings) {
  const { allowOrigin, listen, node, operatorToken, token } = settings
  const tls = yield* Certificates.ofClients(settings)
  const options: Server.Options = {
    node,
    listen: { hostname: listen, port: 0 },
    origins: Option.match(allowOrigin, { onNone: () => [], onSome: (origins) => origins.split(",") }),
    limits: { connections: yield* roomForClients(Server.mostConnections) },
    ...Option.isSome(token) ? { token: token.value } : {},
    ...Option.isSome(operatorToken) ? { operatorToken: operatorToken.value } : {},
    operatorPaths: [backupPath, snapshotPath, "/v1/members/"],
    ...tls === undefined ? {} : { tls: { ...tls, optional: settings.tls === "optional" } },
  }
  yield* Server.check(options)
  return options
})

/** The origins of pages that these members serve. Such a page must reach the other members when its own has failed. */
const originsOf = (members: ReadonlyArray<Member>, { tls }: Server.Options): ReadonlyArray<string> =>
  members.flatMap(({ clientPort, host }) =>
    (host === "127.0.0.1" ? [host, "localhost"] : [host]).flatMap((name) =>
      URL.parse(`${tls === undefined ? "http" : "https"}://${name}:${clientPort}`)?.origin ?? []
    )
  )

/** The HTTP routes of the node. */
const makeRoutes = Effect.fnUntraced(function* ({ node, token }: Settings) {
  const replica = yield* Replica
  const context = yield* Effect.context<never>()
  const all = yield* NodeServices
  const own = all.filter((service) => !builtIn.includes(service))
  const readyMade = all.filter((service) => builtIn.includes(service))
  const api = yield* Http.make({ readyMade, own, replica })
  const accessOf = (guest: string | undefined) => ({ guest, showsToken: Option.isSome(token) && guest === undefined })
  const services: Handler = (request, guest) => api(request, accessOf(guest))
  // The first description of the API blocks the node for about 30 ms, and up to 15 ms more for each of the author's
  // services. That is too long once clients wait, so a node with such services makes it now.
  if (own.length > 0) {
    yield* Effect.promise(async () => (await services(new Request("http://localhost/openapi.json"))).body?.cancel())
  }
  const [log, members, program] = [yield* ReplicatedLog, yield* Seat, yield* Version]
  const origin = Effect.sync(() => ({
    cluster: members.identity(),
    node,
    protocol: members.book.view.protocol,
    program,
  }))
  return {
    routes: routes(log, replica, context, yield* Backup.route(log, origin, services, replica.snapshot)),
    directRoutes: directRoutes(all, { client: yield* ReplicatedClient, versions: replica }, accessOf),
  }
})

/** The port of the node that these settings describe. Checks them at once, before anything is created. */
export const portOf = (settings: Settings) =>
  Effect.map(optionsOf(settings), (options) =>
    Layer.effectDiscard(Effect.gen(function* () {
      const { book, self } = yield* Seat
      const names = [...settings.members, ...book.listed].map(({ host }) => host)
      const listen = { hostname: settings.listen, port: self.clientPort }
      const origins = [...options.origins ?? [], ...originsOf([...settings.members, ...book.listed], options)]
      const [findOwn, services] = [yield* OwnRoutes, yield* NodeServices]
      const isOpen = (method: string, url: URL) => findOwn(method, url)?.isOpen ?? Http.isOpen(services, url.pathname)
      const routes = yield* makeRoutes(settings)
      const { url } = yield* Server.make({ ...options, listen, names, origins, isOpen, ...routes })
      yield* Effect.logInfo(
        `serves clients at ${url.replace(/^ws/, "http")}, peers at port ${self.peerPort}; version ${yield* Version}`,
      )
      yield* OwnCertificates.watch({ ...settings, members: [self] })
    })))
