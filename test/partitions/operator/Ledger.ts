/** The judge. It knows what became of each call, and so which states an actor may have. It knows nothing of splits or versions. */
import { contains, type Range } from "../../../src/model/Partition.ts"
import type { Key, State, Type } from "./program.ts"

export interface Address {
  readonly type: Type
  readonly key: Key
  /** Its bucket under each partition key that its type may have. */
  readonly buckets: ReadonlyArray<number>
}

export const nameOf = ({ key, type }: Address): string => `${type} ${key.team}/${key.name}`

/** Whether the state of its actor must show a call. */
export type Fate = "in" | "out" | "either"

export interface Call {
  readonly id: number
  readonly procedure: "Note" | "Tell" | "Order"
  readonly actor: Address
  /** The receiver of its message or its job. */
  readonly to: Address
  fate: Fate
  isUnderWay: boolean
  /** Set once the operator has accepted that its message or its job may be lost or repeated. */
  isLoose: boolean
}

/** The fates of the calls in a backup. It has no others. */
export type Fates = ReadonlyMap<Call, Fate>

const common = (one: Fate, other: Fate): Fate => one === other ? one : "either"

const countOf = (ids: ReadonlyArray<number>, id: number): number => ids.filter((one) => one === id).length

export class Ledger {
  readonly calls: Array<Call> = []

  begin(procedure: Call["procedure"], actor: Address, to: Address): Call {
    const call: Call = { id: this.calls.length, procedure, actor, to, fate: "either", isUnderWay: true, isLoose: false }
    this.calls.push(call)
    return call
  }

  end(call: Call, fate: Fate): void {
    call.fate = fate
    call.isUnderWay = false
  }

  /** Returns a function to call when the backup has ended. */
  beginBackup(): () => Fates {
    const before = new Map(this.calls.map((call) => [call, call.fate]))
    return () => new Map(this.calls.map((call) => [call, common(before.get(call) ?? "out", call.fate)]))
  }

  /** These buckets go back to a backup, while their nodes are down. `isWhole` if all others do too. */
  restore(fates: Fates, ranges: ReadonlyArray<Range>, isWhole: boolean): void {
    const isRestored = (bucket: number) => ranges.some((range) => contains(range, bucket))
    for (const call of this.calls) {
      const { actor, to } = call
      call.isLoose ||= !isWhole && [...actor.buckets, ...to.buckets].some(isRestored)
      if (call.isUnderWay || !actor.buckets.some(isRestored)) continue
      const earlier = fates.get(call) ?? "out"
      call.fate = actor.buckets.every(isRestored) ? earlier : common(earlier, call.fate)
    }
  }

  /** All actors of a type have been deleted. */
  deleted(type: Type): void {
    for (const call of this.callsTo(type)) call.fate = "out"
  }

  /** The counters of a channel outlive its actors. */
  mayHaveRows(type: Type): boolean {
    return this.callsTo(type).some(({ fate, procedure }) => fate !== "out" || procedure === "Tell")
  }

  /** What is wrong with the calls that an actor shows. */
  faultOf(actor: Address, { calls }: State): string | undefined {
    const own = this.calls.filter((call) => call.actor === actor)
    const foreign = calls.find((id) => this.calls[id]?.actor !== actor)
    if (foreign !== undefined) return `${nameOf(actor)} has the call ${foreign} of another actor`
    for (const { fate, id } of own) {
      const count = countOf(calls, id)
      if (count > 1) return `${nameOf(actor)} has the call ${id} twice`
      if (fate === "in" && count === 0) return `${nameOf(actor)} has lost the call ${id}`
      if (fate === "out" && count === 1) return `${nameOf(actor)} has the call ${id}, which was refused or undone`
    }
  }

  /** What is wrong with the messages and jobs between these actors. That passes if one is only on its way. */
  faultBetween(states: ReadonlyMap<Address, State>): string | undefined {
    for (const { actor, id, isLoose, procedure, to } of this.calls) {
      const [sender, receiver] = [states.get(actor), states.get(to)]
      if (isLoose || sender === undefined || receiver === undefined) continue
      const way = `${id} from ${nameOf(actor)} to ${nameOf(to)}`
      const sent = countOf(sender.calls, id)
      const heard = countOf(receiver.heard, id)
      if (procedure === "Tell" && heard !== sent) return `the message ${way} was sent ${sent} times, and heard ${heard}`
      const isBooked = receiver.booked.includes(id)
      if (sender.done.includes(id) && !isBooked) return `the job ${way} is done without its effect`
      if (isBooked && sent === 0) return `the job ${way} has an effect without its cause`
    }
  }

  private callsTo(type: Type): ReadonlyArray<Call> {
    return this.calls.filter(({ actor }) => actor.type === type)
  }
}
