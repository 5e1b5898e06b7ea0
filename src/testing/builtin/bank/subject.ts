/**
 * Transactions over two clusters of the deployed node, as the subject of a campaign.
 *
 * @module
 */
import { Clock, Effect, Fiber, FiberSet, Random, type Scope } from "effect"
import { make } from "../../../connect/ReplicatedClient.ts"
import { checkOptions } from "../../../internal/options.ts"
import type { LogProtocol } from "../../../protocols/log/LogProtocol.ts"
import type { ReplicatedClientService } from "../../../replicated/client/ReplicatedClientService.ts"
import type { Transport } from "../../../replicated/client/Transport.ts"
import type { Answer, Batch, Call } from "../../../replicated/machine/Batch.ts"
import type { Work } from "../../../replicated/machine/snapshot/Work.ts"
import { StateMachine } from "../../../replicated/machine/StateMachine.ts"
import { isWaiting } from "../../../replicated/machine/transactions/Scheduler.ts"
import type { OpenTransaction } from "../../../replicated/machine/transactions/OpenTransaction.ts"
import * as Wire from "../../../replicated/wire/transactions.ts"
import { builtIn } from "../../../serve/protocols.ts"
import { together } from "../../campaign/chance.ts"
import { ignoringUndeclared, logSituations } from "../../campaign/claims.ts"
import { machinesOf } from "../../campaign/node/config.ts"
import type { Deployment, Software } from "../../campaign/node/Deployment.ts"
import { recoveryMs } from "../../campaign/node/Operator.ts"
import { FaultyTransport, forwarding, scattering } from "../../campaign/node/transports.ts"
import * as Node from "../../campaign/node/trial.ts"
import { orderIn } from "../../campaign/services/audit/Failure.ts"
import { answerMs, ChosenProtocol } from "../../campaign/services/subject.ts"
import type { SetupWith, Stage, Subject, Trial } from "../../campaign/Subject.ts"
import { combineTargets } from "../../campaign/watchedCluster.ts"
import { type Evaluated, observed, type Observer } from "../../cluster/observed.ts"
import { clientPortOf } from "../../cluster/Site.ts"
import { Dice } from "../../faults/Dice.ts"
import { drawDayOfRows } from "../workloads/rows.ts"
import { withSmallDays } from "../workloads/shape.ts"
import { BankClients } from "./BankClients.ts"
import {
  at,
  type BankConfig,
  bankSituations,
  type BankStage,
  type Both,
  citiesOf,
  type City,
  drawBankConfig,
  drawProtocols,
  faultsOf,
  inEach,
  perCity,
} from "./config.ts"
import { bankOf, Ledger } from "./Ledger.ts"

// ---------------------------------------------------------------------------------------------------------------------
// Looks into the state machines of one cluster. Their records of transactions must be equal after each batch, whether they
// come from the log or from a snapshot.

/** A question to a home, and how that found the attempt. */
interface Question {
  readonly name: string
  readonly aborts: boolean
  readonly found: Wire.Fate | undefined
}

const questionsIn = (call: Call, answer: Answer | undefined): ReadonlyArray<Question> => {
  const done = answer?._tag === "Answered" ? orderIn(call, answer.exit) : undefined
  if (done?.order._tag !== "Ask") return []
  return done.order.attempts.map(({ aborts, attempt }, at) => ({
    name: Wire.nameOf(attempt),
    aborts,
    found: done.found[at],
  }))
}

/** Counts the situations of one cluster's transactions, and compares its replicas. */
class TransactionChecker {
  /** What the cluster keeps of transactions after its latest batch; `undefined` if nothing. */
  leftovers: string | undefined
  /** If those are only records of aborts: how long the service's time has to run until the last of them expires. */
  expiresInMs = 0
  /** The records and the answers after each batch, as the first replica to apply it had them. */
  readonly #outcomes: Array<string> = []
  /** All attempts that have called this cluster, and those of them that it has wounded for another home. */
  readonly #called = new Set<string>()
  readonly #wounded = new Set<string>()
  #view = 1
  readonly #cluster: string
  readonly #viewOf: () => number
  readonly #stage: BankStage

  constructor(cluster: string, viewOf: () => number, stage: BankStage) {
    this.#cluster = cluster
    this.#viewOf = viewOf
    this.#stage = stage
  }

  /** Wraps a machine so that it is inspected. */
  machine(Base: typeof StateMachine): typeof StateMachine {
    const { reached } = this.#stage.situations
    const installing: Observer["installing"] = (machine, evaluated, install) => {
      const before = [...machine.transactions.open.values()]
      install()
      this.#applied(machine, before, evaluated)
    }
    return class extends observed(Base, { installing }) {
      override get imageOfClients(): StateMachine["imageOfClients"] {
        if (this.transactions.open.size > 0) reached("a snapshot with open transactions")
        return super.imageOfClients
      }

      override *replacing(...given: Parameters<StateMachine["replacing"]>): Work<void> {
        yield* super.replacing(...given)
        if (this.transactions.open.size > 0) reached("a replica that took open transactions from a snapshot")
      }
    }
  }

  #applied(
    machine: StateMachine,
    before: ReadonlyArray<OpenTransaction>,
    { answers, batch, late }: Evaluated,
  ) {
    const { batches, transactions: { image, locks } } = machine
    const outcome = JSON.stringify({ records: image, answers, late })
    const first = this.#outcomes[batches]
    if (first === undefined) {
      this.#outcomes[batches] = outcome
      this.leftovers = image === undefined
        ? locks.isEmpty ? undefined : "locks without an owner"
        : JSON.stringify(image)
      const isOver = image?.open.length === 0 && image.waiters.length === 0 && image.decisions.committed.length === 0
      this.expiresInMs = isOver ? Math.max(...image.decisions.aborted.map(([, untilMs]) => untilMs)) - machine.nowMs : 0
      this.#count(machine, before, batch, answers)
    } else if (outcome !== first) {
      this.#stage.violated(`two replicas of ${this.#cluster} differ after batch ${batches}:\n${first}\n${outcome}`)
    }
  }

  #count(machine: StateMachine, before: ReadonlyArray<OpenTransaction>, batch: Batch, answers: ReadonlyArray<Answer>) {
    const { reached } = this.#stage.situations
    const { decisions, open, wounded } = machine.transactions
    const asked = new Set<string>()
    for (const [at, entry] of batch.entries.entries()) {
      const answer = answers[at]
      if (entry._tag === "AwaitLocks" && isWaiting(answer)) reached("a plain read that waited for a lock")
      if (entry._tag !== "Call") continue
      if (entry.transaction !== undefined) this.#countCall(Wire.nameOf(entry.transaction), open, answer)
      else if (isWaiting(answer)) reached("a plain call that waited for a lock")
      for (const question of questionsIn(entry, answer)) {
        if (question.aborts) asked.add(question.name)
        this.#countQuestion(question)
      }
    }
    for (const { expiryMs, name } of before) {
      if (expiryMs <= machine.nowMs) reached("a transaction that expired at its home")
      else if (decisions.aborted.has(name) && !asked.has(name)) reached("a transaction wounded at its home")
    }
    for (const { name } of wounded) {
      if (!this.#wounded.has(name)) reached("a transaction wounded through another cluster")
      this.#wounded.add(name)
    }
    const view = this.#viewOf()
    if (view > this.#view && before.length > 0) reached("a change of members or protocol while a transaction was open")
    this.#view = view
  }

  #countCall(name: string, open: ReadonlyMap<string, OpenTransaction>, answer: Answer | undefined): void {
    const { reached } = this.#stage.situations
    if (isWaiting(answer)) reached("a call of a transaction that waited for a lock")
    if (answer?._tag === "Invalid" && !open.has(name)) reached("a call that came after the end of its transaction")
    this.#called.add(name)
  }

  #countQuestion({ aborts, found, name }: Question): void {
    const { reached } = this.#stage.situations
    if (found === "committed") reached("a commit that a cluster learned by asking the home")
    if (found === "aborted" && !aborts) reached("an orphan that its home disowned")
    if (found === "open" && aborts && !this.#called.has(name)) {
      reached("a rollback that reached the home before any call")
    }
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// The day.

/** Where a test can plant a bug. */
export interface Bug {
  readonly machine?: typeof StateMachine
  /** Stands between a transaction and each of its clients. */
  readonly client?: (own: ReplicatedClientService) => ReplicatedClientService
}

/** How long records may outlive the load: the longest timeout of a transaction, and then some elections. */
const cleanupMs = 5000 + answerMs

const idle: Node.Load = { callers: [], insist: Effect.void, look: Effect.void }

const banks = { paris: bankOf("paris"), tokyo: bankOf("tokyo"), lima: bankOf("lima") }

/** Starts the clusters, each with a link to every other. */
const deploy = Effect.fnUntraced(function* (config: BankConfig, protocols: Both<LogProtocol>, bug: Bug, stage: Stage) {
  const deployed = new Map<City, Deployment>()
  const portsOf = (city: City) => machinesOf(at(config, city)).map(clientPortOf)
  const start = Effect.fnUntraced(function* (city: City) {
    const others = citiesOf(config).filter((other) => other !== city)
    const links = new Map<City, FaultyTransport>()
    for (const other of others) links.set(other, yield* FaultyTransport.make(city, other, config.latencyMs))
    const checker = new TransactionChecker(city, () => deployed.get(city)?.checker.latest.number ?? 1, stage)
    const software: Software = {
      services: [banks[city]],
      machine: checker.machine(bug.machine ?? StateMachine),
      protocol: at(protocols, city),
      tampering: undefined,
      log: (same) => same,
      neighbours: {
        settings: { cluster: city, clusters: others.map((other) => `${other}=${portsOf(other)}`).join(";") },
        reach: (address) => {
          const other = others.find((one) => address.includes(one))
          const site = other && deployed.get(other)?.site
          return site && links.get(other)?.carrying(site.reach(address))
        },
      },
    }
    const trial = yield* Node.start(at(config, city), software, stage, (deployment) => {
      deployed.set(city, deployment)
      return idle
    })
    return { links: [...links.values()], checker, trial }
  })
  return yield* inEach(config, start, { concurrency: "unbounded" })
})

/**
 * Waits until no cluster keeps anything of any transaction. A home must remember an abort until the attempt's deadline.
 * That lies further ahead if the service's time has stood still unknown to the client, but never by more than the day's
 * length.
 */
const awaitCleanup = (checkers: Both<TransactionChecker>, { violated }: Stage): Effect.Effect<void> =>
  Effect.gen(function* () {
    const cities = citiesOf(checkers)
    const withLeftovers = () => cities.filter((city) => at(checkers, city).leftovers !== undefined)
    const wait = Effect.fnUntraced(function* (ms: number) {
      for (let waitedMs = 0; waitedMs < ms && withLeftovers().length > 0; waitedMs += 100) yield* Effect.sleep(100)
    })
    yield* wait(cleanupMs)
    const aheadMs = Math.min(
      Math.max(...cities.map((city) => at(checkers, city).expiresInMs)),
      yield* Clock.currentTimeMillis,
    )
    if (aheadMs > 0) yield* wait(aheadMs + answerMs)
    for (const city of withLeftovers()) {
      violated(`long after the last transaction, ${city} still keeps ${at(checkers, city).leftovers}`, "liveness")
    }
  })

/** The surroundings of a day's clients. */
interface Day extends Required<Pick<Bug, "client">> {
  readonly config: BankConfig
  readonly clusters: Both<Deployment>
  readonly dice: Dice
  readonly stage: Stage
  /** Gives a link its faults, until faults end. */
  readonly expose: (link: FaultyTransport) => Effect.Effect<void>
  readonly isCalm: () => boolean
}

/** A client knows all machines, because the members may all change while it is cut off. Many faults outlast its calls. */
const connect = ({ site: { nodes, reach } }: Deployment, over = (same: Transport) => same) =>
  make(nodes.map((node) => over(reach(clientPortOf(node)))), { timeout: "2 seconds" })

/** Now and then a call leaves late, so that another cluster hears of a transaction long before its home does. */
const lagging = (own: ReplicatedClientService, { config: { frailty, timeoutMs }, dice, isCalm }: Day): typeof own => {
  const lags = () => !isCalm() && dice.isDrawn(2 * frailty)
  return { ...own, call: (call) => lags() ? Effect.delay(own.call(call), dice.below(timeoutMs / 2)) : own.call(call) }
}

/** Works over faulty links until it is interrupted. When its client dies, a new one takes over. */
const work = Effect.fnUntraced(function* (day: Day, clients: BankClients, index: number) {
  const { client, clusters, config, expose, stage } = day
  const links = yield* inEach(config, (city) => FaultyTransport.make(`customer ${index}`, city, config.latencyMs))
  yield* Effect.forEach(citiesOf(config), (city) => expose(at(links, city)))
  const life = Effect.gen(function* () {
    let isDead = false
    const bankClient = yield* clients.clientWith(Effect.fnUntraced(function* (city) {
      const cluster = at(clusters, city)
      const own = yield* connect(cluster, (transport) => at(links, city).carrying(transport, () => isDead))
      if (index === 0 && at(config, city).forwarded > 0) return client(forwarding(own, cluster, stage, index))
      return client(lagging(index === 1 ? scattering(own, cluster) : own, day))
    }))
    while (!isDead) yield* clients.act(bankClient, config, () => isDead = true)
  })
  return yield* Effect.forever(Effect.scoped(life))
})

/** The clusters of a day, and their clients. */
export interface BankParts {
  readonly clusters: Both<Deployment>
  readonly clients: BankClients
}

const start: (
  config: BankConfig,
  protocols: Both<LogProtocol>,
  bug: Bug,
  stage: Stage,
) => Effect.Effect<Trial & BankParts, never, Scope.Scope> = Effect.fnUntraced(
  function* (config, protocols, bug, stage) {
    const sites = yield* deploy(config, protocols, bug, stage)
    const cities = citiesOf(config)
    const trials = cities.map((city) => at(sites, city).trial)
    const ledger = new Ledger(yield* Clock.Clock, stage)
    const linkFaults = yield* FiberSet.make<never>()
    const { troubleEveryMs } = config
    let isCalm = false
    const expose = (link: FaultyTransport) =>
      troubleEveryMs === null || isCalm
        ? Effect.void
        : Effect.asVoid(FiberSet.run(linkFaults, link.injectFaults(troubleEveryMs)))
    const [clusters, dice] = [perCity(sites, (_, { trial }) => trial.deployment), new Dice(yield* Random.Random)]
    const { client = (same) => same } = bug
    const day: Day = { config, clusters, dice, stage, expose, client, isCalm: () => isCalm }
    const clients = new BankClients({
      ...day,
      ledger,
      connect: (city) => Effect.map(connect(at(clusters, city)), client),
    })
    const fork = (client: Effect.Effect<void>) =>
      Effect.forkScoped(
        Effect.catchDefect(client, (defect) => Effect.sync(() => stage.violated(`a client died: ${defect}`, "defect"))),
      )
    yield* Effect.forEach(
      cities,
      (city) =>
        at(sites, city).links.reduceRight(
          (rest, link) => Effect.andThen(expose(link), rest),
          fork(clients.watch(city)),
        ),
    )
    const load = yield* Effect.all(
      Array.from({ length: config.clients }, (_, index) => fork(work(day, clients, index))),
    )
    const cleanup = awaitCleanup(perCity(sites, (_, { checker }) => checker), stage)
    const calm = Effect.andThen(Effect.sync(() => isCalm = true), FiberSet.clear(linkFaults))
    const contend = yield* Effect.cached(clients.contend(config))
    return {
      clusters,
      clients,
      cluster: combineTargets(trials.map(({ cluster }) => cluster)),
      insist: (node) =>
        Effect.all([calm, Effect.forEach(trials, ({ insist }) => insist(node), together), contend], { discard: true }),
      rest: Effect.all([Fiber.interruptAll(load), cleanup, Effect.forEach(trials, ({ rest }) => rest, together)], {
        discard: true,
      }),
      settle: Effect.all([Effect.forEach(trials, ({ settle }) => settle, together), clients.close, cleanup], {
        discard: true,
      }),
      verdict: Effect.sync(() => ledger.verdict()),
      judged: () => ({
        ...ledger.judged,
        "that contending transactions get through once faults have ended": 1,
        "that no record and no lock is left": 1,
      }),
      told: () => ledger.told,
    }
  },
)

/** The day with these settings. */
export const setupOf = (config: BankConfig, protocols: Both<LogProtocol>, bug: Bug): SetupWith<BankParts> => ({
  mix: config,
  ...faultsOf(config),
  boundMs: recoveryMs + answerMs,
  restoreMs: recoveryMs + answerMs + cleanupMs,
  start: (stage) => start(config, protocols, bug, ignoringUndeclared(stage)),
})

/**
 * Two banks, each in a cluster of its own, and transactions over both. `bug` can plant a bug.
 *
 * Each cluster draws its own protocol and size, and on some days changes its members. With `--protocol`, all clusters
 * start on that log. Besides the usual faults, the connections between the clusters, and those of clients, are cut,
 * delay messages, or lose answers. Clients stall or die in the middle of a transaction. There are no restores, and no
 * accidents of the operator.
 *
 * Clients transfer money, audit all accounts, read ranges, and make plain calls and reads. A watch follows each
 * cluster. A day fails unless:
 *
 * - everything that clients saw is strictly serializable, and every audit finds the total. An undecided search fails
 *   too;
 * - the watches see each committed payment once, and no other. So no client was told that a committed transaction had
 *   failed;
 * - once faults have ended, contending transactions get through without giving up;
 * - all replicas keep the same locks and records, and none is left at the end.
 */
export const bank = (bug: Bug = {}): Subject => {
  checkOptions("bank", bug, { machine: "object", client: "function" }, "misspellings")
  const subject: Subject = {
    name: "bank",
    kind: "service",
    takesProtocol: true,
    drawsProtocols: true,
    needsTransactions: true,
    bears: ["crash", "omission", "timing"],
    situations: [...logSituations, "a call that a node passed on", ...bankSituations],
    draw: Effect.gen(function* () {
      const chosen = yield* ChosenProtocol
      const protocols = yield* drawProtocols(chosen === undefined ? builtIn : [chosen])
      return setupOf(yield* drawBankConfig(protocols), protocols, bug)
    }),
  }
  return withSmallDays(subject, subject.draw, drawDayOfRows("transaction"))
}
