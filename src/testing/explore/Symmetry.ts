/**
 * Treats states that differ only by an exchange of equivalent nodes as one.
 *
 * The representative of a state is the least of its equivalent states under all permutations of the interchangeable
 * nodes (Ip and Dill, "Better Verification Through Symmetry", 1996).
 *
 * @module
 */
import { at, withRoom } from "../../internal/Rows.ts"
import * as Address from "../../model/Address.ts"
import { NodeId } from "../../model/NodeId.ts"
import { permutations, rename, type Renaming } from "./Canonical.ts"
import { type Actor, request } from "./Layout.ts"
import type { Tables } from "./Tables.ts"

/** Remembers a function from ids to ids. Its table holds each result + 1, so 0 means that there is none yet. */
const remembered = (make: (id: number) => number): (id: number) => number => {
  let table = new Int32Array(64)
  return (id) => {
    if (id >= table.length) table = withRoom(table, id + 1)
    return (table[id] ||= make(id) + 1) - 1
  }
}

/** A permutation of the nodes, applied to the ids of a search. */
export interface Permutation {
  /** The nodes that it moves. */
  readonly moved: ReadonlyArray<string>
  /** For each actor, the actor whose role moves there. */
  readonly sources: ReadonlyArray<number>
  readonly local: (id: number) => number
  readonly site: (id: number) => number
  readonly history: (id: number) => number
  readonly budgets: (id: number) => number
}

const permutationOf = <H>(tables: Tables<H>, renaming: Renaming): Permutation => {
  const { budgets, columns, histories, layout, parts, sites } = tables
  const address = ({ instance, node, role }: Address.Address) =>
    Address.make(NodeId.make(renaming.get(node) ?? node), role, renaming.get(instance) ?? instance)
  const actorOf = (actor: Actor): Actor => parts.target(address(actor.self)) ?? actor
  const clients = layout.world.clients ?? []
  const requests = clients.map((client) => request(client))
  const from = columns.limits.map((_, column) => column)
  clients.forEach((client, i) => {
    const [source, target] = [columns.clients[i], columns.clients[requests.indexOf(request(client, renaming))]]
    if (source !== undefined && target !== undefined) from[target] = source
  })
  const targets = layout.actors.map((actor) => actorOf(actor).index)
  const local = remembered((id) => {
    const local = parts.locals[id]
    if (local === undefined) return id
    const { decode, encode } = parts.codecsOf(local.actor.role).state
    return parts.local(actorOf(local.actor), decode(rename(encode(local.state), renaming)), local.timers, local.down)
  })
  const packet = remembered((id) => {
    const packet = parts.packets[id]
    const to = packet && parts.target(address(packet.envelope.to))
    if (packet === undefined || to === undefined) return id
    const { codec, envelope } = packet
    return parts.packet(
      address(envelope.from),
      to,
      codec.decode(rename(codec.encode(envelope.message), renaming)),
      codec,
    )
  })
  return {
    moved: Array.from(renaming).flatMap(([from, to]) => from === to ? [] : from),
    sources: layout.actors.map(({ index }) => targets.indexOf(index)),
    local,
    site: remembered((id) => sites.of(local(sites.locals[id] ?? 0), sites.inbox(sites.packets(id).map(packet)))),
    history: remembered((id) => {
      const value = histories.values[id]
      return value === undefined ? id : histories.value(rename(value, renaming))
    }),
    budgets: remembered((id) => budgets.permute(id, from)),
  }
}

/** Finds the representatives of one search. */
export class Symmetry<H> {
  /** Every permutation that moves a node. */
  readonly permutations: ReadonlyArray<Permutation>
  private readonly tables: Tables<H>
  private readonly least: Int32Array

  constructor(tables: Tables<H>, sets: ReadonlyArray<ReadonlyArray<string>>) {
    this.permutations = permutations(sets).slice(1).map((renaming) => permutationOf(tables, renaming))
    this.tables = tables
    this.least = new Int32Array(tables.width)
  }

  /** Changes a row to that of its representative. Returns how many equivalent states there are, itself included. */
  canonicalise(row: Int32Array): number {
    let matcher = 1
    this.least.set(row)
    for (const by of this.permutations) {
      const order = this.compare(by, row)
      if (order === 0) matcher++
      if (order >= 0) continue
      matcher = 1
      this.permute(by, row, this.least)
    }
    row.set(this.least)
    return (this.permutations.length + 1) / matcher
  }

  /** Writes the permuted row into `image`, and returns that. */
  permute(by: Permutation, row: Int32Array, image: Int32Array): Int32Array {
    const { budget, history } = this.tables
    for (let actor = 0; actor < by.sources.length; actor++) image[actor] = by.site(at(row, by.sources[actor] ?? 0))
    image[history] = by.history(at(row, history))
    image[budget] = by.budgets(at(row, budget))
    return image
  }

  /** Compares the permuted row with the least one so far. Inboxes come last, because permuting them makes new sites. */
  private compare(by: Permutation, row: Int32Array): number {
    const { least, tables: { budget, history, sites: { locals } } } = this
    const { sources } = by
    let order = 0
    for (let actor = 0; actor < sources.length && order === 0; actor++) {
      order = by.local(locals[at(row, sources[actor] ?? 0)] ?? 0) - (locals[at(least, actor)] ?? 0)
    }
    order ||= by.history(at(row, history)) - at(least, history)
    order ||= by.budgets(at(row, budget)) - at(least, budget)
    for (let actor = 0; actor < sources.length && order === 0; actor++) {
      order = by.site(at(row, sources[actor] ?? 0)) - at(least, actor)
    }
    return order
  }
}
