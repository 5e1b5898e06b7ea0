/**
 * Translates the outputs of a view's replica into those of the node.
 *
 * @module
 */
import * as Log from "../../model/Log.ts"
import type { Slot } from "../../model/Slot.ts"
import { invariant } from "../../role/invariant.ts"
import * as Message from "../../role/Message.ts"
import type { Outcome } from "../../role/nested.ts"
import type { Output } from "../../role/Step.ts"
import { Decided } from "../log/events.ts"
import { answers } from "../log/handlers.ts"
import { Compact, ProposalsDecided, Propose, ReadAt, ReadIndex, Resign, Withdraw } from "../log/messages.ts"
import type { Asker, LogState } from "../log/state.ts"
import type { InView } from "./messages.ts"
import * as Seal from "./seal.ts"
import type { Stage } from "./Setup.ts"

const ofClients = new Set<string>([Propose, Withdraw, ReadIndex, Compact, Resign, ...answers].map(({ tag }) => tag))

/** Whether a message comes from a client or goes to one. Clients know no views, so any view may take it. */
export const isOfClient = ({ _tag }: Message.Any): boolean => ofClients.has(_tag)

const stamp = (message: Message.Any, { omitsViewNumber, view }: Stage): Message.Any | InView =>
  omitsViewNumber || isOfClient(message)
    ? message
    : { _tag: message._tag, inView: view.number, protocol: view.protocol, message }

/** Readers do not see seals, so the commands behind one in the same slot move up. */
const renumber = (answer: ProposalsDecided, state: LogState): ProposalsDecided => {
  const { requests, slot } = answer
  const commands = Seal.commandsAt(state, slot)
  if (!commands.some(Seal.is)) return answer
  return ProposalsDecided({
    slot,
    requests: requests.map(({ index, request }) => ({ request, index: Seal.hide(commands.slice(0, index)).length })),
  })
}

/** Stamps messages with their view, sends broadcasts to its members, and hides seals. */
export const translate = ({ outputs, state }: Outcome<LogState>, stage: Stage): ReadonlyArray<Output> =>
  outputs.map((output) => {
    switch (output._tag) {
      case "Send": {
        const sent = output.message
        const message = Message.is(ProposalsDecided, sent) ? renumber(sent, state) : stamp(sent, stage)
        return message === sent ? output : { ...output, message }
      }
      case "Broadcast":
        return { ...output, message: stamp(output.message, stage), among: stage.members }
      case "Emit": {
        const { event } = output
        if (!Message.is(Decided, event) || !event.commands.some(Seal.is)) return output
        return { _tag: "Emit", event: Decided({ slot: event.slot, commands: Seal.hide(event.commands) }) }
      }
      default:
        return output
    }
  })

/**
 * The outputs that still hold if the step has decided a seal, and the next view starts at `end`: decisions below it,
 * and their answers. No read index does, because the next view may have decided more already.
 */
export const before = (end: Slot, outputs: ReadonlyArray<Output>): ReadonlyArray<Output> =>
  outputs.filter((output) => {
    if (output._tag === "Emit") return !Message.is(Decided, output.event) || output.event.slot < end
    if (output._tag !== "Send") return false
    const { message } = output
    return Message.is(ProposalsDecided, message)
      ? message.slot < end
      : isOfClient(message) && !Message.is(ReadAt, message)
  })

/** The proposals that a leader has put into the void slots from `end` on, in order. */
export const voided = (end: Slot, { outputs, state }: Outcome<LogState>): ReadonlyArray<Propose> => {
  const proposalsOf = (slot: number, { client, requests }: Asker): ReadonlyArray<Propose> =>
    slot < end ? [] : requests.map(({ index, request }) => {
      const command = Seal.commandsAt(state, slot)[index]
      invariant(command !== undefined, () => `slot ${slot} lacks the command of request ${request}`)
      return Propose({ client, request, command })
    })
  const decided = outputs.flatMap((output) =>
    output._tag === "Send" && Message.is(ProposalsDecided, output.message)
      ? proposalsOf(output.message.slot, { client: output.to, requests: output.message.requests })
      : []
  )
  const { inFlight = Log.empty() } = state.mode
  const undecided = Array.from(inFlight).flatMap(({ askers }, offset) =>
    askers.flatMap((asker) => proposalsOf(Log.firstIndex(inFlight) + offset, asker))
  )
  return [...decided, ...undecided]
}
