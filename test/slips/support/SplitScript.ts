/** The state machines of two partitions, where a witness takes the leader's steps of a split. */
import type { Schema } from "effect"
import type { Call } from "../../../src/replicated/machine/Batch.ts"
import { Transfer } from "../../../src/partitions/machine/Transfer.ts"
import { acceptLetters } from "../../../src/partitions/letters.ts"
import type { Letter } from "../../../src/partitions/letters.ts"
import { PartitionsServer } from "../../../src/partitions/owner.ts"
import { Queues } from "../../../src/services/stores/queue/service.ts"
import { accounts } from "../../partitions/fixture.ts"
import { Bench, exitOf } from "../../replicated/Bench.ts"

const entry = (number: number, from: number) => ({
  number,
  from,
  name: `${number}`,
  id: `${number}`,
  members: [],
  version: 0,
})
const [source, target, earlier] = [entry(0, 0), entry(2, 128), entry(1, 192)]
const samples = [{ service: "Account", keys: [] }]

class Side {
  readonly bench = new Bench(accounts(), Queues, PartitionsServer)
  private readonly session: string
  private requests = 0

  constructor(partition: number) {
    Object.assign(this.bench.machine.surroundings, { partition })
    this.session = this.bench.open()
  }

  step(name: string, payload: Schema.Json): Schema.Json {
    return this.succeed(`~partitions.${name}`, payload)
  }

  call(name: string, key: string, payload: Schema.Json = null): Schema.Json {
    return this.succeed(`Account.${name}`, { key, payload })
  }

  transfer(kind: "copy" | "remove"): Transfer {
    const { machine } = this.bench
    const [made, install] = [
      new Transfer(machine, kind, { from: target.from, to: earlier.from }),
      machine.install.bind(machine),
    ]
    machine.install = (writeSet) => (install(writeSet), made.installed(writeSet))
    return made
  }

  /** Whether it answers a courier, who then drops these letters. */
  accepts(letters: ReadonlyArray<Letter>): boolean {
    return exitOf(
      this.ask("Account", { sender: { from: 255, id: "a third partition" }, letters }, {
        procedure: acceptLetters,
        isLocal: true,
      }),
    )?._tag === "Success"
  }

  private ask(name: string, payload: Schema.Json, rest: Partial<Call> = {}) {
    const request = this.requests++
    return this.bench.call(this.session, name, payload, { request, settled: request, ...rest })
  }

  private succeed(procedure: string, payload: Schema.Json): Schema.Json {
    const answer = this.ask(procedure, payload)
    const exit = exitOf(answer)
    if (exit?._tag !== "Success") throw new Error(`${procedure} has failed: ${JSON.stringify(answer)}`)
    return exit.value
  }
}

/** The source has given away the fourth quarter of the buckets, and begins to copy the third. */
export class SplitScript {
  readonly source = new Side(source.number)
  readonly target = new Side(target.number)
  private readonly copy = this.source.transfer("copy")
  private readonly copyEpoch: Schema.Json
  private epoch: Schema.Json
  private pages = 0

  constructor() {
    this.epoch = this.begin(earlier)
    this.freeze()
    for (const step of ["Cut", "Finish"]) this.source.step(step, { epoch: this.epoch })
    this.epoch = this.copyEpoch = this.begin(target)
    this.target.step("Join", { source, credentials: { secret: "", token: "" }, target, epoch: this.epoch, samples })
  }

  /** Returns whether the target has caught up. */
  sendPage(): boolean {
    const [page, isDone] = this.copy.next()
    const text = JSON.stringify(page)
    this.target.step("Receive", { epoch: this.copyEpoch, number: this.pages++, text, isLast: true, nowMs: 0 })
    return isDone
  }

  freezeAndCatchUp(): void {
    this.freeze()
    while (!this.sendPage());
  }

  /** Returns whether the source has accepted the cut. */
  cut(): boolean {
    const isCut = this.source.step("Cut", { epoch: this.epoch }) === true
    if (isCut) this.target.step("Learn", { directory: [source, target, earlier] })
    return isCut
  }

  /** Returns a function that sweeps one page. */
  beginSweep(): () => void {
    const sweep = this.source.transfer("remove")
    return () => this.source.step("Sweep", { epoch: this.epoch, text: JSON.stringify(sweep.next()[0]) })
  }

  private begin(to: typeof target): Schema.Json {
    this.source.step("Split", { source, target: to })
    return this.source.step("Copy", { target: to.id, samples })
  }

  private freeze(): void {
    this.epoch = this.source.step("Freeze", { epoch: this.epoch, forMs: 1000 })
  }
}
