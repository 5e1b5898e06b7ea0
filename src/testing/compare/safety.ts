/**
 * What is known about the safety of a protocol. The easiest way to win a comparison is to skip a step that safety needs.
 *
 * @module
 */
import { Result } from "effect"
import { shellWord } from "../../internal/escape.ts"
import { messageOf } from "../../internal/messageOf.ts"
import { multiPaxos } from "../../protocols/multipaxos/layer.ts"
import { paxos } from "../../protocols/paxos/layer.ts"
import { pbft } from "../../protocols/pbft/layer.ts"
import { primaryBackup } from "../../protocols/primary-backup/primaryBackupProtocol.ts"
import type { AnyProtocol } from "../../protocols/Protocol.ts"
import { raft } from "../../protocols/raft/layer.ts"
import { viewstamped } from "../../protocols/viewstamped/layer.ts"
import { disjointQuorums } from "../../serve/protocols.ts"
import * as variants from "../../variants/mod.ts"
import type { Safety } from "./report/Report.ts"

/** The protocols that Synod's own tests explore and simulate. */
const tested: ReadonlyArray<object> = [
  paxos,
  multiPaxos,
  raft,
  viewstamped,
  primaryBackup,
  pbft,
  ...Object.values(variants),
]

/** Whether two protocols have the very same roles, rules and claims. Their names prove nothing. */
const isSame = (one: object, other: object): boolean =>
  Object.keys({ ...one, ...other }).every((key) => key === "name" || Reflect.get(one, key) === Reflect.get(other, key))

const judge = (protocol: AnyProtocol): Pick<Safety, "verdict" | "reason"> => {
  const { name } = protocol
  if (tested.some((other) => isSame(protocol, other))) {
    return { verdict: "checked", reason: `${name} is ready-made and unchanged, and Synod's tests check it.` }
  }
  const unchecked = (why: string) => ({ verdict: "unchecked", reason: `${name} is unchecked: ${why}.` } as const)
  return Result.match(Result.try(() => disjointQuorums(protocol)), {
    onFailure: (error) => unchecked(`its quorums could not be tried (${messageOf(error)})`),
    onSuccess: (problem) =>
      problem === undefined
        ? unchecked("Synod's tests do not cover its code and claims, and a comparison measures only speed")
        : { verdict: "unsafe", reason: `${problem}.` },
  })
}

/** Judges a protocol without running it. A search that is short enough for a comparison would prove nothing. */
export const safetyOf = (protocol: AnyProtocol): Safety => ({
  protocol: protocol.name,
  ...judge(protocol),
  commands: [`synod check --protocol ${shellWord(protocol.name)}`],
})
