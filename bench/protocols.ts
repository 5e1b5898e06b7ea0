/**
 * The protocols that the suites measure: those that `synod` has ready-made.
 *
 * @module
 */
import { type Array, Context, Effect } from "effect"
import { Protocols } from "../src/cli/protocols.ts"
import type { LogProtocol } from "../src/protocols/log/LogProtocol.ts"
import { multiPaxos } from "../src/protocols/multipaxos/mod.ts"
import { paxos } from "../src/protocols/paxos/mod.ts"
import type { AnyProtocol, Protocol } from "../src/protocols/Protocol.ts"
import { raft } from "../src/protocols/raft/mod.ts"
import { viewstamped } from "../src/protocols/viewstamped/mod.ts"

/** A protocol, with its name in the tables. */
export interface Titled<P extends AnyProtocol = Protocol> {
  readonly name: string
  readonly protocol: P
}

/** A protocol for a replicated log. */
export type ReplicatedLog = Titled<LogProtocol>

const titles = new Map([
  ["paxos", "Paxos"],
  ["multi-paxos", "Multi-Paxos"],
  ["raft", "Raft"],
  ["viewstamped", "Viewstamped Replication"],
  ["fast-paxos", "Fast Paxos"],
  ["caspaxos", "CASPaxos"],
  ["mencius", "Mencius"],
  ["epaxos", "EPaxos"],
  ["chain", "Chain replication"],
  ["primary-backup", "Primary-backup"],
  ["pbft", "PBFT"],
])

/** Gives a protocol its name in the tables. */
export const titled = <P extends AnyProtocol>(protocol: P): Titled<P> => ({
  name: titles.get(protocol.name) ?? protocol.name,
  protocol,
})

/** Every ready-made protocol. */
export const readyMade: ReadonlyArray<Titled<AnyProtocol>> = Effect.runSync(Protocols).map(titled)

/** The logs that `--protocol` can choose. */
export const allLogs: ReadonlyArray<ReplicatedLog> = readyMade.flatMap(({ protocol }) =>
  protocol.kind === "log" ? [titled(protocol)] : []
)

/** The logs that the long suites measure by default. */
export const logs: Array.NonEmptyReadonlyArray<ReplicatedLog> = [titled(multiPaxos), titled(raft), titled(viewstamped)]

/** The logs that this run measures. A suite with a single cluster takes the first. */
export const ChosenLogs: Context.Reference<typeof logs> = Context.Reference("@synod/bench/ChosenLogs", {
  defaultValue: () => logs,
})

/** The protocols that run as processes without services. */
export const protocols: ReadonlyArray<Titled> = [titled(paxos), ...logs]
