/** The outputs of a replica in the step that decides a seal. */
import { expect, it } from "vitest"
import { Decided, VoteRegained } from "../../../src/protocols/log/events.ts"
import * as Messages from "../../../src/protocols/log/messages.ts"
import * as Seal from "../../../src/protocols/reconfiguration/seal.ts"
import { outputsBefore } from "../../../src/protocols/reconfiguration/succession.ts"
import * as Message from "../../../src/role/Message.ts"
import type { Output } from "../../../src/role/Step.ts"
import { among, ballot, clientOf, slot } from "../log/Replicas.ts"
import { Nodes, viewOf } from "./Nodes.ts"

const client = clientOf("a")
const send = (message: Message.Any): Output => ({
  _tag: "Send",
  to: client,
  message,
  beforeSync: false,
  whenQuiet: false,
})
const emit = (event: Message.Any): Output => ({ _tag: "Emit", event })
const decision = (at: number) => [
  emit(Decided({ slot: slot(at), commands: ["x"] })),
  send(Messages.ProposalsDecided({ slot: slot(at), requests: [{ request: 0, index: 0 }] })),
]

it("keeps the decisions up to the seal, but no later one, no read index, and nothing of the old protocol", () => {
  const kept = [...decision(4), emit(VoteRegained({})), send(Messages.ProposalsUnresolved({ requests: [1] }))]
  const dropped: ReadonlyArray<Output> = [
    ...decision(5),
    send(Messages.ReadAt({ slot: slot(4), requests: [2] })),
    send(Messages.Confirmed({ ballot: ballot(1, "a"), round: 0 })),
    { _tag: "CancelTimer", name: "Election" },
  ]
  expect(outputsBefore(slot(5), [...kept, ...dropped])).toEqual(kept)
})

/**
 * The leader a gets these batches of proposals, in which `|` is a seal, and then the acknowledgements that are not `lost`.
 * Returns what its reader and its client learn.
 */
const decide = (batches: ReadonlyArray<string>, lost: (index: number) => boolean) => {
  const nodes = new Nodes()
  nodes.elect("a")
  let request = 0
  const commandOf = (letter: string) => letter === "|" ? Seal.make(viewOf(2, 0, "ab")) : letter
  for (const batch of batches) {
    nodes.ask(
      "a",
      ...Array.from(batch, (one) => Messages.Propose({ client, request: request++, command: commandOf(one) })),
    )
  }
  nodes.deliver(({ to }) => to === "b")
  nodes.flying = nodes.flying.filter(among("a", "b")).filter((_, index) => !lost(index))
  nodes.deliver(among("a", "b"))
  const slots = nodes.events("a").filter((event) => Message.is(Decided, event))
  const at = (slot: number, index: number) => slots.find((one) => one.slot === slot)?.commands[index]
  const answered = nodes.answers.flatMap(({ message }) =>
    Message.is(Messages.ProposalsDecided, message)
      ? message.requests.map(({ index, request }) => [batches.join("")[request], at(message.slot, index)])
      : expect.unreachable(message._tag)
  )
  return { view: nodes.view("a"), read: slots.flatMap(({ commands }) => commands).join(""), answered }
}

it.each([
  ["still undecided", () => false],
  ["decided in the same step", (index: number) => index < 3],
])("commands around a seal are decided once, where their answers say, if the void slots are %s", (_, lost) => {
  const { answered, read, view } = decide(["u", "v|w", "x", "yz"], lost)
  expect([view, read]).toEqual([2, "uvwxyz"])
  expect(answered.filter(([proposed]) => proposed !== "|")).toEqual(Array.from("uvwxyz", (one) => [one, one]))
})

it("a seal that has lost a race has no effect in the next view, and readers do not see it", () => {
  const { answered, read, view } = decide(["|", "|x"], () => false)
  expect([view, read, answered.at(-1)]).toEqual([2, "x", ["x", "x"]])
})
