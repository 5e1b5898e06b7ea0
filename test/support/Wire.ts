/** Connections of a client that a script delays and breaks. */
import type { Transport } from "../../src/replicated/client/Transport.ts"

type Direction = "requests" | "responses"

/** The network between one client and all nodes. Each connection keeps the order of its messages. */
export class Wire {
  private readonly held = new Map<Direction, Array<() => void>>()
  private readonly cuts = new Set<() => void>()

  /** Delays all messages in a direction from now on. */
  hold(direction: Direction): void {
    this.held.set(direction, [])
  }

  /** Delivers the delayed messages, and delays no more. */
  release(): void {
    for (const deliver of this.takeHeld()) deliver()
  }

  /** Breaks the connections at the client's end, and delays no more. The result lets their requests arrive after all. */
  cut(): () => void {
    const late = this.takeHeld()
    for (const cut of [...this.cuts]) cut()
    return () => late.forEach((deliver) => deliver())
  }

  around({ address, connect }: Transport): Transport {
    return {
      address,
      connect: (listener) => {
        const lost: typeof listener.lost = (problem) => this.cuts.delete(cut) && listener.lost(problem)
        const cut = () => lost("the connection broke")
        this.cuts.add(cut)
        const close = connect({
          lost,
          silent: () => this.cuts.has(cut) && listener.silent(),
          opened: (node, send, cluster) =>
            this.cuts.has(cut) &&
            listener.opened(node, (request) => this.pass("requests", () => send(request)), cluster),
          responded: (response) => this.pass("responses", () => this.cuts.has(cut) && listener.responded(response)),
        })
        return () => this.cuts.delete(cut) && close()
      },
    }
  }

  private pass(direction: Direction, deliver: () => void): void {
    const held = this.held.get(direction)
    if (held === undefined) deliver()
    else held.push(deliver)
  }

  private takeHeld(): ReadonlyArray<() => void> {
    const all = [...this.held.values()].flat()
    this.held.clear()
    return all
  }
}
