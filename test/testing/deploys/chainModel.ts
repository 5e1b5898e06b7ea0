/**
 * The chain of write sets as a model. Two nodes both believe that they lead. The network of the model lets the log repeat,
 * drop and reorder their commands without limit.
 *
 * A state of the service is the list of the calls that it has had. A write set is the whole next state, so one that is
 * installed on another state than its own loses a call, or brings one along.
 */
import { Schema } from "effect"
import * as Address from "../../../src/model/Address.ts"
import { NodeId } from "../../../src/model/NodeId.ts"
import * as Chain from "../../../src/replicated/machine/log/Chain.ts"
import { send } from "../../../src/role/Command.ts"
import * as Message from "../../../src/role/Message.ts"
import * as Role from "../../../src/role/Role.ts"
import * as Model from "../../../src/testing/explore/Model.ts"
import { always, sometimes, type View } from "../../../src/testing/explore/Property.ts"

/** Where the model can leave the design. */
export interface Variant {
  readonly link?: typeof Chain.link
  readonly answersEarly?: boolean
  /** Whether a leader that gives up its batches goes on from their state. */
  readonly keepsSpeculation?: boolean
}

const { Int, String } = Schema
const Batch = Schema.Struct({ id: String, state: String })
const start = { id: Chain.empty.last, state: "" }

const Call = Message.make("Call", { id: String, parts: Int })
const Propose = Message.make("Propose", { id: String, after: String, index: Int, count: Int, text: String })
const Installed = Message.make("Installed", { number: Int, batch: Batch })

const at = (node: string, role: string) => Address.make(NodeId.make(node), role)

/** `link` is a function of the log, so all replicas install the same. One stands for them all. */
const logOf = ({ link = Chain.link }: Variant) =>
  Role.make("Log", {
    receives: [Propose],
    sends: [Installed],
    state: { chain: Chain.Chain, installed: Schema.Array(Batch) },
    initial: () => ({ chain: Chain.empty, installed: [] }),
    on: {
      *Propose({ chain, installed }, part) {
        const next = link(chain, part)
        if (next._tag !== "Complete") return { chain: next.chain, installed }
        const batch = { id: part.id, state: next.text }
        for (const node of ["a", "b"]) yield* send(at(node, "Leader"), Installed({ number: installed.length, batch }))
        return { chain: next.chain, installed: [...installed, batch] }
      },
    },
  })

const leaderOf = ({ answersEarly = false }: Variant) =>
  Role.make("Leader", {
    receives: [Call, Installed],
    sends: [Propose],
    state: { seen: Int, last: Batch, sent: Schema.Array(String), speculation: String, answers: Schema.Array(String) },
    initial: () => ({ seen: 0, last: start, sent: [], speculation: "", answers: [] }),
    on: {
      *Call(own, { id, parts: count }) {
        const [speculation, after] = [own.speculation + id, own.sent.at(-1) ?? own.last.id]
        const texts = count === 1 ? [speculation] : [speculation.slice(0, -1), speculation.slice(-1)]
        for (const [index, text] of texts.entries()) {
          yield* send(at("log", "Log"), Propose({ id, after, index, count, text }))
        }
        return {
          ...own,
          speculation,
          sent: [...own.sent, id],
          answers: answersEarly ? [...own.answers, speculation] : own.answers,
        }
      },
      *Installed(own, { batch, number }) {
        if (number !== own.seen) {
          return own
        }
        const next = { ...own, seen: number + 1, last: batch }
        return own.sent[0] === batch.id
          ? { ...next, sent: own.sent.slice(1), answers: [...own.answers, batch.state] }
          : { ...next, sent: [], speculation: batch.state }
      },
    },
  })

/** The name of the call, its node, and the number of parts of its write set. */
const calls = [["a1", "a", 1], ["a2", "a", 2], ["b1", "b", 2]] as const

/** The model of the design, or of a variant. */
export const chainOfWriteSets = (variant: Variant = {}): Model.Model<undefined> => {
  const [Log, Leader] = [logOf(variant), leaderOf(variant)]
  const installed = ({ state }: View) => state(Log, "log").installed
  const answers = ({ states }: View) => states(Leader).flatMap(({ answers }) => answers)
  const doubt = Model.action("give up the batches under way", Leader, function* (own) {
    return { ...own, sent: [], speculation: variant.keepsSpeculation === true ? own.speculation : own.last.state }
  })
  return Model.make({
    name: "the chain of write sets",
    nodes: { a: [Leader], b: [Leader], log: [Log] },
    network: "set",
    clients: calls.map(([id, node, parts]) => Model.client(id, { node, role: Leader, message: Call({ id, parts }) })),
    actions: [doubt],
    properties: [
      always(
        "a write set is installed whole, on the state that it was computed from",
        (view) => installed(view).every(({ id, state }, index, all) => state === (all[index - 1] ?? start).state + id),
      ),
      always(
        "every answer is installed",
        (view) => answers(view).every((answer) => installed(view).some(({ state }) => state === answer)),
      ),
      sometimes("every call is answered", (view) => answers(view).length === calls.length),
      sometimes(
        "both nodes have batches under way, and one has two",
        ({ states }) => states(Leader).flatMap(({ sent }) => sent).length === calls.length,
      ),
    ],
  })
}
