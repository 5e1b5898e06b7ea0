/**
 * Any protocol for registers as the subject of a campaign.
 *
 * @module
 */
import { Clock, Effect, Predicate, Random, Schedule, type Schema } from "effect"
import { checkOptions } from "../../../internal/options.ts"
import type { NodeId } from "../../../model/NodeId.ts"
import { type RegisterClaims, skewOf } from "../../../protocols/Claims.ts"
import { Register, type RegisterService } from "../../../protocols/Register.ts"
import type { RegisterProtocol } from "../../../protocols/register/RegisterProtocol.ts"
import { format, Models } from "../../checking/mod.ts"
import { oneOf, pick, together } from "../chance.ts"
import { Operations } from "../services/Workload.ts"
import { type ClientOperations, type Subject, type Tampering, tamperingForms } from "../Subject.ts"
import type { Judged } from "../Verdict.ts"
import { type Clients, currentInstances, ofRoles, type Scene, type Usage } from "./ofRoles.ts"

/** The situations that a campaign of a protocol for registers should reach. */
const situationsOf = ({ swaps }: RegisterClaims): ReadonlyArray<string> => [
  "a call with an unknown outcome",
  ...swaps ? ["a swap that found the expected value", "a swap that found another value"] : [],
  "a read of a value whose write had an unknown outcome",
]

/** With fewer completed calls during the faults, nearly any history is linearizable. Such a day proves nothing. */
const minCalls = 20

type Input = Extract<Models.KeyValueInput, { readonly _tag: "Get" | "Put" | "CompareAndSwap" }>

/** Clients write only texts. Any other value fits no order, also as its JSON. */
const textOf = (value: Schema.Json): string | null =>
  value === null || Predicate.isString(value) ? value : JSON.stringify(value)

const perform = (register: RegisterService, input: Input): Effect.Effect<Models.KeyValueOutput, unknown> => {
  switch (input._tag) {
    case "Get":
      return Effect.map(register.read(input.name), textOf)
    case "Put":
      return Effect.as(register.write(input.name, input.value), null)
    case "CompareAndSwap":
      return register.compareAndSwap(input.name, input.expected, input.value)
  }
}

/** Clients of registers. Each value is written only once, so that a write which takes effect twice can be seen. */
export class RegisterClients implements Clients {
  readonly #operations = new Operations({ ...Models.keyValue, name: "register" })
  /** For each register in use, the value that a client has seen or written last. */
  readonly #latest = new Map<string, string | null>()
  /** The values of writes with unknown outcomes. */
  readonly #doubtful = new Set<string>()
  #values = 0
  #insisted = 0
  #completed = 0
  #completedInFaults = 0
  #isUndecided = false
  readonly #scene: Scene<Register>
  /** A swap, or a write if the protocol has no swaps. */
  readonly #change: "Put" | "CompareAndSwap"
  /** How many reads follow a burst. A lease goes wrong only in its last moments, which a burst rarely meets. */
  readonly #lateReads: number

  constructor(scene: Scene<Register>, claims: RegisterClaims) {
    this.#scene = scene
    this.#change = claims.swaps ? "CompareAndSwap" : "Put"
    this.#lateReads = skewOf(claims) < Infinity ? 8 : 0
  }

  /** Two clients per node. All clients wake at the same moments, so that their calls compete. */
  client(node: NodeId): Effect.Effect<never> {
    const periodMs = 4 * this.#scene.config.thinkMs
    const burst = Effect.fnUntraced({ self: this }, function* (client: string) {
      yield* Effect.sleep(periodMs - (yield* Clock.currentTimeMillis) % periodMs + (yield* Random.nextBetween(1, 30)))
      if (yield* Random.nextBoolean) return
      const name = yield* pick((yield* currentInstances(this.#scene.config)).slice(0, 2))
      for (let calls = 0; calls < 3; calls++) {
        const _tag = yield* oneOf<Input["_tag"]>("Get", "Get", "Put", this.#change)
        yield* this.call(client, node, this.#input(_tag, client, name))
      }
      for (let reads = 0; reads < this.#lateReads; reads++) {
        yield* Effect.sleep(yield* Random.nextBetween(1, periodMs / this.#lateReads))
        if (!(yield* this.call(client, node, { _tag: "Get", name }))) return
      }
    })
    return Effect.raceFirst(Effect.forever(burst(`${node}1`)), Effect.forever(burst(`${node}2`)))
  }

  /** Every other call is a swap, so that a protocol which claims swaps must complete them. */
  insist(node: NodeId): Effect.Effect<void> {
    const name = `${node}.last`
    const _tag = this.#insisted++ % 2 === 0 ? this.#change : "Put"
    return this.#repeat(Effect.suspend(() => this.call(name, node, this.#input(_tag, node, name))))
  }

  insistOnAll(node: NodeId): Effect.Effect<void> {
    const read = (name: string) => this.#repeat(this.call(`${node}/${name}`, node, { _tag: "Get", name }))
    return Effect.suspend(() => Effect.forEach([...this.#latest.keys()], read, together))
  }

  faultsEnded(): void {
    this.#completedInFaults = this.#completed
  }

  verdict(): ReadonlyArray<string> {
    const verdict = this.#operations.check()
    this.#isUndecided = verdict._tag === "Unknown"
    return verdict._tag === "NotLinearizable" ? [format(verdict)] : []
  }

  judged(): Judged {
    if (this.#isUndecided) return { "linearizability, on a day with too many unknown outcomes to search": 0 }
    return {
      "linearizability of calls during faults": this.#completedInFaults < minCalls ? 0 : this.#completedInFaults,
    }
  }

  told(): ClientOperations {
    return this.#operations.told()
  }

  #input(_tag: Input["_tag"], client: string, name: string): Input {
    if (_tag === "Get") return { _tag, name }
    const value = `${client}-${this.#values++}`
    return _tag === "Put" ? { _tag, name, value } : { _tag, name, value, expected: this.#latest.get(name) ?? null }
  }

  #repeat(call: Effect.Effect<boolean>): Effect.Effect<void> {
    return Effect.asVoid(Effect.repeat(call, { schedule: Schedule.spaced(1), until: (isDone) => isDone }))
  }

  /** Makes and records a call, unless its node is down. Returns whether the call has completed. */
  call(client: string, node: NodeId, input: Input): Effect.Effect<boolean> {
    return Effect.gen({ self: this }, function* () {
      const { on, up } = this.#scene.cluster
      if (!(yield* up).includes(node)) return false
      if (!this.#latest.has(input.name)) this.#latest.set(input.name, null)
      const call = on(node)(Effect.flatMap(Register, (register) => perform(register, input)))
      // No error says that a call had no effect. So it stays open, and may take effect at any later time.
      const open = Effect.mapError(call, () => ({ _tag: "OutcomeUnknown" }))
      return yield* Effect.match(this.#operations.note(client, input, open), {
        onSuccess: (output) => {
          this.#returned(input, output)
          return true
        },
        onFailure: () => {
          this.#scene.stage.situations.reached("a call with an unknown outcome")
          if (input._tag !== "Get") this.#doubtful.add(input.value)
          return false
        },
      })
    })
  }

  #returned(input: Input, output: Models.KeyValueOutput): void {
    const { reached } = this.#scene.stage.situations
    this.#completed++
    if (input._tag === "CompareAndSwap") {
      reached(output === true ? "a swap that found the expected value" : "a swap that found another value")
    }
    if (input._tag !== "Get" && output !== false) this.#latest.set(input.name, input.value)
    if (!Predicate.isString(output)) return
    this.#latest.set(input.name, output)
    if (this.#doubtful.has(output)) reached("a read of a value whose write had an unknown outcome")
  }
}

/** How a protocol for registers is used and judged. */
export const usageOf = (protocol: RegisterProtocol): Usage<Register> => ({
  layer: protocol.layer,
  situations: situationsOf(protocol),
  clients: (scene) => new RegisterClients(scene, protocol),
})

/** A protocol for registers as a subject. What its clients observe must be linearizable. `tampering` can plant a bug. */
export const ofRegister = (protocol: RegisterProtocol, tampering?: Tampering): Subject => {
  checkOptions("ofRegister", tampering, tamperingForms, "misspellings")
  return ofRoles(protocol, usageOf(protocol), tampering)
}
