/**
 * Carries a node's relays to the ports for clients of the others.
 *
 * @module
 */
import { Effect, type Scope } from "effect"
import { Timers } from "../../internal/time/Timers.ts"
import type { NodeId } from "../../model/NodeId.ts"
import { Question } from "../../replicated/client/Inquiry.ts"
import { type Asker, Link } from "../../replicated/client/Link.ts"
import type { Transport } from "../../replicated/client/Transport.ts"
import type { Options } from "../../replicated/replica/byzantine/make.ts"

const ignore = () => {}

/** Sends the latest relay to one node, and connects for that if necessary. */
class Courier {
  readonly link: Link
  private latest: Question | undefined
  private readonly asker: Asker

  constructor(link: Link) {
    this.link = link
    this.asker = { opened: () => this.flush(), slow: ignore, silent: ignore, lost: ignore, take: ignore, retry: ignore }
    link.tell(this.asker)
  }

  send(question: Question): void {
    this.latest?.end()
    this.latest = question
    if (this.link.isOpen) this.flush()
    else this.link.open()
  }

  private flush(): void {
    if (this.latest !== undefined) this.link.ask(this.latest, this.asker)
  }
}

/** Makes a function that sends relays, until the scope closes. */
export const make: (
  transports: ReadonlyMap<NodeId, Transport>,
) => Effect.Effect<Options["relay"], never, Scope.Scope> = Effect.fnUntraced(function* (transports) {
  const { after } = yield* Timers
  const couriers = new Map(Array.from(transports, ([node, to]) => [node, new Courier(new Link(to, after))]))
  yield* Effect.addFinalizer(() => Effect.sync(() => couriers.forEach(({ link }) => link.close())))
  return (to, relay) => couriers.get(to)?.send(new Question((id) => ({ ...relay, id }), ignore))
})
