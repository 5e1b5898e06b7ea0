/** A service whose handlers a test supplies call by call, and which it can replace with another version. */
import { Effect, Random, type Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { type Migration, ReadOnly, ReplicatedService } from "@synod/synod"
import { inspect } from "../../src/replicated/machine/deploy/inspect.ts"
import { storedStateOf } from "../../src/replicated/machine/deploy/Upkeep.ts"
import * as Image from "../../src/replicated/machine/snapshot/Image.ts"
import { finish } from "../../src/replicated/machine/snapshot/Work.ts"
import { toJson } from "../../src/replicated/machine/stored/Stored.ts"
import { Bench, exitOf } from "./Bench.ts"

/** Draws whole numbers below a bound. */
export const dice = (seed: number) => {
  const random = Effect.runSync(Random.withSeed(Effect.service(Random.Random), seed))
  return (below: number) => Math.floor(random.nextDoubleUnsafe() * below)
}

export class Deployed<S> {
  readonly bench: Bench
  private next: (state: S) => S = (state) => state
  private session: string | undefined

  constructor(state: Schema.Codec<S, unknown>, initial: NoInfer<S>, migrations: Array<Migration.Migration> = []) {
    const handle = (state: S) => Effect.sync(() => [this.next(state), undefined] as const)
    const rpcs = RpcGroup.make(Rpc.make("Do"), Rpc.make("Look").annotate(ReadOnly, true))
    this.bench = new Bench(
      ReplicatedService.make("S", { rpcs, state, initial, migrations, handlers: { Do: handle, Look: handle } }),
    )
  }

  /** Another version, which starts from a snapshot of this one. */
  deploy<T>(
    state: Schema.Codec<T, unknown>,
    initial: NoInfer<T>,
    migrations?: Array<Migration.Migration>,
  ): Deployed<T> {
    const next = new Deployed(state, initial, migrations)
    next.bench.restore(Image.decode(this.bench.image))
    return next
  }

  /** Makes a call. Throws why it died, or was refused. */
  do(change: (state: S) => S): this {
    this.next = change
    const answer = this.bench.call(this.session ??= this.bench.open(), "S.Do")
    const exit = exitOf(answer)
    if (answer?._tag === "Unavailable") throw new Error(`Unavailable: ${answer.why}`)
    if (exit?._tag !== "Success") throw new Error(exit?._tag === "Died" ? exit.defect : JSON.stringify(answer))
    return this
  }

  /** Reads as a follower does. */
  look<A>(read: (state: S) => A): A {
    const seen: Array<A> = []
    this.next = (state) => (seen.push(read(state)), state)
    const exit = this.bench.query("S.Look")
    if (exit._tag === "Died") throw new Error(exit.defect)
    return seen[0]!
  }

  /** Lets the leader finish its upkeep. Returns how many batches that took. */
  settle(): number {
    for (let batches = 1;; batches++) {
      this.bench.apply()
      if (this.bench.driver.evaluator!.upkeep.next(() => true) === undefined) return batches
    }
  }

  get json() {
    return toJson(this.bench.machine.recordOf("S").data.stored!)
  }

  /** The text of the latest write set. */
  get written(): string {
    return this.bench.driver.commands.join("")
  }

  get report() {
    return finish(inspect(storedStateOf(this.bench.machine.services.get("S")!)))
  }
}
