/**
 * What the steps of a split do to the data of other services. Their handlers only say whether a step counts.
 *
 * @module
 */
import { Schema } from "effect"
import { Partitions } from "../contract.ts"
import type { Call } from "../../replicated/machine/Batch.ts"
import { storedStateOf } from "../../replicated/machine/deploy/Upkeep.ts"
import type { Effects, Machine } from "../../replicated/machine/Ownership.ts"
import type { ServiceInstance } from "../../replicated/machine/ServiceInstance.ts"
import type { StoredState } from "../../replicated/machine/stored/StoredState.ts"
import { Joining, Samples, type State } from "../state.ts"
import { mayReplace, misplacementOf, type Records } from "./fit.ts"
import { applyTo, type Page, parse } from "./Page.ts"

const none: Effects = { states: new Map(), remembered: [] }

const hasText = Schema.is(Schema.Struct({ text: Schema.String, isLast: Schema.optionalKey(Schema.Boolean) }))
const hasSamples = Schema.is(Joining)
const hasSample = Schema.is(Schema.Struct({ sample: Samples.value }))

const cure = "start the new nodes with the program of the others"

const instanceOf = ({ services }: Machine, name: string): ServiceInstance => {
  const instance = services.get(name)
  if (instance?.service.placement === undefined) throw new Error(`the new nodes lack the actors "${name}": ${cure}`)
  return instance
}

const ofPage = (machine: Machine, { changes, remembered }: Page): Effects => {
  const states = new Map<ServiceInstance, StoredState>()
  for (const change of changes) {
    const instance = instanceOf(machine, change.service)
    const state = states.get(instance) ?? storedStateOf(instance)
    states.set(instance, state.withData(applyTo(state, change)))
  }
  for (const { obstacle } of states.values()) if (obstacle?.isLasting) throw new Error(obstacle.why)
  return { states, remembered: remembered.filter(({ key }) => !machine.idempotencyCache.knows(key, machine.nowMs)) }
}

/** What a call of the service of partitions changes elsewhere if it succeeds. Throws if it must not run. */
export const effectsOf = (
  { payload, procedure }: Call,
  { incoming, samples }: State,
  machine: Machine,
  records: Records,
): Effects => {
  if (procedure === "Join" && hasSamples(payload)) {
    const used = records.entries().find(([name, { data }]) => name !== Partitions.name && data.stored !== undefined)
    if (used && !incoming) throw new Error(`the new nodes have data of "${used[0]}": start them on empty disks`)
    const other = payload.samples.find(({ service }) =>
      payload.retired?.includes(service) !== true &&
      misplacementOf(instanceOf(machine, service).service, payload.samples)
    )
    if (other) throw new Error(`the new nodes give "${other.service}" another partitionKey: ${cure}`)
  }
  if (procedure === "Replace" && hasSample(payload)) {
    const { service } = instanceOf(machine, payload.sample.service)
    if (!mayReplace(service, samples, machine, records)) throw new Error(`"${service.name}" is in use by now`)
  }
  if (!hasText(payload)) return none
  if (procedure === "Sweep") return ofPage(machine, parse(payload.text))
  return incoming && payload.isLast ? ofPage(machine, parse(incoming.pieces.join("") + payload.text)) : none
}
