/** Real roles on a few nodes, where nothing moves unless a witness moves it. A list of nodes is a string of their letters. */
import { Address, NodeId } from "../../../src/model/mod.ts"
import { Message, type Output, type Role, runStep } from "../../../src/role/mod.ts"
import { simulatedKeys } from "../../../src/testing/simulation/World.ts"

export const id = (name: string): NodeId.NodeId => NodeId.NodeId.make(name)

export interface Flight {
  readonly from: Address.Address
  readonly to: Address.Address
  readonly message: Message.Any
}

interface Running {
  readonly self: Address.Address
  readonly role: Role.Role
  readonly timers: Set<string>
  state: object
}

/** Whether a message between two nodes fits a pattern such as `Commit` or `Commit to bc`. */
const fits = ({ from, message, to }: Flight, pattern: string): boolean => {
  const [tag, receivers = to.node] = pattern.split(" to ")
  return from.node !== to.node && message._tag === tag && receivers.includes(to.node)
}

export class Script {
  readonly nodes: string
  /** All messages and events so far. */
  protected readonly history: Array<{ readonly node: string; readonly message: Message.Any }> = []
  private readonly members: ReadonlyArray<NodeId.NodeId>
  private readonly running: ReadonlyArray<Running>
  private flying: Array<Flight> = []
  private draws = 0

  constructor(nodes: string, roles: ReadonlyArray<Role.Role>) {
    this.nodes = nodes
    this.members = Array.from(nodes, id)
    this.running = this.members.flatMap((node) =>
      roles.map((role) => ({ self: Address.make(node, role.name), role, timers: new Set<string>(), state: {} }))
    )
    this.restart(nodes)
  }

  /** The messages and events of a kind that these nodes have made. */
  said<A extends Message.Any>(nodes: string, kind: Message.Kind<A>): ReadonlyArray<A> {
    return this.history.flatMap(({ message, node }) =>
      nodes.includes(node) && Message.is(kind, message) ? [message] : []
    )
  }

  /** A client gives a message to the first role of a node. */
  ask(node: string, message: Message.Any): void {
    for (const one of this.on(node).slice(0, 1)) this.step(one, { _tag: "Message", message }, this.clientOf(node))
  }

  clientOf(node: string): Address.Address {
    return Address.make(id(node), "Client")
  }

  /** A liar sends a message that its role would not. */
  lie(liar: string, receivers: string, message: Message.Any): void {
    for (const one of this.on(receivers)) this.step(one, { _tag: "Message", message }, { ...one.self, node: id(liar) })
  }

  /** Fires a timer at those of the nodes where it runs. */
  fire(nodes: string, name: string): void {
    for (const one of this.on(nodes)) if (one.timers.delete(name)) this.step(one, { _tag: "Timer", name })
  }

  /** Delivers the messages among these nodes, and their answers, except those that fit a pattern. The rest stays on its way. */
  deliver(nodes: string, ...except: ReadonlyArray<string>): void {
    const passes = (flight: Flight) =>
      nodes.includes(flight.from.node) && nodes.includes(flight.to.node) && !except.some((one) => fits(flight, one))
    for (let next; (next = this.flying.findIndex(passes)) >= 0;) this.arrive(this.flying.splice(next, 1))
  }

  /** Like `deliver`, but the rest is lost. */
  exchange(nodes: string, ...except: ReadonlyArray<string>): void {
    this.deliver(nodes, ...except)
    this.flying = []
  }

  /** Takes messages off the network, so that they can `arrive` later. */
  delay(pattern: string): ReadonlyArray<Flight> {
    const delayed = this.flying.filter((flight) => fits(flight, pattern))
    this.flying = this.flying.filter((flight) => !delayed.includes(flight))
    return delayed
  }

  arrive(flights: ReadonlyArray<Flight>): void {
    for (const { from, message, to } of flights) {
      const receiver = this.running.find(({ self }) => Address.equals(self, to))
      if (receiver !== undefined) this.step(receiver, { _tag: "Message", message }, from)
    }
  }

  /** Restarts nodes on their own disks, or on another. */
  restart(nodes: string, disk?: object): void {
    for (const one of this.on(nodes)) {
      const { role, self, state } = one
      const kept = Object.entries(state).filter(([field]) => [...role.durable, ...role.lazy].includes(field))
      one.state = { ...role.initial({ self, members: this.members }), ...disk ?? Object.fromEntries(kept) }
      one.timers.clear()
      this.step(one, { _tag: "Start" })
    }
  }

  /** The harm, if nodes have reported different decisions of this kind. */
  disagreement<A extends Message.Any>(kind: Message.Kind<A>, valueOf: (decided: A) => unknown): string | undefined {
    const values = new Set(this.said(this.nodes, kind).map((decided) => JSON.stringify(valueOf(decided))))
    return values.size > 1 ? `nodes decide both ${[...values].join(" and ")}` : undefined
  }

  private on(nodes: string): ReadonlyArray<Running> {
    return this.running.filter(({ self }) => nodes.includes(self.node))
  }

  private step(one: Running, stimulus: Role.Stimulus, from = one.self): void {
    const { role, self } = one
    const outputs: Array<Output> = []
    const randomInt = (bound: number) => this.draws++ % bound
    const step = { self, members: this.members, from, outputs, randomInt, keys: simulatedKeys(self.node) }
    one.state = runStep(role, runStep(role, one.state, stimulus, step), { _tag: "Drained" }, { ...step, from: self })
    for (const output of outputs) this.carryOut(one, output)
  }

  private carryOut({ self, timers }: Running, output: Output): void {
    if (output._tag === "SetTimer") timers.add(output.name)
    if (output._tag === "CancelTimer") timers.delete(output.name)
    if (output._tag === "Emit") this.history.push({ node: self.node, message: output.event })
    if (output._tag !== "Send" && output._tag !== "Broadcast") return
    const { message } = output
    const receivers = output._tag === "Send" ? [output.to] : (output.among ?? this.members)
      .filter((node) => output.includeSelf || node !== self.node).map((node) => Address.make(node, output.role))
    this.history.push({ node: self.node, message })
    this.flying.push(...receivers.map((to) => ({ from: self, to, message })))
  }
}
