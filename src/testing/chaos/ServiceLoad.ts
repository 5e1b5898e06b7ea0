/**
 * Loads a program's own service with the clients of its simulated days. The nodes check its invariants themselves.
 *
 * @module
 */
import { Deferred, Effect, Option, Predicate, Result, Schedule, Schema } from "effect"
import { messageOf } from "../../internal/messageOf.ts"
import type { Invariant } from "../../replicated/Invariant.ts"
import { StateMachine } from "../../replicated/machine/StateMachine.ts"
import { ReplicatedClient } from "../../replicated/mod.ts"
import { warningOf } from "../../replicated/replica/peers/divergence.ts"
import { defectInWords } from "../campaign/services/audit/Journal.ts"
import { checkOf, problemWith } from "../campaign/services/audit/Replay.ts"
import { drawSamples, RandomCaller, randomCalls } from "../campaign/services/randomCalls.ts"
import type { Suite } from "../campaign/services/Suite.ts"
import type { Subject, Workload } from "../campaign/Subject.ts"
import { Cut, shareOf } from "./Cut.ts"
import {
  combineVerdicts,
  holdsUnless,
  onlyCluster,
  type Scenario,
  type Start,
  startWorkers,
  timeout,
  undecided,
  type Verdict,
} from "./Load.ts"
import { stageOf } from "./workloads.ts"

/** A line in which a node says that it has made a check, and what is wrong. */
const Checked = Schema.fromJsonString(Schema.Struct({ check: Schema.String, problem: Schema.NullOr(Schema.String) }))

const noDefect = "no handler or due work had a defect"

/** After checking the invariants, a node does other work for this many times as long. */
const restFactor = 4

/** A state machine that prints the first success and the first failure of each check. */
export const checking = (invariants: ReadonlyArray<Invariant>, print: (line: string) => void): typeof StateMachine => {
  const said = new Set<string>()
  const say = (check: string, problem: string | null = null) => {
    const key = `${check} ${problem === null}`
    if (!said.has(key)) print(Schema.encodeSync(Checked)({ check, problem }))
    said.add(key)
  }
  let nextMs = 0
  return class extends StateMachine {
    constructor(...[services, onDefect, ...rest]: ConstructorParameters<typeof StateMachine>) {
      super(services, (where, defect) => {
        say(noDefect, defectInWords(where, defect))
        onDefect(where, defect)
      }, ...rest)
      say(noDefect)
    }

    override query(...asked: Parameters<StateMachine["query"]>) {
      const share = asked[1] === "HeldFor" ? shareOf(this) : undefined
      if (share !== undefined) print(share)
      return super.query(...asked)
    }

    override install(...parts: Parameters<StateMachine["install"]>): void {
      super.install(...parts)
      const beganMs = performance.now()
      if (beganMs < nextMs) return
      for (const invariant of invariants) {
        const states = invariant.services.map(({ name }) => this.services.get(name)?.value)
        say(checkOf(invariant), problemWith(invariant, states))
      }
      nextMs = performance.now() + restFactor * (performance.now() - beganMs)
    }
  }
}

/** Replicas compare their digests while they run. */
const divergences = Effect.map(
  ReplicatedClient.use(({ status }) => status),
  (nodes) => nodes.flatMap(({ status }) => Result.getOrUndefined(status)?.divergences ?? []).map(warningOf),
)

/** A workload may fail with any error, and only this one says that nothing has happened. */
const outcomeOf = (error: unknown) => Predicate.isTagged(error, "Unavailable") ? "refused" as const : "unknown" as const

const startClients = (
  { situations: declared }: Subject,
  suite: Suite,
  ofNodes: Effect.Effect<Verdict, never, ReplicatedClient>,
): Start =>
  Effect.fnUntraced(function* (options) {
    const { all: urls, alone, correct } = options.urlsOf(onlyCluster)
    const stage = stageOf(declared)
    const workload = suite.workload?.(stage) ?? randomCalls(new RandomCaller(yield* drawSamples(suite.called), "all"))
    const attempt = (act: Workload["act"], client: string) =>
      Effect.catchDefect(
        Effect.scoped(Effect.suspend(() => act(client))),
        (defect) => Effect.sync(() => stage.violated(`a client died: ${messageOf(defect)}`)),
      )
    // An operation may wait for another client, which has stopped.
    const stopped = yield* Deferred.make<never, "stopped">()
    const operation = (client: number) =>
      Effect.raceFirst(attempt(workload.act, `c${client}`), Deferred.await(stopped)).pipe(
        Effect.match({ onSuccess: () => "answered" as const, onFailure: outcomeOf }),
      )
    const workers = yield* startWorkers(options, urls, alone, operation)
    const look = Effect.retry(
      attempt(workload.look, `c${options.clients + alone.length}`),
      Schedule.spaced("200 millis"),
    )
    return {
      ...workers,
      stop: Effect.raceFirst(
        workers.stop,
        Effect.andThen(Effect.delay(Deferred.fail(stopped, "stopped"), timeout), Effect.never),
      ),
      seen: () => ({ ...workload.told?.(), situations: stage.situations.counts }),
      judge: Effect.gen(function* () {
        const hasLooked = Effect.isSuccess(Effect.timeout(look, options.limits.maxMs))
        if (!(yield* Effect.provide(hasLooked, options.connect(urls, timeout)))) {
          stage.violated("the reads after the restart of all nodes did not succeed")
        }
        const violations = [...new Set(stage.violations), ...workload.verdict()]
        return combineVerdicts([
          yield* Effect.provide(ofNodes, options.connect(urls, timeout)),
          holdsUnless(violations, ...suite.workload ? ["the workload's own checks"] : []),
          holdsUnless(yield* Effect.provide(divergences, options.connect(correct, timeout))),
          undecided("whether each answer matches the log, which only simulate checks"),
          ...suite.omitted.map(undecided),
        ])
      }),
    }
  })

/** One run of a subject. Its nodes must use the machine of `checking`. */
export const scenarioOf = (subject: Subject, suite: Suite, splits = false): Scenario => {
  const [problems, cut] = [new Map<string, string | null>(), new Cut()]
  const verdictOn = (check: string): Verdict => {
    const problem = problems.get(check)
    if (problem === undefined) return undecided(`${check}, which no node has checked`)
    return holdsUnless(problem === null ? [] : [problem], check)
  }
  const ofData = splits
    ? Effect.catch(
      Effect.retry(cut.judge(suite), { times: 5, schedule: Schedule.spaced("1 second") }),
      (error) =>
        Effect.succeed(
          undecided(`rows, messages and invariants, because the partitions could not be held: ${messageOf(error)}`),
        ),
    )
    : Effect.sync(() => combineVerdicts(suite.invariants.map(checkOf).map(verdictOn)))
  const ofNodes = Effect.map(ofData, (verdict) => combineVerdicts([verdictOn(noDefect), verdict]))
  return {
    name: subject.name,
    clusters: [onlyCluster],
    command: ["chaos-service", subject.name],
    line: (line) => {
      cut.hear(line)
      const said = Option.getOrUndefined(Schema.decodeOption(Checked)(line))
      if (said !== undefined) problems.set(said.check, problems.get(said.check) ?? said.problem)
    },
    start: startClients(subject, suite, ofNodes),
  }
}
