/**
 * Before a node serves or takes actors, it asks other partitions for facts that its own log lacks.
 *
 * @module
 */
import { createHash } from "node:crypto"
import { Array as Arr, Effect, Equal, Fiber, Option, Redacted, Stream, Struct } from "effect"
import { merge, ownerOf, type Partition } from "../../model/Partition.ts"
import { Partitions } from "../contract.ts"
import { ifMoved } from "../operator/survey.ts"
import type { Credentials, Incoming } from "../state.ts"
import { clientAt, type Duty, type Node, persist } from "./duty.ts"
import { hasHeir } from "./heirs.ts"

const reportOf = (duty: Duty, other: Partition) =>
  Effect.flatMap(clientAt(duty, other, Partitions.client), ({ Report }) => Report())

/** A partition that is down must not hold up the others for longer. */
const patience = "2 seconds"

const holdsInTime = <E>(check: Effect.Effect<boolean, E>): Effect.Effect<boolean> =>
  Effect.orElseSucceed(Effect.timeout(check, patience), () => false)

/** The report of another partition. If it gives none, a restored cluster may have succeeded it. */
const ask = Effect.fnUntraced(function* (duty: Duty, other: Partition) {
  const search = yield* Effect.forkScoped(holdsInTime(hasHeir(duty.node, other)))
  const report = yield* Effect.option(Effect.timeout(reportOf(duty, other), patience))
  return { other, report, isSucceeded: Option.isNone(report) && (yield* Fiber.join(search)) }
}, Effect.scoped)

type Answer = Effect.Success<ReturnType<typeof ask>>

/** Asks all other partitions. If one says that a restored cluster has replaced this one, it notes that, and ends the check. */
const askAll = Effect.fnUntraced(function* (duty: Duty) {
  const { directory: known, from } = duty.local.ownership.state
  const others = known.filter((other) => other.from !== from)
  const answers = yield* Effect.forEach(others, (other) => ask(duty, other), { concurrency: "unbounded" })
  const reports = Arr.getSomes(answers.map(({ report }) => report))
  const directory = reports.reduce((all, report) => merge(all, report.directory), known)
  if (ownerOf(directory, from).id === duty.node.clusterId()) return answers
  yield* persist("note that it was replaced", duty.own.Learn({ directory }))
  return yield* Effect.interrupt
})

/** The node may learn of further partitions or addresses meanwhile, since it begins to ask while it replays its log. */
const askLatest = Effect.fnUntraced(function* (duty: Duty) {
  while (true) {
    const known = duty.local.ownership.state.directory
    const answers = yield* askAll(duty)
    const hasNews = merge(known, duty.local.ownership.state.directory) !== known
    if (!hasNews || answers.every(({ report }) => Option.isSome(report))) return answers
  }
})

/** Whether one of these partitions still serves, which shows that the restored cluster is only a copy. */
const isVouchedFor = (duty: Duty, answers: ReadonlyArray<Answer>): Effect.Effect<boolean> =>
  Effect.forEach(
    answers.filter(({ report }) => Option.isSome(report)),
    ({ other }) => holdsInTime(Effect.flatMap(clientAt(duty, other, Partitions.client), ({ Serves }) => Serves())),
    { concurrency: "unbounded" },
  ).pipe(Effect.map((all) => all.includes(true)))

const leftBehind = ({ number }: Partition): string =>
  `a restored cluster serves at the address of partition ${number}. If this partition was replaced too, stop its nodes for good. ` +
  `If that cluster is only a copy, start partition ${number}, or stop the copy and restart this node. Partition ${number} ${ifMoved}`

/**
 * Lets the node serve, unless its deployment has gone on without it. A restored cluster at another partition's address may be only a
 * copy. So the log takes no note of that, and the node waits until its own deployment answers.
 */
const checkNotReplaced = Effect.fnUntraced(function* (duty: Duty) {
  let answers = yield* askLatest(duty)
  const lost = answers.find(({ isSucceeded }) => isSucceeded)?.other
  const isBack = ({ other, report }: Answer) => other.from === lost?.from && Option.isSome(report)
  while (lost !== undefined && !answers.some(isBack) && !(yield* isVouchedFor(duty, answers))) {
    duty.local.withhold(leftBehind(lost))
    answers = yield* Effect.delay(askAll(duty), "1 second")
  }
  duty.local.admit()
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
  yield* checkNotReplaced(duty)
})

const shortDigestOf = (setting: Redacted.Redacted): string =>
  createHash("sha256").update(Redacted.value(setting).trim()).digest("hex").slice(0, 3)

export const credentialsOf = ({ secret, token }: Node): Credentials => ({
  secret: shortDigestOf(secret),
  token: Option.isSome(token) ? shortDigestOf(token.value) : "",
})
