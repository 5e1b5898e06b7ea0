/** A script for the replicas of a log, which judges by what their clients see. */
import { Effect, type Schema } from "effect"
import { majority } from "../../../src/model/Quorum.ts"
import { Decided } from "../../../src/protocols/log/events.ts"
import { ProposalsDecided, Propose, ReadAt, ReadIndex } from "../../../src/protocols/log/messages.ts"
import { type ReplicaOptions, settle } from "../../../src/protocols/log/settings.ts"
import type { Role } from "../../../src/role/mod.ts"
import { Script } from "./Script.ts"

export class LogScript extends Script {
  private readonly commands: Array<Schema.Json> = []
  /** For each read, the end of the slots that were acknowledged before it began. */
  private readonly reads: Array<number> = []

  constructor(
    nodes: string,
    makeReplica: (options: ReplicaOptions) => Role.Role,
    settings: Partial<ReplicaOptions> = {},
  ) {
    super(nodes, [makeReplica({ ...Effect.runSync(settle(majority(nodes.length))), founds: false, ...settings })])
  }

  propose(node: string, command: Schema.Json): void {
    this.ask(node, Propose({ client: this.clientOf(node), request: this.commands.push(command) - 1, command }))
  }

  /** Proposes a command, and lets these nodes exchange messages. */
  write(node: string, command: Schema.Json, among: string, ...lost: ReadonlyArray<string>): void {
    this.propose(node, command)
    this.exchange(among, ...lost)
  }

  read(node: string, askedMs = 0): void {
    const end = Math.max(0, ...this.said(this.nodes, ProposalsDecided).map(({ slot }) => slot + 1))
    this.ask(node, ReadIndex({ client: this.clientOf(node), request: this.reads.push(end) - 1, askedMs }))
  }

  /** These nodes give up their leader, and the candidate is the first to stand. */
  elect(candidate: string, among: string, ...lost: ReadonlyArray<string>): void {
    for (const node of among) if (this.follows(node)) this.fire(node, "Election")
    this.fire(candidate, "Election")
    this.exchange(among, ...lost)
  }

  /** The harm that the clients of the correct nodes have seen. */
  harm(correct = this.nodes): string | undefined {
    return this.harms(correct).next().value
  }

  private follows(name: string): boolean {
    const tags = this.history.filter(({ node }) => node === name).map(({ message }) => message._tag)
    return tags.lastIndexOf("Following") > tags.lastIndexOf("Leaderless")
  }

  private *harms(correct: string): Generator<string, undefined> {
    const slots = new Map<number, string>()
    for (const { commands, slot } of this.said(correct, Decided)) {
      const [before, now] = [slots.get(slot), JSON.stringify(commands)]
      if (before !== undefined && before !== now) yield `correct nodes decide ${before} and ${now} for slot ${slot}`
      slots.set(slot, now)
    }
    for (const { requests, slot } of this.said(correct, ProposalsDecided)) {
      const held = slots.get(slot)
      for (const command of requests.map(({ request }) => this.commands[request])) {
        if (typeof command !== "string" || held === undefined || held.includes(`"${command}"`)) continue
        yield `"${command}" is acknowledged in slot ${slot}, which holds ${held}`
      }
    }
    for (const { requests, slot } of this.said(correct, ReadAt)) {
      const isStale = this.reads.some((end, request) => requests.includes(request) && slot < end)
      if (isStale) yield `a read misses the write in slot ${slot}, which was acknowledged before it began`
    }
  }
}
