/**
 * A courier carries a notary's word to a reader, and may change it on the way. The explorer shows that a reader who checks the
 * signature is never fooled. Run it with `deno run examples/signing.ts`; docs/byzantine.md#roles-that-sign explains it.
 *
 * @module
 */
import { Effect, Schema } from "effect"
import { Address, digest, Message, NodeId, Role, send, sign, Signed, verify } from "@synod/synod/role"
import { Explore, Model, Report } from "@synod/synod/testing"

const at = (node: string, role: string) => Address.make(NodeId.NodeId.make(node), role)

const Witnessed = Message.make("Witnessed", { digest: Schema.String })
const Letter = Message.make("Letter", { text: Schema.String, seal: Signed.schema(Witnessed.schema) })

const Notary = Role.make("Notary", {
  signs: true,
  receives: [],
  sends: [Letter],
  state: {},
  initial: () => ({}),
  on: {},
  *onStart(state) {
    const text = "pay 10"
    const seal = yield* sign(Witnessed({ digest: yield* digest(text) }))
    yield* send(at("courier", "Courier"), Letter({ text, seal }))
    return state
  },
})

/** It passes the letter on, and tries three forgeries. It can sign only as itself. */
const Courier = Role.make("Courier", {
  signs: true,
  receives: [Letter],
  sends: [Letter],
  state: {},
  initial: () => ({}),
  on: {
    *Letter(state, letter) {
      const text = "pay 1000"
      const own = yield* sign(Witnessed({ digest: yield* digest(text) }))
      yield* send(at("reader", "Reader"), letter)
      for (const seal of [letter.seal, own, { ...own, signer: letter.seal.signer }]) {
        yield* send(at("reader", "Reader"), Letter({ text, seal }))
      }
      return state
    },
  },
})

const readerOf = (verifies: boolean) =>
  Role.make("Reader", {
    signs: true,
    receives: [Letter],
    state: { believes: Schema.NullOr(Schema.String) },
    initial: () => ({ believes: null }),
    on: {
      *Letter(state, { seal, text }) {
        if (seal.signer !== "notary" || seal.statement.digest !== (yield* digest(text))) return state
        if (verifies && !(yield* verify(seal))) return state
        return { believes: text }
      },
    },
  })

const worldOf = (name: string, Reader: ReturnType<typeof readerOf>) =>
  Model.make({
    name,
    nodes: { notary: [Notary], courier: [Courier], reader: [Reader] },
    network: "set",
    properties: ({ always, sometimes }) => [
      always("the reader is not fooled", ({ state }) => state(Reader, "reader").believes !== "pay 1000"),
      sometimes("the reader believes the notary", ({ state }) => state(Reader, "reader").believes === "pay 10"),
    ],
  })

if (import.meta.main) {
  for (const world of [worldOf("a careful reader", readerOf(true)), worldOf("a hasty reader", readerOf(false))]) {
    console.log(Report.format(await Effect.runPromise(Explore.check(world))))
  }
}
