/**
 * Validates a model, and gives each role of each node its place in a global state.
 *
 * @module
 */
import { Effect, Schema, type SchemaAST } from "effect"
import * as Address from "../../model/Address.ts"
import { NodeId } from "../../model/NodeId.ts"
import type { Role } from "../../role/Role.ts"
import { encoder, rename, type Renaming, text } from "./Canonical.ts"
import { type Action, type Client, type Crashes, environment, type Model, type World } from "./Model.ts"

/**
 * The model is inconsistent, or asks for something that the explorer cannot enumerate. `problem` says how to fix it.
 */
export class InvalidModel extends Schema.TaggedError<InvalidModel>()("InvalidModel", {
  model: Schema.String,
  problem: Schema.String,
}) {
  /** The model's name and its problem. */
  override get message(): string {
    return `model "${this.model}": ${this.problem}`
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// Finds mistakes in a model.

const list = (names: Iterable<string>) => Array.from(names).join(", ")

const firstRepeated = (names: ReadonlyArray<string>): string | undefined =>
  names.find((name, index) => names.indexOf(name) !== index)

const isBudget = (budget: number): boolean => budget === Infinity || (Number.isSafeInteger(budget) && budget >= 0)

/** How often nodes may crash, and which, unless all may. */
export const crashes = (crash: Crashes = 0): { readonly times: number; readonly nodes?: ReadonlyArray<string> } =>
  typeof crash === "number" ? { times: crash } : crash

/** The mistakes in a model, each with its fix, in the order in which to fix them. */
function* problems<H>(model: Model<H>): Generator<string> {
  yield* nodes(model)
  yield* faults(model)
  yield* choices(model)
  yield* properties(model)
  yield* fairness(model)
  yield* symmetry(model)
}

function* nodes<H>(model: Model<H>): Generator<string> {
  const names = Object.keys(model.nodes)
  if (names.length === 0) yield "it has no nodes; add at least one"
  for (const [name, roles] of Object.entries(model.nodes)) {
    if (!Schema.is(NodeId)(name)) {
      yield `"${name}" is not a valid node name; use 1 to 64 letters, digits, '.', '_' or '-'`
    }
    if (name === environment) yield `"${name}" is reserved for clients; rename the node`
    if (roles.length === 0) yield `node ${name} has no roles; add one, or remove the node`
    const repeated = firstRepeated(roles.map((role) => role.name))
    if (repeated !== undefined) yield `node ${name} has two roles named ${repeated}; rename one`
  }
  yield* known("members", model.members ?? [], model)
}

function* known<H>(where: string, named: ReadonlyArray<string>, model: Model<H>): Generator<string> {
  const unknown = named.find((name) => !Object.hasOwn(model.nodes, name))
  if (unknown !== undefined) {
    yield `${where} names ${unknown}; the model's nodes are ${list(Object.keys(model.nodes))}`
  }
  const repeated = firstRepeated(named)
  if (repeated !== undefined) yield `${where} names ${repeated} twice; name each node once`
}

function* faults<H>(model: Model<H>): Generator<string> {
  const { duplication = 0, loss = 0, restarts = 0, stops = 0 } = model.faults ?? {}
  const timers = new Set(Object.values(model.nodes).flatMap((roles) => roles.flatMap((role) => role.timers)))
  const budgets = Object.entries({
    "faults.loss": loss,
    "faults.duplication": duplication,
    "faults.restarts": crashes(restarts).times,
    "faults.stops": crashes(stops).times,
    "clocks.maxSkewMs": model.clocks?.maxSkewMs ?? 0,
    "clocks.leaps": model.clocks?.leaps ?? 0,
  })
  for (const [name, firings] of Object.entries(model.timers ?? {})) {
    if (typeof firings === "number") budgets.push([name, firings])
    else {
      yield* known(`timers.${name}`, Object.keys(firings), model)
      for (const [node, times] of Object.entries(firings)) budgets.push([`${name} at ${node}`, times])
    }
  }
  for (const [name, budget] of budgets) {
    if (!isBudget(budget)) yield `${name} is ${budget}; use a whole number from 0, or Infinity`
  }
  if (model.network === "set" && (loss > 0 || duplication > 0)) {
    yield `a "set" network already loses and duplicates messages; remove both budgets, or use a "multiset"`
  }
  if (model.network === "set" && model.timely === true) {
    yield `a "set" network may delay a message for ever, so it cannot be timely; use a "multiset"`
  }
  const { batch = 1 } = model
  if (!Number.isSafeInteger(batch) || batch < 1) yield `batch is ${batch}; use a whole number from 1`
  yield* known("faults.restarts.nodes", crashes(restarts).nodes ?? [], model)
  yield* known("faults.stops.nodes", crashes(stops).nodes ?? [], model)
  for (const name of Object.keys(model.timers ?? {})) {
    if (!timers.has(name)) yield `timers names ${name}, which no role has; the roles' timers are ${list(timers)}`
  }
}

function* choices<H>(model: Model<H>): Generator<string> {
  const clients = model.clients ?? []
  const actions = model.actions ?? []
  for (const client of clients) {
    const roles = Object.hasOwn(model.nodes, client.node) ? model.nodes[client.node] : undefined
    if (roles === undefined) {
      yield `client ${client.name} asks node ${client.node}; the nodes are ${list(Object.keys(model.nodes))}`
    } else if (!roles.some((role) => role.name === client.role.name)) {
      yield `client ${client.name} asks ${client.role.name} at ${client.node}, whose roles are ${
        list(roles.map((role) => role.name))
      }`
    }
    const isReceived: (message: unknown) => boolean = Schema.is(client.role.receives)
    if (!isReceived(client.message)) {
      yield `client ${client.name} sends a ${client.message._tag}, which ${client.role.name} does not receive; send another`
    }
    const times = client.times ?? 1
    if (!isBudget(times) || times === 0) yield `client ${client.name} asks ${times} times; use 1, 2, … or Infinity`
  }
  for (const action of actions) {
    const isThere = Object.values(model.nodes).some((roles) => roles.some((role) => role.name === action.role.name))
    if (!isThere) yield `action ${action.name} is for ${action.role.name}, which no node has; add the role to a node`
  }
  const client = firstRepeated(clients.map(({ name, node }) => `${name} at ${node}`))
  if (client !== undefined) yield `two clients are named ${client}; rename one`
  const action = firstRepeated(actions.map(({ name, role }) => `${name} of ${role.name}`))
  if (action !== undefined) yield `two actions are named ${action}; rename one`
}

function* properties<H>(model: Model<H>): Generator<string> {
  const repeated = firstRepeated(model.properties.map(({ name }) => name))
  if (repeated !== undefined) yield `two properties are named ${repeated}; rename one`
  if (model.untilReached === true && model.properties.some(({ _tag }) => _tag !== "Sometimes")) {
    yield "`untilReached` ends the search early, so it can check only `sometimes`; move the others to another model"
  }
  if (model.history === undefined) return
  try {
    text(model.history.initial)
  } catch (cause) {
    yield `its history is not plain data (${
      String(cause)
    }); use numbers, strings, booleans, arrays, objects, Sets, Maps`
  }
}

function* fairness<H>(model: Model<H>): Generator<string> {
  if (model.fairness === undefined) return
  const roles = Object.values(model.nodes).flat()
  const required = (all: ReadonlyArray<Action | Client> = []) =>
    all.flatMap(({ name, optional }) => optional ? [] : name)
  const names = {
    actions: required(model.actions),
    clients: required(model.clients),
    timers: roles.flatMap(({ timers }) => timers),
    messages: roles.flatMap(({ receives }) => tagsOf(receives.ast)),
  }
  for (const kind of ["actions", "clients", "timers", "messages"] as const) {
    const fair = model.fairness[kind] ?? {}
    for (const strength of typeof fair === "object" ? Object.values(fair) : [fair]) {
      if (strength !== "weak" && strength !== "strong") yield `fairness.${kind} has ${strength}; use "weak" or "strong"`
    }
    for (const name of typeof fair === "object" ? Object.keys(fair) : []) {
      if (names[kind].includes(name)) continue
      yield `fairness.${kind} names ${name}, which is unknown or optional; choose from [${list(new Set(names[kind]))}]`
    }
  }
  if (model.symmetry?.length && model.properties.some(({ _tag }) => _tag === "Eventually")) {
    yield "fairness is owed to each node, but symmetry cannot tell nodes apart; remove `symmetry` to check liveness"
  }
}

/** The tags of the messages that a Schema describes. */
const tagsOf = (ast: SchemaAST.AST): ReadonlyArray<string> => {
  if (ast._tag === "Literal") return [String(ast.literal)]
  if (ast._tag === "Union") return ast.types.flatMap(tagsOf)
  if (ast._tag === "Declaration") return ast.typeParameters.flatMap(tagsOf)
  if (ast._tag !== "Objects") return []
  return ast.propertySignatures.flatMap(({ name, type }) => name === "_tag" ? tagsOf(type) : [])
}

function* symmetry<H>(model: Model<H>): Generator<string> {
  const sets = model.symmetry ?? []
  yield* known("symmetry", sets.flat(), model)
  if (sets.length > 0 && model.urgent !== undefined) {
    yield "urgent messages arrive in the order of the nodes, but symmetry cannot tell nodes apart; remove one of the two"
  }
  if (sets.length > 0 && Object.values(model.timers ?? {}).some((firings) => typeof firings !== "number")) {
    yield "a timer has a budget per node, but symmetry cannot tell nodes apart; give one budget for all nodes"
  }
  const groups = [
    model.members ?? Object.keys(model.nodes),
    crashes(model.faults?.restarts).nodes,
    crashes(model.faults?.stops).nodes,
  ]
  for (const [first = "", ...others] of sets) {
    for (const other of others) {
      const [roles, otherRoles] = [model.nodes[first] ?? [], model.nodes[other] ?? []]
      if (roles.length !== otherRoles.length || roles.some((role, i) => role !== otherRoles[i])) {
        yield `symmetry exchanges ${first} and ${other}, but their roles differ; list the same roles for both`
      }
      if (groups.some((group) => group !== undefined && group.includes(first) !== group.includes(other))) {
        yield `symmetry exchanges ${first} and ${other}, but only one is a member or may crash; treat both alike`
      }
      const swap = new Map([[first, other], [other, first]])
      const asked = (model.clients ?? []).map((client) => request(client))
      const swapped = (model.clients ?? []).map((client) => request(client, swap))
      if (asked.sort().join() !== swapped.sort().join()) {
        yield `symmetry exchanges ${first} and ${other}, but clients ask them different things; ask both the same`
      }
    }
  }
}

/** Everything that identifies a client, with its nodes renamed. */
export const request = (client: Client, renaming: Renaming = new Map()): string => {
  const { name, node, optional = false, role, times = 1 } = client
  const message = encoder(role.receives)(client.message)
  return text([name, renaming.get(node) ?? node, role.name, rename(message, renaming), times, optional])
}

// ---------------------------------------------------------------------------------------------------------------------
// Assigns the actors.

/** A role on a node, and its place in a global state. */
export interface Actor {
  readonly index: number
  /** The index of its node. */
  readonly node: number
  readonly role: Role
  readonly self: Address.Address
  /** The indices of the model's actions for this role. */
  readonly actions: ReadonlyArray<number>
}

/** A validated model and its actors. */
export interface Layout {
  readonly world: World
  readonly nodes: ReadonlyArray<NodeId>
  readonly members: ReadonlyArray<NodeId>
  readonly actors: ReadonlyArray<Actor>
  readonly actorsOfNode: ReadonlyArray<ReadonlyArray<Actor>>
  readonly actorsOfRole: ReadonlyMap<string, ReadonlyArray<Actor>>
  /** The actor by node name, then by role name. */
  readonly actorAt: ReadonlyMap<string, ReadonlyMap<string, Actor>>
}

/** The indices of the nodes that may crash in this way, in the model's order. */
export const crashable = (layout: Layout, crash?: Crashes): ReadonlyArray<number> => {
  const { nodes: named = layout.nodes, times } = crashes(crash)
  if (times === 0) return []
  return Array.from(layout.nodes.keys()).filter((node) => named.some((name) => name === layout.nodes[node]))
}

/** Validates the model and assigns its actors. */
export const make = Effect.fnUntraced(function* <H>(model: Model<H>): Effect.fn.Return<Layout, InvalidModel> {
  for (const problem of problems(model)) return yield* new InvalidModel({ model: model.name, problem })
  const nodes = Object.keys(model.nodes).map((name) => NodeId.make(name))
  const actors: Array<Actor> = []
  const actorsOfNode = nodes.map((name, node) =>
    (model.nodes[name] ?? []).map((role) => {
      const actions = Array.from(model.actions ?? []).flatMap((action, i) => action.role.name === role.name ? [i] : [])
      const actor = { index: actors.length, node, role, self: Address.make(name, role.name), actions }
      actors.push(actor)
      return actor
    })
  )
  return {
    world: model,
    nodes,
    members: (model.members ?? nodes).map((name) => NodeId.make(name)),
    actors,
    actorsOfNode,
    actorsOfRole: Map.groupBy(actors, (actor) => actor.role.name),
    actorAt: new Map(
      actorsOfNode.map((own, node) => [nodes[node] ?? "", new Map(own.map((actor) => [actor.role.name, actor]))]),
    ),
  }
})
