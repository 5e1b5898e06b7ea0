/** A wallet whose versions differ in what their middleware provides, on a state machine that a test deploys to. */
import { Effect, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import type { Answer, Call } from "../../../src/replicated/machine/Batch.ts"
import { recognise } from "../../../src/replicated/machine/callers/repeats.ts"
import * as Catalogs from "../../../src/replicated/machine/service/catalog.ts"
import { digestOf } from "../../../src/replicated/machine/sessions/IdempotencyCache.ts"
import { compile } from "../../../src/replicated/machine/service/Procedure.ts"
import * as Image from "../../../src/replicated/machine/snapshot/Image.ts"
import { ReplicatedService } from "../../../src/replicated/mod.ts"
import { withCaller } from "../../../src/replicated/replica/admission/keys.ts"
import { Bench } from "../Bench.ts"

export type Schemas = { readonly [key: string]: Schema.Codec<unknown, unknown> }

export const versionWith = (provided: Schemas) =>
  ReplicatedService.make("Wallet", {
    rpcs: RpcGroup.make(Rpc.make("Charge", { success: Schema.Int })),
    provided,
    state: Schema.Int,
    initial: 0,
    handlers: { Charge: (charges) => Effect.succeed([charges + 1, charges + 1] as const) },
  })

/** The number of a charge, or the code or the reason of its refusal. */
const outcomeOf = (answer: Answer | undefined): unknown => {
  if (answer?._tag === "Answered" && answer.exit._tag === "Success") return answer.exit.value
  return answer?._tag === "Unavailable" ? answer.code ?? answer.why : answer
}

interface Options {
  /** Default: "order 1". With `null`, the call has no key. */
  readonly key?: string | null
  /** Default: the next one. */
  readonly request?: number
}

export class Wallet {
  /** The versions of the members that run an older version of Synod. */
  older: ReadonlyArray<Schemas> = []
  private version: ReturnType<typeof versionWith>
  private bench: Bench
  private readonly session: string
  private requests = 0
  private readonly log: "write sets" | "commands"

  constructor(provided: Schemas, log: Wallet["log"] = "write sets") {
    this.log = log
    this.version = versionWith(provided)
    this.bench = this.start()
    this.session = this.bench.open()
  }

  /** Starts another version from a snapshot. */
  deploy(provided: Schemas): void {
    const { image, nowMs } = this.bench
    this.version = versionWith(provided)
    this.bench = Object.assign(this.start(), { nowMs })
    this.bench.restore(Image.decode(image))
  }

  /** Charges as this version of Synod does. */
  charge(values: Schema.JsonObject, { key = "order 1", request }: Options = {}): unknown {
    const chosen = key === null ? undefined : [{ kind: "primary", text: key } as const]
    const older = this.older.flatMap((provided) => Catalogs.of([versionWith(provided)]))
    const entry = withCaller(this.plain(request), chosen, values, compile(this.version).provided, older)
    const proposed = this.log === "commands" ? recognise(this.bench.machine, entry) : entry
    return outcomeOf(proposed._tag === "Call" ? this.bench.apply(proposed)[0] : proposed)
  }

  /** Charges with the entry that an older version of Synod makes. */
  chargeAsBefore(provided: Schema.JsonObject, { key = "order 1", request }: Options = {}): unknown {
    const keys = key === null ? {} : { keys: [{ name: nameAsBefore(provided, key) }] }
    return outcomeOf(this.bench.apply({ ...this.plain(request), provided, ...keys })[0])
  }

  /** Whether an older version of Synod would find this key, or the owner of a kept answer. */
  get asBefore() {
    const { idempotencyCache, nowMs, sessions } = this.bench.machine
    return {
      hasKey: (provided: Schema.JsonObject) => idempotencyCache.hasName(nameAsBefore(provided, "order 1"), nowMs),
      owns: (provided: Schema.JsonObject, request: number) =>
        sessions.keptFor(this.session, request)?.owner === JSON.stringify(["Wallet", "Charge", provided]),
    }
  }

  private start(): Bench {
    return this.log === "commands" ? Bench.ofCommands(this.version) : new Bench(this.version)
  }

  private plain(request = this.requests++): Call {
    const settled = Math.max(request - 100, 0)
    return {
      _tag: "Call",
      session: this.session,
      request,
      settled,
      service: "Wallet",
      procedure: "Charge",
      payload: null,
    }
  }
}

const nameAsBefore = (provided: Schema.JsonObject, key: string): string =>
  digestOf(["Wallet", "Charge", provided, "primary", key])
