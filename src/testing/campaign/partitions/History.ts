/**
 * The states of the plain twin at each position of a day. A live query of any partition must agree with a fresh read there.
 *
 * @module
 */
import { violated } from "../../../internal/invariant.ts"
import type { StateMachine } from "../../../replicated/machine/StateMachine.ts"
import type { StoredState } from "../../../replicated/machine/stored/StoredState.ts"
import { type LiveAnswers, LiveJudge, type Run } from "../services/audit/LiveAnswers.ts"
import { Replay } from "../services/audit/Replay.ts"

/** By the name of their service. */
type States = ReadonlyMap<string, StoredState>

/** How many live answers have passed, by the name of their check, and the first that has not. */
interface Judgement {
  readonly counts: ReadonlyMap<string, number>
  readonly wrong: ReadonlyArray<{ readonly what: string }>
}

export class History {
  readonly #states = new Map<number, States>()
  readonly #runs: Array<readonly [key: string, run: Run]> = []

  reached(position: number, states: States): void {
    this.#states.set(position, states)
  }

  /** Notes a read that the owner of an actor has answered. */
  ran(key: string, run: Run): void {
    this.#runs.push([key, run])
  }

  /** `machine` is that of any node. */
  judge(answers: LiveAnswers, machine: StateMachine): Judgement {
    const services = Array.from(machine.services.values(), ({ service }) => service)
    const reader = new Replay({ services, tested: [], invariants: [], limits: machine.limits })
    const judge = new LiveJudge(answers, reader)
    for (const [key, run] of this.#runs) judge.ran(key, run)
    for (const [position, states] of this.#states) {
      for (const [name, state] of states) {
        const instance = reader.services.get(name) ?? violated(`the nodes lack "${name}"`)
        instance.use()
        instance.become(state)
      }
      const wrong = judge.judgeAt(position)
      if (wrong !== undefined) return { counts: judge.counts, wrong: [wrong] }
    }
    return { counts: judge.counts, wrong: [] }
  }
}
