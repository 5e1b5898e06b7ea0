/** Replicas of PBFT whose steps a test chooses. A test can sign as any member, so it plays the liar itself. */
import { Effect, type Schema } from "effect"
import { Address, Signed } from "../../../src/model/mod.ts"
import { NodeId } from "../../../src/model/NodeId.ts"
import { majority } from "../../../src/model/Quorum.ts"
import { Slot } from "../../../src/model/Slot.ts"
import { Decided } from "../../../src/protocols/log/events.ts"
import { Propose } from "../../../src/protocols/log/messages.ts"
import { settle } from "../../../src/protocols/log/settings.ts"
import type { Between, Local } from "../../../src/protocols/pbft/Action.ts"
import { Accepted, type Batch, pbft, PrePrepare, type Settings, type State } from "../../../src/protocols/pbft/mod.ts"
import { Message, type Output, type Role, runStep } from "../../../src/role/mod.ts"
import { simulatedKeys } from "../../../src/testing/simulation/World.ts"

export const id = (name: string): NodeId => NodeId.make(name)

export const signed = <A extends Signed.Statement>(name: string, statement: A) =>
  Signed.make(simulatedKeys(id(name)), statement)

export const digestOf = (value: unknown): string => Signed.digestOf(simulatedKeys(id("a")), value)

export const batchOf = (...commands: ReadonlyArray<Schema.Json>): Batch => [{ ticket: "", commands }]

export const placed = (batch: Batch, slot = 0, view = 0) => ({ view, slot: Slot.make(slot), digest: digestOf(batch) })

export const prePrepare = (name: string, batch: Batch, slot = 0, view = 0) =>
  PrePrepare({ vote: signed(name, Accepted(placed(batch, slot, view))), batch })

export const client = Address.make(id("client"), "Client")

export interface Letter {
  readonly from: string
  readonly to: string
  readonly message: Between
}

export class Replicas {
  /** The letters on their way, and everything that each replica has ever asked for. */
  letters: Array<Letter> = []
  readonly outputs = new Map<string, Array<Output>>()
  private readonly states = new Map<string, State>()
  private readonly members: ReadonlyArray<NodeId>
  private readonly role: Role.Role<State, Between | Local>
  private requests = 0

  /** Only the `correct` members run. */
  constructor(correct = "abcd", settings: Partial<Settings> = {}, members = "abcd") {
    this.members = Array.from(members, id)
    this.role = pbft.makeReplica({ ...Effect.runSync(settle(majority(members.length))), keep: 0, ...settings })
    for (const name of correct) this.start(name, {})
  }

  state(name: string): State {
    const state = this.states.get(name)
    if (state === undefined) throw new Error(`${name} does not run`)
    return state
  }

  /** The messages and events of this kind that a replica has made. */
  said<A extends Message.Any>(name: string, kind: Message.Kind<A>): ReadonlyArray<A> {
    return (this.outputs.get(name) ?? [])
      .map((output) => "message" in output ? output.message : "event" in output ? output.event : undefined)
      .filter((one) => Message.is(kind, one))
  }

  decided(name: string): ReadonlyArray<Schema.Json> {
    return this.said(name, Decided).map(({ commands }) => commands)
  }

  /** Gives a message to each of these replicas. */
  tell(names: string, from: string, message: Between | Local): void {
    for (const name of names) this.step(name, { _tag: "Message", message }, from)
  }

  propose(name: string, command: Schema.Json): void {
    this.tell(name, "client", Propose({ client, request: this.requests++, command }))
  }

  fire(names: string, timer: "Heartbeat" | "Election"): void {
    for (const name of names) this.step(name, { _tag: "Timer", name: timer }, name)
  }

  /** Delivers the letters that pass, and their answers. The others are lost. */
  run(passes: (letter: Letter) => boolean = () => true): void {
    for (let letter; (letter = this.letters.shift()) !== undefined;) {
      if (this.states.has(letter.to) && passes(letter)) this.tell(letter.to, letter.from, letter.message)
    }
  }

  /** Lets heartbeats pass at all replicas. */
  beat(times: number, passes?: (letter: Letter) => boolean): void {
    for (let beat = 0; beat < times; beat++) {
      this.fire([...this.states.keys()].join(""), "Heartbeat")
      this.run(passes)
    }
  }

  restart(name: string): void {
    const disk = Object.entries(this.state(name)).filter(([field]) => this.role.durable.includes(field))
    this.start(name, Object.fromEntries(disk))
  }

  private start(name: string, disk: Partial<State>): void {
    const self = Address.make(id(name), this.role.name)
    this.states.set(name, { ...this.role.initial({ self, members: this.members }), ...disk })
    this.step(name, { _tag: "Start" }, name)
  }

  private step(name: string, stimulus: Role.Stimulus<Between | Local>, from: string): void {
    const { members, role } = this
    const outputs: Array<Output> = []
    const self = Address.make(id(name), role.name)
    const step = { self, members, from: self, outputs, randomInt: () => 0, keys: simulatedKeys(self.node) }
    const next = runStep(role, this.state(name), stimulus, { ...step, from: Address.make(id(from), role.name) })
    this.states.set(name, runStep(role, next, { _tag: "Drained" }, step))
    this.outputs.set(name, [...this.outputs.get(name) ?? [], ...outputs])
    for (const output of outputs) {
      if (output._tag !== "Send" && output._tag !== "Broadcast") continue
      const receivers = output._tag === "Send" ? [output.to.node] : members.filter((node) => node !== name)
      for (const to of receivers) this.letters.push({ from: name, to, message: output.message as Between })
    }
  }
}

/** Passes the letters among these replicas. */
export const among = (names: string) => ({ from, to }: Letter): boolean => names.includes(from) && names.includes(to)
