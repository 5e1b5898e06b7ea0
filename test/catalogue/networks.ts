/** Networks that forge messages: bugs of a protocol, planted where its messages pass. */
import type { Address } from "../../src/model/Address.ts"
import type { NodeId } from "../../src/model/NodeId.ts"
import type { Envelope, NetworkService } from "../../src/network/Network.ts"
import type { Tampering } from "../../src/testing/campaign/mod.ts"

/** The fields of a message that matter here. */
interface Message {
  readonly _tag: string
  readonly [field: string]: unknown
}

/** A message between replicas of Multi-Paxos. All of these have a tag. */
const messageOf = ({ from, message, to }: Envelope): Message | undefined =>
  from.role === "Replica" && to.role === "Replica" ? message as Message : undefined

/** A node's network that listens to its replica and can send messages to it. */
const between = (
  make: (say: (from: Address, to: Address, message: Message) => void) => {
    readonly sent: (envelope: Envelope, message: Message) => void
    readonly received?: (envelope: Envelope, message: Message) => void
  },
): Tampering => ({
  network: ({ attach, send }): NetworkService => {
    let deliver: (envelope: Envelope) => void = () => {}
    const { received = () => {}, sent } = make((from, to, message) => deliver({ from, to, message }))
    const told = (envelope: Envelope, tell: typeof sent) => {
      const message = messageOf(envelope)
      if (message !== undefined) tell(envelope, message)
    }
    return {
      attach: (node, take) => {
        deliver = take
        return attach(node, (envelope) => {
          take(envelope)
          told(envelope, received)
        })
      },
      send: (envelope) => {
        send(envelope)
        told(envelope, sent)
      },
    }
  },
})

/** A leader assumes that all replicas confirm it. */
export const unconfirmed: Tampering = between((say) => ({
  sent: ({ from, to }, { _tag, ballot, round }) => {
    if (_tag === "Confirm") say(to, from, { _tag: "Confirmed", ballot, round })
  },
}))

/** The answer of a peer that agrees and has nothing to report. */
const consent = ({ _tag, ballot, first, nonce, slot }: Message): Message | undefined => {
  switch (_tag) {
    case "PreVote":
      return { _tag: "PreVoted", nonce }
    case "Prepare":
      return { _tag: "Promise", ballot, first, entries: [], hasMore: false }
    case "Accept":
      return { _tag: "Accepted", ballot, slot }
  }
}

/** How many messages a peer may leave unanswered before it counts as gone. */
const patience = 5

/** A question to all peers: the message that each was sent, and which of them have agreed. */
interface Question {
  readonly asked: Map<NodeId, Envelope>
  readonly agreed: Set<NodeId>
}

/**
 * A replica counts its quorums only among connected peers. As soon as a majority of those has agreed, it assumes that
 * the others agree too.
 */
export const amongConnected: Tampering = between((say) => {
  /** How many messages each peer was sent since it was last heard. */
  const unanswered = new Map<NodeId, number>()
  /** The questions, by the answer that agrees. */
  const questions = new Map<string, Question>()
  const isGone = (node: NodeId) => (unanswered.get(node) ?? 0) >= patience
  const settle = ({ agreed, asked }: Question) => {
    const connected = [...unanswered.keys()].filter((node) => !isGone(node))
    if (2 * (agreed.size + 1) <= connected.length + 1) return
    for (const [node, { from, message, to }] of asked) {
      const answer = consent(message as Message)
      if (isGone(node) && answer !== undefined) say(to, from, answer)
    }
  }
  return {
    sent: (envelope, message) => {
      const { node } = envelope.to
      unanswered.set(node, (unanswered.get(node) ?? 0) + 1)
      const answer = consent(message)
      if (answer === undefined) return
      const question = questions.get(keyOf(answer)) ?? { asked: new Map(), agreed: new Set() }
      questions.set(keyOf(answer), question)
      question.asked.set(node, envelope)
      settle(question)
    },
    received: ({ from }, message) => {
      unanswered.set(from.node, 0)
      const question = questions.get(keyOf(message))
      if (question === undefined) return
      question.agreed.add(from.node)
      settle(question)
    },
  }
})

/** The fields that are the same in all answers that agree to a question. */
const keyOf = ({ _tag, ballot, nonce, slot }: Message): string => JSON.stringify([_tag, ballot, nonce, slot])
