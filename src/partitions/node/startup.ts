/**
 * Before a node serves or takes actors, it asks other partitions for facts that its own log lacks.
 *
 * @module
 */
import { createHash } from "node:crypto"
import { Array as Arr, Effect, Equal, Option, Redacted, Stream, Struct } from "effect"
import { merge, ownerOf, type Partition } from "../../model/Partition.ts"
import { Partitions } from "../contract.ts"
import type { Credentials, Incoming } from "../state.ts"
import { clientAt, type Duty, type Node, persist } from "./duty.ts"

const reportOf = (duty: Duty, other: Partition) =>
  Effect.flatMap(clientAt(duty, other, Partitions.client), ({ Report }) => Report())

/** A partition that is down must not hold up the others for longer. */
const patience = "2 seconds"

/** Lets the node serve, unless a restored cluster has replaced its own, which has this id. */
const checkNotReplaced = Effect.fnUntraced(function* (duty: Duty, id: string | null) {
  const { directory: known, from } = duty.local.ownership.state
  const reports = yield* Effect.forEach(
    known.filter((other) => other.from !== from),
    (other) => Effect.option(Effect.timeout(reportOf(duty, other), patience)),
    { concurrency: "unbounded" },
  )
  const directory = Arr.getSomes(reports).reduce((all, report) => merge(all, report.directory), known)
  if (ownerOf(directory, from).id === id) duty.local.admit()
  else yield* persist("note that it was replaced", duty.own.Learn({ directory }))
})

/** Lets a spare node take the pages of a split, once it can work with the source. After the cut it would be too late. */
const checkFitsSource = Effect.fnUntraced(function* (duty: Duty, { credentials, source }: Incoming) {
  const { local, own, partitions } = duty
  // It may only be replaying its log.
  if ((yield* own.Report()).mode !== "spare") return
  const other = Struct.keys(credentials).find((setting) => credentials[setting] !== duty.credentials[setting])
  if (other !== undefined) {
    return local.refuse(`the new nodes have another "${other}": start them with that of the others`)
  }
  partitions.learn([], local.ownership.state.from)
  yield* Effect.tapError(
    reportOf(duty, source),
    ({ message }) =>
      Effect.sync(() =>
        local.refuse(
          `the new nodes cannot reach partition ${source.number}; check their network and "clientAuthority": ${message}`,
        )
      ),
  )
  local.admit()
}, (effect) => persist("reach the source of its actors", effect))

/** Runs each check when it applies. `inform` tells the node's client of the other partitions, if there are any. */
export const checkAtStart = Effect.fnUntraced(function* (duty: Duty, inform: () => boolean) {
  const { changes } = duty.local
  while (duty.node.clusterId() === null) yield* Effect.sleep("20 millis")
  duty.local.identify()
  const asSpare = changes.pipe(
    Stream.map(({ state }) => state.incoming),
    Stream.changesWith((a, b) => Equal.equals([a?.source, a?.credentials], [b?.source, b?.credentials])),
    Stream.switchMap((incoming) => incoming ? Stream.fromEffect(checkFitsSource(duty, incoming)) : Stream.empty),
  )
  yield* Effect.raceFirst(
    Stream.runDrain(asSpare),
    Stream.runHead(Stream.filter(changes, ({ isChecking }) => isChecking)),
  )
  while (!inform()) yield* Effect.sleep("100 millis")
  yield* checkNotReplaced(duty, duty.node.clusterId())
})

const shortDigestOf = (setting: Redacted.Redacted): string =>
  createHash("sha256").update(Redacted.value(setting).trim()).digest("hex").slice(0, 3)

export const credentialsOf = ({ secret, token }: Node): Credentials => ({
  secret: shortDigestOf(secret),
  token: Option.isSome(token) ? shortDigestOf(token.value) : "",
})
