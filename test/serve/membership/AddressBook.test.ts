import { expect, it } from "vitest"
import { contactOf } from "../../../src/serve/settings/Member.ts"
import { AddressBook } from "../../../src/serve/membership/AddressBook.ts"
import { NodeId, View } from "../../../src/model/mod.ts"

const at = (name: string, host: string) => ({ id: NodeId.NodeId.make(name), host, peerPort: 1, clientPort: 2 })
const [a, b, movedB, c] = [at("a", "one"), at("b", "two"), at("b", "three"), at("c", "four")]
const first = View.first([a, b].map(contactOf), "raft")
const second = { ...View.first([movedB, c].map(contactOf), "raft"), number: 2, vacated: [a, b].map(contactOf) }

it("an address in the settings overrides the view, unless the cluster has left it", () => {
  expect(new AddressBook(second, [a, b]).listed).toEqual([movedB, c])
  expect(new AddressBook(second, [at("b", "edited")]).listed).toEqual([at("b", "edited"), c])
})

it("a node that has left stays a peer until it is dismissed, and a member cannot be dismissed", () => {
  const book = new AddressBook(first, [])
  book.enter(second)
  expect(book.peers).toEqual([movedB, c, a])
  for (const { id } of [a, c]) book.dismiss(id)
  expect(book.peers).toEqual([movedB, c])
})

it("a member's own word on its address counts only if it knows a later view", () => {
  const book = new AddressBook(first, [a, b])
  book.meet(b.id, 1, "three:1:2")
  expect(book.peers).toEqual([a, b])
  book.meet(b.id, 2, "three:1:2")
  book.meet(c.id, 2, "four:1:2")
  expect(book.peers).toEqual([a, movedB, c])
})

it("a node that has left is no peer once another one has its address", () => {
  const book = new AddressBook(first, [])
  const heir = at("c", "one")
  book.enter({ ...second, members: View.first([movedB, heir].map(contactOf), "raft").members })
  expect(book.peers).toEqual([movedB, heir])
})

it("settings that know a moved node by another spelling of its old address lose to the node and the view", () => {
  const alias = at("b", "two.example")
  const book = new AddressBook(second, [alias])
  book.meet(b.id, 2, "three:1:2")
  expect(book.peers).toEqual([c, movedB])
  book.meet(b.id, 2, "two.example:1:2")
  expect(book.peers).toEqual([alias, c])
})

it("settings may reach a node that has never moved by another way than it says", () => {
  const relay = at("c", "relay")
  const book = new AddressBook(second, [relay])
  book.meet(c.id, 2, "four:1:2")
  expect(book.peers).toEqual([movedB, relay])
})
