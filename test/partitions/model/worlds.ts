/**
 * Small worlds around splits, and what must hold in them.
 *
 * @module
 */
import { Record } from "effect"
import { Address, NodeId, send } from "@synod/synod/role"
import { Model, Property } from "@synod/synod/testing"
import {
  Directory,
  empty,
  handle,
  Letter,
  make,
  owns,
  Page,
  type Plan,
  type Rules,
  rules,
  type State,
  withSender,
} from "./Partition.ts"

export interface Options {
  readonly plans: { readonly [partition: string]: Plan }
  /** The buckets of the two actors. */
  readonly sender: number
  readonly receiver: number
  /** How many freezes end by themselves. Default: none. */
  readonly thaws?: number
  readonly faults?: Model.Faults
}

export const oneOwner = "no bucket has two owners"
export const inOrder = "messages take effect once, and in order"
export const kept = "an owner has all that former owners have acknowledged"
export const arrives = "every message between live partitions arrives"

const [buckets, messages] = [[0, 1, 2], 2]
const to = (node: string) => Address.make(NodeId.NodeId.make(node), "Partition")

// A world finds a role by its name, so this one stands for all.
const role = make(rules, {}, 0)

const actionsOf = ({ plans, receiver, sender, thaws = 0 }: Options, { copy, mayDeliver, mayUndo, mayWrite }: Rules) =>
  Object.entries(plans).flatMap(([node, plan]) => {
    const at = (when: (state: State) => boolean, optional = false) => ({
      optional,
      when: (state: State, { self }: { readonly self: Address.Address }) => self.node === node && when(state),
    })
    const step = (name: string, when: (state: State) => boolean, next: (state: State) => State, optional = false) =>
      Model.action(`${node} ${name}`, role, function* (state) {
        return next(state)
      }, at(when, optional))
    const messaging = [
      step("sends", (state) => mayWrite(state, sender, plan) && state.rows.sender.posted < messages, (state) => {
        const { lane, posted } = state.rows.sender
        return withSender(state, { posted: posted + 1, lane: [...lane, posted] })
      }),
      step("delivers", (state) => owns(state, sender) && mayDeliver(state), (state) => {
        const { lane: [first, ...lane], letters, sent } = state.rows.sender
        if (first === undefined) return state
        if (owns(state, receiver)) return handle(withSender(state, { lane }), first)
        return withSender(state, { lane, sent: sent + 1, letters: [...letters, first] })
      }),
      Model.action(`${node} carries`, role, function* (state) {
        const { letters, sent } = state.rows.sender
        for (const other of Object.keys(plans).filter((other) => other !== node)) {
          for (const [at, message] of letters.entries()) {
            yield* send(to(other), Letter({ number: sent - letters.length + at + 1, message }))
          }
        }
        return state
      }, at(({ phase }) => phase !== "spare")),
    ]
    const { gives } = plan
    if (gives === undefined) return messaging
    const moving = ({ rows }: State) => ({
      sender: sender >= gives.from ? rows.sender : empty.sender,
      receiver: receiver >= gives.from ? rows.receiver : empty.receiver,
    })
    return [
      ...messaging,
      step(
        "freezes",
        ({ phase }) => phase === "serving",
        (state) => ({ ...state, phase: "frozen", epoch: state.epoch + 1 }),
      ),
      step(
        "thaws",
        ({ epoch, phase }) => phase === "frozen" && epoch <= thaws,
        (state) => ({ ...state, phase: "serving" }),
        true,
      ),
      step("undoes", mayUndo, (state) => ({ ...state, phase: "undone", to: gives.to }), true),
      Model.action(`${node} drives`, role, function* (state) {
        if (state.phase === "cut") yield* send(to(gives.target), Directory({ from: gives.from, to: gives.to }))
        else yield* send(to(gives.target), Page({ epoch: state.epoch, rows: copy(moving(state)) }))
        return state
      }, at(({ phase }) => phase === "frozen" || phase === "cut")),
    ]
  })

const propertiesOf = ({ plans, receiver, sender }: Options) => {
  type View = Property.View
  const nodes = Object.keys(plans)
  const ownersOf = (view: View, bucket: number) => view.states(role).filter((state) => owns(state, bucket))
  const hasMost = (view: View, bucket: number, of: (state: State) => number) =>
    ownersOf(view, bucket).every((owner) => view.states(role).every((other) => of(other) <= of(owner)))
  // A real freeze ends by itself if its target is down.
  const isServed = (view: View, bucket: number) =>
    nodes.some((node) =>
      !view.down(node) && owns(view.state(role, node), bucket) && view.state(role, node).phase !== "frozen"
    )
  const isHeldUp = (view: View, ...wanted: Array<number>) =>
    nodes.some((node) => view.down(node)) && !wanted.every((bucket) => isServed(view, bucket))
  const settles = (name: string, goal: (view: View) => boolean) => Property.leadsTo(name, (view) => !goal(view), goal)
  return [
    Property.always(oneOwner, (view) => buckets.every((bucket) => ownersOf(view, bucket).length <= 1)),
    Property.always(
      inOrder,
      (view) => view.states(role).every(({ rows }) => rows.receiver.handled.every((one, at) => one === at)),
    ),
    Property.always(
      kept,
      (view) =>
        hasMost(view, sender, ({ rows }) => rows.sender.posted) &&
        hasMost(view, receiver, ({ rows }) => rows.receiver.handled.length),
    ),
    settles(
      arrives,
      (view) =>
        isHeldUp(view, sender, receiver) ||
        ownersOf(view, receiver).some(({ rows }) => rows.receiver.handled.length === messages),
    ),
    settles(
      "every bucket is served again",
      (view) => isHeldUp(view, ...buckets) || buckets.every((bucket) => isServed(view, bucket)),
    ),
    Property.sometimes("all splits finish", (view) => view.states(role).every(({ phase }) => phase !== "spare")),
  ]
}

export const world = (options: Options, planted: Partial<Rules> = {}) => {
  const { faults = { restarts: Infinity }, plans, receiver, sender } = options
  return Model.make({
    name: `from bucket ${sender} to ${receiver}`,
    nodes: Record.map(plans, (plan) => [make({ ...rules, ...planted }, plan, receiver)]),
    network: "set",
    faults,
    actions: actionsOf(options, { ...rules, ...planted }),
    fairness: { actions: "strong", messages: "strong" },
    properties: propertiesOf(options),
  })
}
