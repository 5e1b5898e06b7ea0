/**
 * Checks which batches the correct backups of PBFT approve. A false one that gets through seldom changes a value that a
 * client reads afterwards.
 *
 * @module
 */
import { Effect, Exit, type Schema } from "effect"
import type { NodeId } from "../../../model/NodeId.ts"
import { Checked, type Placement, Prepare, Unchecked } from "../../../protocols/pbft/messages.ts"
import type { NodeKeys } from "../../../replicated/replica/byzantine/Bundles.ts"
import { codec } from "../../../replicated/replica/byzantine/Proposal.ts"
import { decodeContents } from "../../../replicated/wire/frames.ts"
import { maxAheadMs, maxBehindMs } from "../../../replicated/wire/limits.ts"
import { publicKeyIn, statements } from "../../../replicated/wire/signed.ts"
import { is } from "../../../role/Message.ts"
import * as SimulatedKeys from "../../cluster/keys.ts"
import type { Site } from "../../cluster/Site.ts"
import { Events } from "../../simulation/Events.ts"
import type { Stage } from "../Subject.ts"

/** `wallMs` is the backup's clock during its check, if that is known. */
function* problemsOf(command: Schema.Json, keys: NodeKeys, wallMs: number | undefined): Generator<string> {
  const proposal = codec.decode(command)
  if (Exit.isFailure(proposal)) return yield "is malformed"
  const { bundles, nowMs } = proposal.value
  if (wallMs !== undefined && (nowMs > wallMs + maxAheadMs || nowMs < wallMs - maxBehindMs)) {
    yield `is ${Math.abs(nowMs - wallMs)} ms away from its clock`
  }
  for (const { bundle: { signature, text } } of bundles) {
    const contents = decodeContents(text)
    const isSigned = typeof contents !== "string" &&
      keys.verifyClient(publicKeyIn(contents.key), statements.bundle(keys.digest(text)), signature)
    if (!isSigned) yield "has requests that no client has signed"
  }
}

const keyOf = ({ digest, slot, view }: Placement): string => `${view} ${slot} ${digest}`

/** Watches one correct node for the rest of the day. */
export const checkApprovals: (site: Site, node: NodeId, stage: Stage) => Effect.Effect<void> = Effect.fnUntraced(
  function* (site, node, stage) {
    const [listen, keys] = [yield* Events, yield* SimulatedKeys.ofNode(node, site.nodes)]
    const wallMs = () => Math.floor(site.hardware(node).clock.wallMs)
    const waiting = new Map<string, { readonly commands: Unchecked["commands"]; readonly sinceMs: number }>()
    const approves = (checked: Checked) => {
      const batch = waiting.get(keyOf(checked))
      if (batch === undefined) return
      waiting.delete(keyOf(checked))
      const duringMs = batch.sinceMs === wallMs() ? batch.sinceMs : undefined
      const [problem] = batch.commands.flatMap((command) => [...problemsOf(command, keys, duringMs)])
      if (problem !== undefined) stage.violated(`${node} approves a batch for slot ${checked.slot} that ${problem}`)
    }
    listen?.((traced) => {
      if (traced._tag === "Emitted" && traced.self.node === node && is(Unchecked, traced.event)) {
        waiting.set(keyOf(traced.event), { commands: traced.event.commands, sinceMs: wallMs() })
      }
      if (traced._tag !== "Sent" || traced.from.node !== node) return
      const { message } = traced
      if (is(Checked, message) && message.refusal === null) approves(message)
      if (is(Prepare, message) && message.vote.signer === node && waiting.delete(keyOf(message.vote.statement))) {
        stage.violated(`${node} votes for a batch for slot ${message.vote.statement.slot} that it has not approved`)
      }
    })
  },
)
