/**
 * The views of a deployed node. They also refuse changes that cannot work over a real network, or during an upgrade.
 *
 * @module
 */
import { Effect, Layer, Stream } from "effect"
import * as Location from "../../model/Location.ts"
import type { NodeId } from "../../model/NodeId.ts"
import { type Change, ChangeRefused, type Roster } from "../../model/Reconfiguration.ts"
import * as View from "../../model/View.ts"
import { Views } from "../../protocols/Views.ts"
import { Members, removal } from "./Members.ts"

const isUsable = (address: string): boolean => {
  const location = Location.parse(address)
  if (location === undefined || Location.format(location) !== address) return false
  const { clientPort, host, peerPort } = location
  return /^[\w.:[\]-]{1,253}$/.test(host) && clientPort !== peerPort &&
    [clientPort, peerPort].every((port) => port > 0 && URL.canParse(`ws://${host}:${port}`))
}

const problemWith = (change: Change, outdated: ReadonlyArray<NodeId>): string | undefined => {
  if ("address" in change && !isUsable(change.address)) {
    return `"${change.address}" is not an address. Write HOST:PEER-PORT:CLIENT-PORT, with two different ports`
  }
  const leaving = change._tag === "Remove" ? change.node : change._tag === "Replace" ? change.old : undefined
  if (outdated.length === 0 || outdated.some((node) => node === leaving)) return undefined
  return `the cluster has nodes of a version whose members are fixed. Upgrade or remove ${outdated.join(", ")} first`
}

const describe = ({ learners, members, number, protocol }: View.View): string =>
  `view ${number}: ${protocol}, members ${View.namesOf(members).join(", ")}` +
  (learners.length === 0 ? "" : `; learners ${View.namesOf(learners).join(", ")}`)

/** Adds the checks. It also logs each new view, and passes it on to the address book. */
export const layer: Layer.Layer<Views, never, Views | Members> = Layer.effect(
  Views,
  Effect.gen(function* () {
    const views = yield* Views
    const { book, outdated, self } = yield* Members
    const enter = Effect.fnUntraced(function* (view: View.View) {
      book.enter(view)
      yield* Effect.logInfo(describe(view))
      if (!View.lists(book.view, self.id)) yield* Effect.logWarning(removal)
    })
    yield* Effect.forkScoped(Stream.runForEach(Stream.filter(views.changes, ({ number }) => number > 1), enter))
    const advance = Effect.fnUntraced(function* (change: Change) {
      const problem = problemWith(change, yield* outdated)
      return problem === undefined ? yield* views.advance(change) : yield* new ChangeRefused({ problem })
    })
    const roster = Effect.zipWith(views.roster, outdated, (roster, outdated): Roster => ({
      ...roster,
      nodes: roster.nodes.map((one) => outdated.includes(one.node) ? { ...one, state: "not upgraded" } : one),
    }))
    return { ...views, advance, roster }
  }),
)
